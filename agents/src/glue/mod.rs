//! Fence devices under their cluster-glue names, such as `stonith:external/ipmi`, so that old configurations work. A
//! plugin delegates to the current fence agent where one exists. `fence_sbd` and `fence_watchdog` use the same
//! [`Plugin`] structure.

pub mod helper;
pub mod installed;
pub mod ipmi;
pub mod meatware;
mod metadata;
pub mod sbd;

use crate::fence::api::{self, OK, Outcome};
use crate::fence::options::Options;
use metadata::Parameter;

/// The description and implementation of one fence device.
pub struct Plugin {
    name: &'static str,
    description: &'static str,
    parameters: &'static [Parameter],
    /// The parameter that lists the machines that the device fences. `None` if `perform` implements `list` itself.
    hosts_parameter: Option<&'static str>,
    /// Runs the actions that do not follow from the other fields.
    perform: fn(&str, &Options) -> Outcome,
}

impl Plugin {
    /// Runs the plugin as a fence agent, and returns the exit code.
    pub fn main(&self, args: &[String]) -> u8 {
        api::main(args, |options| self.run(options))
    }

    fn run(&self, options: &Options) -> Outcome {
        match (options.action(), self.hosts_parameter) {
            ("metadata", _) => {
                print!("{}", metadata::text(self));
                Ok(OK)
            }
            ("list", Some(parameter)) => print_hosts(options, parameter),
            ("validate-all", _) => self.validate(options),
            // cluster-glue's name for `reboot`.
            ("reset", _) => (self.perform)("reboot", options),
            (action, _) => (self.perform)(action, options),
        }
    }

    fn validate(&self, options: &Options) -> Outcome {
        let mut required = self.parameters.iter().filter(|parameter| parameter.is_required);
        match required.find(|parameter| options.get(parameter.name).is_none()) {
            Some(missing) => Err(format!("{} needs the parameter {}", self.name, missing.name)),
            None => Ok(OK),
        }
    }

    /// The error message for an action that the plugin does not have.
    fn unsupported(&self, action: &str) -> String {
        format!("{} has no action {action}", self.name)
    }
}

/// Prints the machines in `parameter`, in the format of the action `list`.
fn print_hosts(options: &Options, parameter: &str) -> Outcome {
    let hosts = options.get(parameter).ok_or_else(|| format!("{parameter} is not set"))?;
    for host in hosts.split([' ', ',', '\t']).filter(|host| !host.is_empty()) {
        println!("{host},");
    }
    Ok(OK)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a plugin with options that are separated by semicolons.
    fn run_with(plugin: &Plugin, options: &str) -> Outcome {
        plugin.run(&Options::read(&[], options.replace(';', "\n").as_bytes()).unwrap())
    }

    fn reset_with_helper(options: &str) -> Outcome {
        // `standby_check_command=true` skips the wait.
        let common = "action=reset;hostlist=n2;nodename=n2;standby_check_command=true";
        run_with(&helper::PLUGIN, &format!("{common};{options}"))
    }

    #[test]
    fn missing_parameters_and_unknown_actions_are_reported() {
        for plugin in [&ipmi::PLUGIN, &helper::PLUGIN, &meatware::PLUGIN] {
            let hosts = plugin.hosts_parameter.unwrap();
            assert!(run_with(plugin, "action=validate-all").unwrap_err().contains(hosts));
            assert!(run_with(plugin, "action=list").is_err());
            assert!(run_with(plugin, "action=fly").is_err());
            assert!(metadata::text(plugin).contains(&format!("name=\"{hosts}\"")));
        }
        assert_eq!(run_with(&meatware::PLUGIN, "action=validate-all;hostlist=n1 n2"), Ok(OK));
    }

    #[test]
    #[ignore = "needs ping: make test-system"]
    fn a_machine_that_answers_is_left_to_the_next_device() {
        let error = reset_with_helper("dead_check_target=127.0.0.1").unwrap_err();
        assert!(error.contains("127.0.0.1"), "{error}");
    }

    #[test]
    fn the_helper_fails_without_a_dead_check_target() {
        assert!(reset_with_helper("").is_err());
    }
}

//! Fence devices under their cluster-glue names, such as `stonith:external/ipmi`, so that old configurations work. A
//! plugin delegates to the current fence agent where one exists. `fence_sbd` and `fence_watchdog` use the same
//! [`Plugin`] structure.

mod helper;
pub mod installed;
mod ipmi;
mod meatware;
mod metadata;
mod sbd;

use crate::fence::options::Options;
use metadata::Parameter;

const OK: u8 = 0;
const FAILED: u8 = 1;

/// The description and implementation of one fence device.
struct Plugin {
    name: &'static str,
    description: &'static str,
    parameters: &'static [Parameter],
    /// The parameter that names the machines that the device fences. Empty if `perform` implements `list` itself.
    hosts: &'static str,
    /// Runs an action, and returns the exit code or an error message.
    perform: fn(&str, &Options) -> Result<u8, String>,
}

pub fn ipmi(args: Vec<String>) -> u8 {
    main(&ipmi::PLUGIN, &args)
}

pub fn helper(args: Vec<String>) -> u8 {
    main(&helper::PLUGIN, &args)
}

pub fn meatware(args: Vec<String>) -> u8 {
    main(&meatware::PLUGIN, &args)
}

pub fn fence_sbd(args: Vec<String>) -> u8 {
    main(&sbd::FENCE_SBD, &args)
}

pub fn external_sbd(args: Vec<String>) -> u8 {
    main(&sbd::EXTERNAL_SBD, &args)
}

pub fn fence_watchdog(args: Vec<String>) -> u8 {
    main(&sbd::FENCE_WATCHDOG, &args)
}

fn main(plugin: &Plugin, args: &[String]) -> u8 {
    let result = Options::read(args, std::io::stdin().lock()).and_then(|options| run(plugin, &options));
    result.unwrap_or_else(|text| {
        eprintln!("Error: {text}");
        FAILED
    })
}

fn run(plugin: &Plugin, options: &Options) -> Result<u8, String> {
    match options.action() {
        "metadata" => {
            print!("{}", metadata::text(plugin));
            Ok(OK)
        }
        "list" if !plugin.hosts.is_empty() => {
            hosts(plugin, options)?.for_each(|host| println!("{host},"));
            Ok(OK)
        }
        "validate-all" => {
            let missing = plugin
                .parameters
                .iter()
                .find(|parameter| parameter.required && options.get(parameter.name).is_none());
            missing.map_or(Ok(OK), |parameter| {
                Err(format!("{} needs the parameter {}", plugin.name, parameter.name))
            })
        }
        // cluster-glue's name for `reboot`.
        "reset" => (plugin.perform)("reboot", options),
        action => (plugin.perform)(action, options),
    }
}

fn hosts<'a>(plugin: &Plugin, options: &'a Options) -> Result<impl Iterator<Item = &'a str>, String> {
    let hosts = options.get(plugin.hosts).ok_or_else(|| format!("{} is not set", plugin.hosts))?;
    Ok(hosts.split([' ', ',', '\t']).filter(|host| !host.is_empty()))
}

fn unsupported_action(plugin: &Plugin, action: &str) -> String {
    format!("{} has no action {action}", plugin.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_with(plugin: &Plugin, words: &str) -> Result<u8, String> {
        run(plugin, &Options::read(&[], words.replace(';', "\n").as_bytes()).unwrap())
    }

    #[test]
    fn missing_parameters_and_unknown_actions_are_reported() {
        for plugin in [&ipmi::PLUGIN, &helper::PLUGIN, &meatware::PLUGIN] {
            assert!(run_with(plugin, "action=validate-all").unwrap_err().contains(plugin.hosts));
            assert!(run_with(plugin, "action=list").is_err());
            assert!(run_with(plugin, "action=fly").is_err());
            assert!(metadata::text(plugin).contains(&format!("name=\"{}\"", plugin.hosts)));
        }
        assert_eq!(run_with(&meatware::PLUGIN, "action=validate-all;hostlist=n1 n2"), Ok(OK));
    }

    #[test]
    fn a_machine_that_answers_is_left_to_the_next_device() {
        let run_with =
            |words: &str| run_with(&helper::PLUGIN, &format!("action=reset;hostlist=n2;nodename=n2;{words}"));
        // `standby_check_command=true` skips the wait.
        let error = run_with("dead_check_target=127.0.0.1;standby_check_command=true").unwrap_err();
        assert!(error.contains("127.0.0.1"), "{error}");
        assert!(
            run_with("standby_check_command=true").is_err(),
            "without a dead_check_target, the device must fail"
        );
    }
}

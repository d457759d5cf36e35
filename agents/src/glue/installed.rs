//! Any other plugin of cluster-glue that is installed, run by its `stonith` program.

use crate::fence::api::{self, OK};
use crate::fence::options::Options;
use std::process::{Command, Stdio};

const STONITH: &str = "/usr/sbin/stonith";
/// `status` is omitted: a plugin's status describes the device, not the power of a machine.
const ACTIONS: [&str; 7] = ["on", "off", "reboot", "list", "monitor", "metadata", "validate-all"];

pub struct InstalledPlugin {
    name: String,
    /// The XML that `stonith -m` prints.
    metadata: String,
}

impl InstalledPlugin {
    /// `None` if `stonith` is not installed, or has no such plugin.
    pub fn find(name: &str) -> Option<InstalledPlugin> {
        let output = Command::new(STONITH).args(["-t", name, "-m"]).output().ok()?;
        let metadata = String::from_utf8_lossy(&output.stdout).into_owned();
        (output.status.success() && metadata.contains("<resource-agent"))
            .then(|| InstalledPlugin { name: name.to_owned(), metadata })
    }

    /// Runs the plugin as a fence agent, and returns the exit code.
    pub fn main(&self, args: &[String]) -> u8 {
        api::main(args, |options| self.run(options).map(|()| OK))
    }

    fn run(&self, options: &Options) -> Result<(), String> {
        match options.action() {
            "metadata" => self.print_metadata(),
            // Plugins have no validation beyond their metadata.
            "validate-all" => Ok(()),
            action => match self.command(options)?.status() {
                Ok(status) if status.success() => Ok(()),
                Ok(status) => Err(format!("{action} of {} failed ({status})", self.name)),
                Err(error) => Err(format!("cannot run {STONITH}: {error}")),
            },
        }
    }

    /// Prints the plugin's metadata, with `ACTIONS` in place of its own actions.
    fn print_metadata(&self) -> Result<(), String> {
        let (head, _) = self.metadata.rsplit_once("<actions>").ok_or("its metadata have no actions")?;
        let actions = ACTIONS.map(|action| format!("<action name=\"{action}\"/>\n")).concat();
        println!("{head}<actions>\n{actions}</actions>\n</resource-agent>");
        Ok(())
    }

    /// The `name` attributes of the `parameter` elements in the metadata.
    fn parameter_names(&self) -> impl Iterator<Item = &str> {
        self.metadata.split("<parameter").filter_map(|element| {
            // Requiring white space skips the enclosing `<parameters>`.
            let attributes = element.strip_prefix(char::is_whitespace)?.split('>').next()?;
            let (_, quoted_name) = attributes.split_once("name=")?;
            quoted_name.split(['"', '\'']).nth(1)
        })
    }

    /// The machine to fence. The cluster names it in `port`, but for a plugin with such a parameter that is a TCP port.
    fn target<'a>(&self, options: &'a Options) -> Result<&'a str, String> {
        match options.get("nodename") {
            Some(node) if self.parameter_names().any(|name| name == "port") => Ok(node),
            _ => options.plug(),
        }
    }

    /// Builds the `stonith` command. Parameters are passed in the environment (`-E`), where other users cannot read a
    /// password.
    fn command(&self, options: &Options) -> Result<Command, String> {
        let mut command = Command::new(STONITH);
        command.stdin(Stdio::null()).args(["-t", &self.name, "-E"]);
        match options.action() {
            "monitor" => command.arg("-S"),
            "list" => command.arg("-l"),
            "reboot" | "reset" => command.args(["-T", "reset", "--", self.target(options)?]),
            action @ ("on" | "off") => command.args(["-T", action, "--", self.target(options)?]),
            other => return Err(format!("{} has no action {other}", self.name)),
        };
        for name in self.parameter_names() {
            let Some(value) = options.get(name) else { continue };
            // A `port` that only repeats the node's name is the cluster's target, and no parameter of the plugin.
            let is_target = name == "port" && options.get("nodename") == Some(value);
            if !is_target {
                command.env(name, value);
            }
        }
        Ok(command)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The environment and the action's arguments for a plugin with one `parameter`; `None` if the call is refused.
    fn command_line(parameter: &str, options: &str) -> Option<String> {
        let metadata = format!("<parameters><parameter unique='0' name='{parameter}'>");
        let options = Options::read(&[], options.replace(' ', "\n").as_bytes()).unwrap();
        let command = InstalledPlugin { name: "x".into(), metadata }.command(&options).ok()?;
        Some(format!("{command:?}").replace('"', "").replace("/usr/sbin/stonith -t x -E ", ""))
    }

    #[test]
    fn a_plugin_gets_its_own_parameters_and_the_target() {
        assert_eq!(
            command_line("key", "key=k PATH=/x nodename=n2 port=vm2").unwrap(),
            "key=k -T reset -- vm2"
        );
    }

    #[test]
    fn a_tcp_port_is_not_confused_with_the_target() {
        assert_eq!(command_line("port", "action=off nodename=n2 port=623").unwrap(), "port=623 -T off -- n2");
        assert_eq!(command_line("port", "action=off nodename=n2 port=n2").unwrap(), "-T off -- n2");
    }

    #[test]
    fn a_missing_target_and_the_action_status_are_refused() {
        assert_eq!(command_line("key", "action=off"), None);
        assert_eq!(command_line("key", "action=status port=n2"), None);
    }
}

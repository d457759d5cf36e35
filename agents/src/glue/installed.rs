//! Any other plugin of cluster-glue that is installed, run by its `stonith` program.

use super::{FAILED, OK};
use crate::fence::options::Options;
use std::process::{Command, Stdio};

const STONITH: &str = "/usr/sbin/stonith";
/// `status` is omitted: a plugin's status describes the device, not the power of a machine.
const ACTIONS: [&str; 7] = ["on", "off", "reboot", "list", "monitor", "metadata", "validate-all"];

pub struct Installed {
    name: String,
    metadata: String,
}

impl Installed {
    pub fn find(name: &str) -> Option<Installed> {
        let output = Command::new(STONITH).args(["-t", name, "-m"]).output().ok()?;
        let metadata = String::from_utf8_lossy(&output.stdout).into_owned();
        (output.status.success() && metadata.contains("<resource-agent"))
            .then(|| Installed { name: name.to_owned(), metadata })
    }

    pub fn main(&self, args: &[String]) -> u8 {
        let result = Options::read(args, std::io::stdin().lock()).and_then(|options| self.run(&options));
        result.inspect_err(|text| eprintln!("Error: {text}")).map_or(FAILED, |()| OK)
    }

    fn run(&self, options: &Options) -> Result<(), String> {
        match options.action() {
            "metadata" => {
                let head = self.metadata.rsplit_once("<actions>").ok_or("its metadata have no actions")?.0;
                let actions = ACTIONS.map(|action| format!("<action name=\"{action}\"/>\n")).concat();
                println!("{head}<actions>\n{actions}</actions>\n</resource-agent>");
                Ok(())
            }
            // Plugins have no validation beyond their metadata.
            "validate-all" => Ok(()),
            action => match self.command(options)?.status() {
                Ok(status) if status.success() => Ok(()),
                Ok(status) => Err(format!("{action} of {} failed ({status})", self.name)),
                Err(error) => Err(format!("cannot run {STONITH}: {error}")),
            },
        }
    }

    fn parameters(&self) -> impl Iterator<Item = &str> {
        self.metadata.split("<parameter").filter_map(|element| {
            let attributes = element.strip_prefix(char::is_whitespace)?.split('>').next()?;
            attributes.split_once("name=")?.1.split(['"', '\'']).nth(1)
        })
    }

    /// Builds the `stonith` command. Parameters are passed in the environment, where other users cannot read a
    /// password.
    fn command(&self, options: &Options) -> Result<Command, String> {
        // The cluster names the target in `port`, but for some plugins that is a TCP port.
        let node = options.get("nodename");
        let target = || match node {
            Some(node) if self.parameters().any(|name| name == "port") => Ok(node),
            _ => options.plug(),
        };
        let mut command = Command::new(STONITH);
        command.stdin(Stdio::null()).args(["-t", &self.name, "-E"]);
        match options.action() {
            "monitor" => command.arg("-S"),
            "list" => command.arg("-l"),
            "reboot" | "reset" => command.args(["-T", "reset", "--", target()?]),
            action @ ("on" | "off") => command.args(["-T", action, "--", target()?]),
            other => return Err(format!("{} has no action {other}", self.name)),
        };
        let given = self.parameters().filter_map(|name| Some((name, options.get(name)?)));
        // A `port` that only repeats the node's name is the cluster's target, and no parameter of the plugin.
        command.envs(given.filter(|(name, value)| *name != "port" || Some(*value) != node));
        Ok(command)
    }
}

#[test]
fn a_plugin_gets_its_own_parameters_and_the_target() {
    let call = |parameter: &str, input: &str| {
        let metadata = format!("<parameters><parameter unique='0' name='{parameter}'>");
        let options = Options::read(&[], input.replace(' ', "\n").as_bytes()).unwrap();
        let command = Installed { name: "x".into(), metadata }.command(&options).ok()?;
        Some(format!("{command:?}").replace('"', "").replace("/usr/sbin/stonith -t x -E ", ""))
    };
    assert_eq!(call("key", "key=k PATH=/x nodename=n2 port=vm2").unwrap(), "key=k -T reset -- vm2");
    assert_eq!(call("port", "action=off nodename=n2 port=623").unwrap(), "port=623 -T off -- n2");
    assert_eq!(call("port", "action=off nodename=n2 port=n2").unwrap(), "-T off -- n2");
    assert_eq!((call("key", "action=off"), call("key", "action=status port=n2")), (None, None));
}

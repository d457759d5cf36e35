//! `meatware`: manual fencing. An operator switches the machine off and confirms it.

use super::metadata::Parameter;
use super::{OK, Plugin, unsupported_action};
use crate::fence::options::Options;
use std::time::Duration;

pub const PLUGIN: Plugin = Plugin {
    name: "meatware",
    description: "A person switches the machine off, then runs 'meatclient -c NODE' or 'rhapsody stonith confirm NODE'",
    parameters: &[Parameter {
        name: "hostlist",
        required: true,
        description: "The machines that this is asked for",
    }],
    hosts: "hostlist",
    perform,
};

/// Longer than any fencing timeout: the cluster kills the agent at its timeout, and retries.
const FOREVER: Duration = Duration::from_secs(24 * 3600);

fn perform(action: &str, options: &Options) -> Result<u8, String> {
    match action {
        "monitor" => Ok(OK),
        "reboot" | "off" => {
            let host = options.plug()?;
            eprintln!(
                "OPERATOR INTERVENTION REQUIRED: switch {host} off, then run 'meatclient -c {host}' on any node"
            );
            // The operator's confirmation goes to the cluster, which completes the fencing. This process only waits.
            std::thread::sleep(FOREVER);
            Err(format!("no operator has confirmed that {host} is down"))
        }
        other => Err(unsupported_action(&PLUGIN, other)),
    }
}

//! `meatware`: manual fencing. An operator switches the machine off and confirms it.

use super::Plugin;
use super::metadata::Parameter;
use crate::fence::api::{OK, Outcome};
use crate::fence::options::Options;
use std::time::Duration;

pub const PLUGIN: Plugin = Plugin {
    name: "meatware",
    description: "An operator powers the machine off, then runs 'meatclient -c NODE' or \
                  'rhapsody stonith confirm NODE'",
    parameters: &[Parameter::required("hostlist", "The machines that are fenced manually")],
    hosts_parameter: Some("hostlist"),
    perform,
};

/// Longer than any fencing timeout: the cluster kills the agent at its timeout, and retries.
const CONFIRMATION_WAIT: Duration = Duration::from_secs(24 * 3600);

fn perform(action: &str, options: &Options) -> Outcome {
    match action {
        "monitor" => Ok(OK),
        "reboot" | "off" => {
            let host = options.plug()?;
            eprintln!(
                "OPERATOR INTERVENTION REQUIRED: switch {host} off, \
                 then run 'meatclient -c {host}' on any node"
            );
            // The operator's confirmation goes to the cluster, which completes the fencing. This process only waits.
            std::thread::sleep(CONFIRMATION_WAIT);
            Err(format!("no operator has confirmed that {host} is down"))
        }
        other => Err(PLUGIN.unsupported(other)),
    }
}

//! `meatware`: a person switches the machine off and says so.

use super::metadata::Parameter;
use super::{OK, Plugin, no_action};
use crate::fence::options::Options;
use std::time::Duration;

pub const PLUGIN: Plugin = Plugin {
    name: "meatware",
    about: "A person switches the machine off, then runs 'meatclient -c NODE' or 'rhapsody stonith confirm NODE'",
    parameters: &[Parameter {
        name: "hostlist",
        required: true,
        about: "The machines that this is asked for",
    }],
    hosts: "hostlist",
    act,
};

/// The cluster ends an agent when its time is over, and asks again.
const FOREVER: Duration = Duration::from_secs(24 * 3600);

fn act(action: &str, options: &Options) -> Result<u8, String> {
    match action {
        "monitor" => Ok(OK),
        "reboot" | "off" => {
            let host = options.plug()?;
            eprintln!(
                "OPERATOR INTERVENTION REQUIRED: switch {host} off, then run 'meatclient -c {host}' on any node"
            );
            // What he says ends the fencing in the cluster, not here.
            std::thread::sleep(FOREVER);
            Err(format!("no operator has confirmed that {host} is down"))
        }
        other => Err(no_action(&PLUGIN, other)),
    }
}

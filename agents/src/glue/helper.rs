//! `external/stonith-helper`: the first fencing level, which checks whether real fencing is necessary.
//!
//! A target that answers at none of its addresses counts as down. Otherwise this device fails, so that the next one is
//! tried. A node that does not run the main service first waits, so that it loses if two nodes fence each other.

use super::metadata::Parameter;
use super::{OK, Plugin, unsupported_action};
use crate::fence::options::Options;
use std::process::{Command, Stdio};
use std::time::Duration;

const STANDBY_WAIT_MAX_S: u64 = 3600;

pub const PLUGIN: Plugin = Plugin {
    name: "external/stonith-helper",
    description: "Takes a machine that answers at none of its addresses for down, and leaves others to the next device",
    parameters: &[
        Parameter { name: "hostlist", required: true, description: "The machines that this is about" },
        Parameter {
            name: "dead_check_target",
            required: false,
            description: "Addresses of the machine; it is down if none of them answers a ping",
        },
        Parameter {
            name: "standby_check_command",
            required: false,
            description: "Succeeds on the node that runs what matters: only others wait before they give up",
        },
        Parameter {
            name: "standby_wait_time",
            required: false,
            description: "So many seconds, 15 by default",
        },
    ],
    hosts: "hostlist",
    perform,
};

fn perform(action: &str, options: &Options) -> Result<u8, String> {
    match action {
        "monitor" => return Ok(OK),
        "reboot" | "off" => {}
        other => return Err(unsupported_action(&PLUGIN, other)),
    }
    let host = options.plug()?;
    let targets = options.get("dead_check_target").unwrap_or_default();
    let mut targets = targets.split([' ', ',']).filter(|target| !target.is_empty()).peekable();
    let reason = match targets.peek() {
        None => "no dead_check_target is set".to_owned(),
        Some(_) => match find_alive(targets)? {
            None => return Ok(OK),
            Some(target) => format!("{target} answers"),
        },
    };
    if !runs_main_service(options.get("standby_check_command"))? {
        let wait = options.get("standby_wait_time").unwrap_or("15");
        let wait: u64 =
            wait.parse().map_err(|_| format!("standby_wait_time={wait} is not a number of seconds"))?;
        std::thread::sleep(Duration::from_secs(wait.min(STANDBY_WAIT_MAX_S)));
    }
    Err(format!("{host} is not known to be down ({reason}); the next device has to see to it"))
}

/// Pings all targets in parallel, and returns the first that is not known to be down.
fn find_alive<'a>(targets: impl Iterator<Item = &'a str>) -> Result<Option<&'a str>, String> {
    let start_ping = |target: &'a str| {
        let mut ping = Command::new("ping");
        ping.args(["-n", "-q", "-c", "2", "-i", "0.5", "-W", "1", "--", target]);
        let ping = ping.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        ping.map(|ping| (target, ping)).map_err(|error| format!("cannot run ping: {error}"))
    };
    let pings = targets.map(start_ping).collect::<Result<Vec<_>, _>>()?;
    let mut alive = None;
    for (target, mut ping) in pings {
        // Only exit code 1 means that there was no reply. Other errors, such as a local network failure, prove nothing.
        let code = ping.wait().map_err(|error| format!("ping does not end: {error}"))?.code();
        if code != Some(1) {
            alive = alive.or(Some(target));
        }
    }
    Ok(alive)
}

fn runs_main_service(command: Option<&str>) -> Result<bool, String> {
    let Some(command) = command else { return Ok(false) };
    let shell = Command::new("sh").args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::null()).status();
    shell.map(|status| status.success()).map_err(|error| format!("cannot run '{command}': {error}"))
}

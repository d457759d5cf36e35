//! `external/stonith-helper`: the first fencing level, which checks whether real fencing is necessary.
//!
//! A target that answers at none of its addresses counts as down. Otherwise this device fails, so that the next one is
//! tried. A node that does not run the main service first waits, so that it loses if two nodes fence each other.

use super::Plugin;
use super::metadata::Parameter;
use crate::fence::api::{OK, Outcome};
use crate::fence::options::Options;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const DEFAULT_STANDBY_WAIT_S: u64 = 15;
/// A longer `standby_wait_time` is cut to this.
const STANDBY_WAIT_MAX_S: u64 = 3600;
/// The exit code of `ping` if there was no reply. Other errors, such as a local network failure, prove nothing.
const PING_NO_REPLY: i32 = 1;

pub const PLUGIN: Plugin = Plugin {
    name: "external/stonith-helper",
    description: "Treats a machine as down if none of its addresses answers a ping, and otherwise fails so \
                  that the next device is tried",
    parameters: &[
        Parameter::required("hostlist", "The machines that this device checks"),
        Parameter::optional(
            "dead_check_target",
            "Addresses of the machine; it is down if none of them answers a ping",
        ),
        Parameter::optional(
            "standby_check_command",
            "Succeeds on the node that runs the main service; other nodes wait before they fail",
        ),
        Parameter::optional("standby_wait_time", "Seconds that those nodes wait, 15 by default"),
    ],
    hosts_parameter: Some("hostlist"),
    perform,
};

fn perform(action: &str, options: &Options) -> Outcome {
    match action {
        "monitor" => Ok(OK),
        "reboot" | "off" => confirm_down(options),
        other => Err(PLUGIN.unsupported(other)),
    }
}

/// Succeeds if no address in `dead_check_target` replies to a ping. Fails if one may be alive, or if there is none to
/// ping. Unless this node runs the main service, it waits `standby_wait_time` before it fails. That delays the next
/// device, so the node with the service fences first.
fn confirm_down(options: &Options) -> Outcome {
    let host = options.plug()?;
    let addresses = options.get("dead_check_target").unwrap_or_default();
    let addresses: Vec<&str> = addresses.split([' ', ',']).filter(|address| !address.is_empty()).collect();
    let reason = if addresses.is_empty() {
        "no dead_check_target is set".to_owned()
    } else if let Some(address) = first_possibly_alive(&addresses)? {
        format!("{address} answers")
    } else {
        return Ok(OK);
    };
    if !runs_main_service(options)? {
        std::thread::sleep(standby_wait(options)?);
    }
    Err(format!("{host} is not known to be down ({reason}); the next device must fence it"))
}

/// Pings all addresses in parallel, and returns the first that is not known to be down: it has replied, or `ping` has
/// failed for a reason other than a missing reply.
fn first_possibly_alive<'a>(addresses: &[&'a str]) -> Result<Option<&'a str>, String> {
    let pings = addresses.iter().copied().map(spawn_ping).collect::<Result<Vec<_>, _>>()?;
    let mut alive = None;
    for (&address, mut ping) in addresses.iter().zip(pings) {
        let status = ping.wait().map_err(|error| format!("cannot wait for ping: {error}"))?;
        if status.code() != Some(PING_NO_REPLY) {
            alive = alive.or(Some(address));
        }
    }
    Ok(alive)
}

/// Starts a `ping` that sends two requests half a second apart, and waits a second for a reply.
fn spawn_ping(address: &str) -> Result<Child, String> {
    Command::new("ping")
        .args(["-n", "-q", "-c", "2", "-i", "0.5", "-W", "1", "--", address])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| format!("cannot run ping: {error}"))
}

/// Whether `standby_check_command` is set and succeeds.
fn runs_main_service(options: &Options) -> Result<bool, String> {
    let Some(command) = options.get("standby_check_command") else { return Ok(false) };
    let shell = Command::new("sh").args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::null()).status();
    shell.map(|status| status.success()).map_err(|error| format!("cannot run '{command}': {error}"))
}

fn standby_wait(options: &Options) -> Result<Duration, String> {
    let seconds: u64 = match options.get("standby_wait_time") {
        Some(text) => {
            text.parse().map_err(|_| format!("standby_wait_time={text} is not a number of seconds"))?
        }
        None => DEFAULT_STANDBY_WAIT_S,
    };
    Ok(Duration::from_secs(seconds.min(STANDBY_WAIT_MAX_S)))
}

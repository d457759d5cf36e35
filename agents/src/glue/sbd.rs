//! `fence_sbd` and `external/sbd`, which write a poison pill to shared disks, and `fence_watchdog`.

use super::Plugin;
use super::metadata::Parameter;
use crate::fence::api::{OFF, OK, Outcome};
use crate::fence::options::Options;
use rhapsody_host::Paths;
use rhapsody_watchdog::disk::{Disk, host_name};
use rhapsody_watchdog::format::{Command, Slot};
use rhapsody_watchdog::majority;
use rhapsody_watchdog::sysconfig::{self, Settings};
use std::collections::BTreeSet;
use std::time::Duration;

/// The names under which the agents accept the list of disks, in order of precedence.
const DISK_PARAMETERS: [&str; 3] = ["devices", "device", "sbd_device"];
const UNUSED: &str = "Accepted, without effect";

pub const FENCE_SBD: Plugin = Plugin {
    name: "fence_sbd",
    description: "Fences a node by a message on shared disks",
    parameters: &[
        Parameter::optional("devices", "The disks, separated by commas; by default those of SBD_DEVICE"),
        Parameter::optional("plug", "The name of the slot"),
        Parameter::optional("port", "The same as plug"),
        Parameter::optional("delay", "Seconds to wait before fencing"),
        Parameter::optional("method", UNUSED),
        Parameter::optional("power_timeout", UNUSED),
        Parameter::optional("disable_timeout", UNUSED),
        Parameter::optional("sbd_path", UNUSED),
    ],
    hosts_parameter: None,
    perform,
};

pub const EXTERNAL_SBD: Plugin = Plugin {
    name: "external/sbd",
    parameters: &[
        Parameter::optional(
            "sbd_device",
            "The disks, separated by semicolons; by default those of SBD_DEVICE",
        ),
        Parameter::optional("crashdump", "Whether the node writes a crash dump instead of resetting"),
        Parameter::optional("timeout_bypass", UNUSED),
    ],
    ..FENCE_SBD
};

pub const FENCE_WATCHDOG: Plugin = Plugin {
    name: "fence_watchdog",
    description: "Represents fencing by stonith-watchdog-timeout, and limits it to pcmk_host_list",
    parameters: &[],
    hosts_parameter: None,
    perform: perform_watchdog,
};

fn perform_watchdog(action: &str, _: &Options) -> Outcome {
    match action {
        "monitor" | "list" => Ok(OK),
        _ => Err("only the cluster can wait for a watchdog; use 'rhapsody stonith fence'".to_owned()),
    }
}

fn perform(action: &str, options: &Options) -> Outcome {
    let disks = disk_paths(options)?;
    let wants_crashdump =
        options.get("crashdump").is_some_and(|value| matches!(value, "1" | "true" | "yes" | "on"));
    match action {
        "monitor" => read_slots(&disks).map(|_| OK),
        "list" => print_owners(&disks),
        "status" => status(&disks, options.plug()?),
        "on" => send(&disks, options, Command::Clear),
        "off" | "reboot" if wants_crashdump => send(&disks, options, Command::Crashdump),
        "off" => send(&disks, options, Command::Off),
        "reboot" => send(&disks, options, Command::Reset),
        _ => Err(FENCE_SBD.unsupported(action)),
    }
}

/// The disks in the device's parameters, or else in `SBD_DEVICE`, each once.
fn disk_paths(options: &Options) -> Result<Vec<String>, String> {
    let mut disks = match DISK_PARAMETERS.into_iter().find_map(|name| options.get(name)) {
        Some(list) => sysconfig::disks(&list.replace(',', ";")),
        None => Settings::read(&Paths::from_env())?.disks,
    };
    disks.sort();
    disks.dedup();
    if disks.is_empty() {
        return Err("neither the device's parameters nor SBD_DEVICE name a disk".to_owned());
    }
    Ok(disks)
}

/// The slots of a majority of the disks.
fn read_slots(disks: &[String]) -> Result<Vec<Slot>, String> {
    Ok(on_majority(disks, |path| Disk::open(path)?.slots())?.concat())
}

fn print_owners(disks: &[String]) -> Outcome {
    let owners: BTreeSet<String> = read_slots(disks)?.into_iter().map(|slot| slot.owner).collect();
    for owner in owners {
        println!("{owner},");
    }
    Ok(OK)
}

/// A node counts as off if one of its slots holds a poison pill.
fn status(disks: &[String], node: &str) -> Outcome {
    let mut slots = read_slots(disks)?;
    slots.retain(|slot| slot.belongs_to(node));
    if slots.is_empty() {
        return Err(format!("the disks have no slot for '{node}'"));
    }
    let has_pill = slots.iter().any(|slot| slot.command.is_some_and(Command::is_pill));
    Ok(if has_pill { OFF } else { OK })
}

/// Writes `command` to the target's slot. For a poison pill, it first waits `delay`. Afterwards it waits the longest
/// `msgwait` of the disks that were written, which is the time within which the target has either read the pill or been
/// reset by its watchdog.
fn send(disks: &[String], options: &Options, command: Command) -> Outcome {
    let node = options.plug()?.to_owned();
    let delay_s: u32 =
        options.get("delay").map_or(Ok(0), str::parse).map_err(|_| "delay is not a number of seconds")?;
    if command.is_pill() {
        std::thread::sleep(Duration::from_secs(delay_s.into()));
    }
    let msgwaits_s: Vec<u32> = on_majority(disks, move |path| {
        let disk = Disk::open(path)?;
        disk.send(&node, command, &host_name())?;
        Ok(disk.header()?.timeouts.msgwait_s)
    })?;
    if command.is_pill() {
        let msgwait_s = msgwaits_s.into_iter().max().unwrap_or(0);
        std::thread::sleep(Duration::from_secs(msgwait_s.into()));
    }
    Ok(OK)
}

/// Runs `work` on all disks in parallel, and returns its results as soon as a majority has succeeded, because another
/// disk may hang.
fn on_majority<T: Send + 'static>(
    disks: &[String],
    work: impl Fn(&str) -> std::io::Result<T> + Clone + Send + 'static,
) -> Result<Vec<T>, String> {
    let (sender, results) = std::sync::mpsc::channel();
    for path in disks {
        let (sender, work, path) = (sender.clone(), work.clone(), path.clone());
        let spawned = std::thread::Builder::new().spawn(move || {
            let result = work(&path).map_err(|error| format!("{path}: {error}"));
            // The receiver is gone if a majority was faster.
            let _ = sender.send(result);
        });
        spawned.map_err(|error| format!("cannot start a thread: {error}"))?;
    }
    drop(sender);
    let (mut successes, mut errors) = (Vec::new(), Vec::new());
    for result in results {
        match result {
            Ok(value) => successes.push(value),
            Err(error) => errors.push(error),
        }
        if successes.len() == majority(disks.len()) {
            return Ok(successes);
        }
    }
    Err(errors.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether work succeeds on these disks, each of which is `good`, `bad` or `hung`.
    fn succeeds(disks: &str) -> bool {
        let result = on_majority(&sysconfig::disks(disks), |path| {
            if path == "hung" {
                std::thread::sleep(Duration::from_secs(3600));
            }
            if path == "good" { Ok(()) } else { Err(std::io::Error::other("no")) }
        });
        result.is_ok()
    }

    #[test]
    fn a_majority_of_disks_is_needed_and_enough() {
        assert!(succeeds("good"));
        assert!(succeeds("hung;good;good"));
        assert!(!succeeds("good;bad"));
        assert!(!succeeds("bad;good;bad"));
    }
}

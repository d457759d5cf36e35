//! `fence_sbd` and `external/sbd`, which write a poison pill to shared disks, and `fence_watchdog`.

use super::metadata::Parameter;
use super::{OK, Plugin, unsupported_action};
use crate::fence::options::Options;
use rhapsody_host::Paths;
use rhapsody_watchdog::disk::{Disk, host_name};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::majority;
use rhapsody_watchdog::sysconfig::{self, Settings};
use std::collections::BTreeSet;
use std::time::Duration;

/// The exit code of `status` for a node that is off.
const OFF: u8 = 2;

const fn optional(name: &'static str, description: &'static str) -> Parameter {
    Parameter { name, required: false, description }
}

const UNUSED: &str = "Accepted, without effect";

pub const FENCE_SBD: Plugin = Plugin {
    name: "fence_sbd",
    description: "Fences a node by a message on shared disks",
    parameters: &[
        optional("devices", "The disks, separated by commas; by default those of SBD_DEVICE"),
        optional("plug", "The name of the slot"),
        optional("port", "The same as plug"),
        optional("delay", "Seconds to wait before fencing"),
        optional("method", UNUSED),
        optional("power_timeout", UNUSED),
        optional("disable_timeout", UNUSED),
        optional("sbd_path", UNUSED),
    ],
    hosts: "",
    perform,
};

pub const EXTERNAL_SBD: Plugin = Plugin {
    name: "external/sbd",
    parameters: &[
        optional("sbd_device", "The disks, separated by semicolons; by default those of SBD_DEVICE"),
        optional("crashdump", "Whether the node writes a crash dump instead of resetting"),
        optional("timeout_bypass", UNUSED),
    ],
    ..FENCE_SBD
};

pub const FENCE_WATCHDOG: Plugin = Plugin {
    name: "fence_watchdog",
    description: "Stands for the wait of stonith-watchdog-timeout, and limits it to pcmk_host_list",
    parameters: &[],
    hosts: "",
    perform: |action, _| match action {
        "monitor" | "list" => Ok(OK),
        _ => Err("only the cluster can wait for a watchdog; use 'rhapsody stonith fence'".to_owned()),
    },
};

fn perform(action: &str, options: &Options) -> Result<u8, String> {
    let disks = disks(options)?;
    let slots = || on_majority(&disks, |path| Disk::open(path)?.slots()).map(|per_disk| per_disk.concat());
    let wants_crashdump =
        options.get("crashdump").is_some_and(|value| matches!(value, "1" | "true" | "yes" | "on"));
    match action {
        "monitor" => slots().map(|_| OK),
        "list" => {
            let owners: BTreeSet<String> = slots()?.into_iter().map(|slot| slot.owner).collect();
            owners.iter().for_each(|owner| println!("{owner},"));
            Ok(OK)
        }
        "status" => {
            let (node, mut slots) = (options.plug()?, slots()?);
            slots.retain(|slot| slot.belongs_to(node));
            if slots.is_empty() {
                return Err(format!("the disks have no slot for '{node}'"));
            }
            Ok(if slots.iter().any(|slot| slot.command.is_some_and(Command::is_pill)) { OFF } else { OK })
        }
        "on" => send(&disks, options, Command::Clear),
        "off" | "reboot" if wants_crashdump => send(&disks, options, Command::Crashdump),
        "off" => send(&disks, options, Command::Off),
        "reboot" => send(&disks, options, Command::Reset),
        _ => Err(unsupported_action(&FENCE_SBD, action)),
    }
}

fn disks(options: &Options) -> Result<Vec<String>, String> {
    let mut disks = match ["devices", "device", "sbd_device"].into_iter().find_map(|name| options.get(name)) {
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

/// Writes `command` to the target's slot. For a poison pill, it waits `delay` before and `msgwait` afterwards.
fn send(disks: &[String], options: &Options, command: Command) -> Result<u8, String> {
    let node = options.plug()?.to_owned();
    let delay_s =
        options.get("delay").map_or(Ok(0), str::parse).map_err(|_| "delay is not a number of seconds")?;
    let wait = |seconds: u32| {
        std::thread::sleep(Duration::from_secs(if command.is_pill() { seconds.into() } else { 0 }))
    };
    wait(delay_s);
    let msgwaits = on_majority(disks, move |path| {
        let disk = Disk::open(path)?;
        disk.send(&node, command, &host_name())?;
        Ok(disk.header()?.timeouts.msgwait_s)
    })?;
    wait(msgwaits.into_iter().max().unwrap_or(0));
    Ok(OK)
}

/// Returns as soon as a majority has succeeded, because another disk may hang.
fn on_majority<T: Send + 'static>(
    disks: &[String],
    work: impl Fn(&str) -> std::io::Result<T> + Clone + Send + 'static,
) -> Result<Vec<T>, String> {
    let (sender, results) = std::sync::mpsc::channel();
    for path in disks {
        let (sender, work, path) = (sender.clone(), work.clone(), path.clone());
        let thread = std::thread::Builder::new();
        let started =
            thread.spawn(move || drop(sender.send(work(&path).map_err(|error| format!("{path}: {error}")))));
        started.map_err(|error| format!("cannot start a thread: {error}"))?;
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

#[test]
fn a_majority_of_disks_is_needed_and_enough() {
    let succeeds = |disks: &str| {
        let result = on_majority(&sysconfig::disks(disks), |path| {
            std::thread::sleep(Duration::from_secs(if path == "hung" { 3600 } else { 0 }));
            if path == "good" { Ok(()) } else { Err(std::io::Error::other("no")) }
        });
        result.is_ok()
    };
    assert_eq!(
        ["good", "hung;good;good", "good;bad", "bad;good;bad"].map(succeeds),
        [true, true, false, false]
    );
}

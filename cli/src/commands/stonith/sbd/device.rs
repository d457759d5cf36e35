//! `stonith sbd device`: initializes sbd's shared disks, and reads and writes their message slots.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_watchdog::disk::{Disk, host_name};
use rhapsody_watchdog::format::{Command, Header, Slot, Timeouts};
use rhapsody_watchdog::timing;
use std::io;
use std::time::Duration;

const TIMEOUTS: [&str; 4] = ["allocate-timeout", "loop-timeout", "msgwait-timeout", "watchdog-timeout"];
const MESSAGES: &[&str] = &["clear", "crashdump", "exit", "off", "reset", "test"];

/// sbd's default for `allocate-timeout`.
const ALLOCATE_DEFAULT_S: u32 = 2;
/// sbd's default for `loop-timeout`.
const LOOP_DEFAULT_S: u32 = 1;

pub fn setup(context: &mut Context, words: &[String]) -> Done {
    let (devices, timeouts) = parse(words)?;
    let quoted: Vec<String> = devices.iter().map(|device| format!("'{device}'")).collect();
    let quoted = quoted.join(", ");
    if !context.options.force() && !context.options.has("--yes") {
        return Err(Failure::Message(format!(
            "Everything on {quoted} will be overwritten, use --force to override"
        )));
    }
    eprintln!("Warning: Everything on {quoted} will be overwritten");
    eprintln!("Initializing device(s) {}...", devices.join(", "));
    let failed =
        |path: &str, error| Failure::Message(format!("Initialization of device(s) '{path}' failed: {error}"));
    // Open all disks before overwriting any of them.
    let disks = devices.iter().map(|path| Disk::open_unused(path).map_err(|error| failed(path, error)));
    for (disk, path) in disks.collect::<Result<Vec<_>, _>>()?.iter().zip(&devices) {
        disk.format(timeouts, uuid::Uuid::new_v4().into_bytes()).map_err(|error| failed(path, error))?;
    }
    eprintln!("Device(s) initialized successfully");
    Ok(())
}

fn parse(words: &[String]) -> Result<(Vec<&str>, Timeouts), Failure> {
    let (mut devices, mut given) = (Vec::new(), [None::<u32>; TIMEOUTS.len()]);
    for word in words {
        let (name, value) = word.split_once('=').ok_or_else(usage)?;
        if name == "device" {
            devices.push(value);
            continue;
        }
        let Some(index) = TIMEOUTS.iter().position(|known| *known == name) else {
            let known: Vec<String> = TIMEOUTS.iter().map(|name| format!("'{name}'")).collect();
            return Err(Failure::Message(format!(
                "invalid option '{name}', allowed options are: {}",
                known.join(", ")
            )));
        };
        given[index] = value.parse().ok();
        if given[index].is_none() {
            return Err(Failure::Message(format!(
                "'{value}' is not a valid {name} value, use a non-negative integer"
            )));
        }
    }
    if devices.is_empty() {
        return Err(Failure::message("No device defined"));
    }
    let [allocate_s, loop_s, msgwait_s, watchdog_s] = given;
    let watchdog_s = watchdog_s.unwrap_or(timing::TIMEOUT_DEFAULT_S);
    let msgwait_s = msgwait_s.unwrap_or(watchdog_s.saturating_mul(2));
    if watchdog_s == 0 {
        return Err(Failure::message(
            "A poison pill is only safe with a watchdog; use watchdog-timeout=1 or more",
        ));
    }
    timing::check_msgwait(msgwait_s, watchdog_s).map_err(Failure::Message)?;
    Ok((
        devices,
        Timeouts {
            watchdog_s,
            allocate_s: allocate_s.unwrap_or(ALLOCATE_DEFAULT_S),
            loop_s: loop_s.unwrap_or(LOOP_DEFAULT_S),
            msgwait_s,
        },
    ))
}

pub fn message(_: &mut Context, words: &[String]) -> Done {
    let [device, node, message] = words else { return Err(usage()) };
    let Some(command) = Command::named(message) else {
        let known: Vec<String> = MESSAGES.iter().map(|known| format!("'{known}'")).collect();
        return Err(Failure::Message(format!(
            "'{message}' is not a valid message value, use {}",
            known.join(", ")
        )));
    };
    send(device, node, command).map_err(|error| {
        Failure::Message(format!(
            "Unable to set message '{message}' for node '{node}' on device '{device}': {error}"
        ))
    })
}

/// Writes a message to the node's slot. After a poison pill, waits for `msgwait` so that it can take effect.
fn send(device: &str, node: &str, command: Command) -> io::Result<()> {
    let (disk, host) = (Disk::open(device)?, host_name());
    disk.send(if node == "LOCAL" { &host } else { node }, command, &host)?;
    if command.is_pill() {
        std::thread::sleep(Duration::from_secs(disk.header()?.timeouts.msgwait_s.into()));
    }
    Ok(())
}

/// The slots, in the columns of `sbd list`.
pub fn list(device: &str) -> io::Result<String> {
    let line = |Slot { index, owner, command, sender }| {
        let command = command.map_or("unknown", Command::name);
        format!("{index}\t{}\t{command}\t{}\n", owner.escape_debug(), sender.escape_debug())
    };
    Ok(Disk::open(device)?.slots()?.into_iter().map(line).collect())
}

/// The header, with the labels that scripts look for in `sbd dump`.
pub fn dump(device: &str) -> io::Result<String> {
    let Header { slots, sector_bytes, timeouts, uuid } = Disk::open(device)?.header()?;
    let fields = [
        ("UUID", uuid::Uuid::from_bytes(uuid).to_string()),
        ("Number of slots", slots.to_string()),
        ("Sector size", sector_bytes.to_string()),
        ("Timeout (watchdog)", timeouts.watchdog_s.to_string()),
        ("Timeout (allocate)", timeouts.allocate_s.to_string()),
        ("Timeout (loop)", timeouts.loop_s.to_string()),
        ("Timeout (msgwait)", timeouts.msgwait_s.to_string()),
    ];
    Ok(fields.map(|(label, value)| format!("{label:<18} : {value}\n")).concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn msgwait_follows_the_watchdog_and_may_not_be_shorter() {
        let words = ["device=/dev/a", "watchdog-timeout=15", "device=/dev/b", "msgwait-timeout=20"]
            .map(str::to_owned);
        let (devices, timeouts) = parse(&words[..3]).unwrap();
        assert_eq!((devices, timeouts.msgwait_s), (vec!["/dev/a", "/dev/b"], 30));
        assert!(parse(&words).is_err() && parse(&words[1..2]).is_err());
    }
}

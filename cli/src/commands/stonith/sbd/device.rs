//! `stonith sbd device`: initializes sbd's shared disks, and reads and writes their message slots.

use crate::Done;
use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_reports::messages;
use rhapsody_watchdog::disk::{Disk, host_name};
use rhapsody_watchdog::format::{Command, Header, Slot, Timeouts};
use rhapsody_watchdog::timing;
use std::io;
use std::time::Duration;

/// The options of `setup` besides `device`.
const TIMEOUT_OPTIONS: &[&str] = &["allocate-timeout", "loop-timeout", "msgwait-timeout", "watchdog-timeout"];
/// The messages that can be written to a slot.
const MESSAGES: &[&str] = &["clear", "crashdump", "exit", "off", "reset", "test"];

/// sbd's default for `allocate-timeout`.
const ALLOCATE_DEFAULT_S: u32 = 2;
/// sbd's default for `loop-timeout`.
const LOOP_DEFAULT_S: u32 = 1;

pub fn setup(context: &mut Context, words: &[String]) -> Done {
    let (devices, timeouts) = parse_setup(words)?;
    let warning = format!("Everything on {} will be overwritten", quoted_paths(&devices));
    if !confirm::is_forced(context) {
        return Err(Failure::Message(format!("{warning}, use --force to override")));
    }
    eprintln!("Warning: {warning}");
    eprintln!("Initializing device(s) {}...", devices.join(", "));
    format_disks(&devices, timeouts)?;
    eprintln!("Device(s) initialized successfully");
    Ok(())
}

/// Writes a new header to each disk. All disks are opened before any of them is overwritten.
fn format_disks(paths: &[&str], timeouts: Timeouts) -> Done {
    let failure = |path: &str, error: io::Error| {
        Failure::Message(format!("Initialization of device(s) '{path}' failed: {error}"))
    };
    let mut disks = Vec::new();
    for path in paths {
        disks.push(Disk::open_unused(path).map_err(|error| failure(path, error))?);
    }
    for (disk, path) in disks.iter().zip(paths) {
        disk.format(timeouts, uuid::Uuid::new_v4().into_bytes()).map_err(|error| failure(path, error))?;
    }
    Ok(())
}

/// Quotes the paths and joins them in the given order.
pub fn quoted_paths(paths: &[impl AsRef<str>]) -> String {
    paths.iter().map(|path| format!("'{}'", path.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Parses `device=PATH... [NAME-timeout=SECONDS...]` into the paths and the timeouts.
fn parse_setup(words: &[String]) -> Result<(Vec<&str>, Timeouts), Failure> {
    let mut devices = Vec::new();
    let mut options = TimeoutOptions::default();
    for word in words {
        match word.split_once('=').ok_or_else(usage)? {
            ("device", path) => devices.push(path),
            (name, value) => options.set(name, value)?,
        }
    }
    if devices.is_empty() {
        return Err(Failure::message("No device defined"));
    }
    Ok((devices, options.resolve()?))
}

/// The timeouts that were given on the command line.
#[derive(Default)]
struct TimeoutOptions {
    allocate_s: Option<u32>,
    loop_s: Option<u32>,
    msgwait_s: Option<u32>,
    watchdog_s: Option<u32>,
}

impl TimeoutOptions {
    fn set(&mut self, name: &str, value: &str) -> Done {
        let field = match name {
            "allocate-timeout" => &mut self.allocate_s,
            "loop-timeout" => &mut self.loop_s,
            "msgwait-timeout" => &mut self.msgwait_s,
            "watchdog-timeout" => &mut self.watchdog_s,
            _ => {
                let allowed = messages::quoted(TIMEOUT_OPTIONS);
                return Err(Failure::Message(format!(
                    "invalid option '{name}', allowed options are: {allowed}"
                )));
            }
        };
        let seconds = value.parse::<u32>().map_err(|_| {
            Failure::Message(format!("'{value}' is not a valid {name} value, use a non-negative integer"))
        })?;
        *field = Some(seconds);
        Ok(())
    }

    /// Fills in the defaults, and refuses timeouts with which a poison pill is not safe.
    fn resolve(&self) -> Result<Timeouts, Failure> {
        let watchdog_s = self.watchdog_s.unwrap_or(timing::TIMEOUT_DEFAULT_S);
        if watchdog_s == 0 {
            return Err(Failure::message(
                "A poison pill is only safe with a watchdog; use watchdog-timeout=1 or more",
            ));
        }
        // The default is the shortest `msgwait` that the check accepts.
        let msgwait_s = self.msgwait_s.unwrap_or(watchdog_s.saturating_mul(2));
        timing::check_msgwait(msgwait_s, watchdog_s).map_err(Failure::Message)?;
        Ok(Timeouts {
            watchdog_s,
            allocate_s: self.allocate_s.unwrap_or(ALLOCATE_DEFAULT_S),
            loop_s: self.loop_s.unwrap_or(LOOP_DEFAULT_S),
            msgwait_s,
        })
    }
}

pub fn message(_: &mut Context, words: &[String]) -> Done {
    let [device, node, message] = words else { return Err(usage()) };
    let Some(command) = Command::named(message) else {
        let allowed = messages::quoted(MESSAGES);
        return Err(Failure::Message(format!("'{message}' is not a valid message value, use {allowed}")));
    };
    send(device, node, command).map_err(|error| {
        Failure::Message(format!(
            "Unable to set message '{message}' for node '{node}' on device '{device}': {error}"
        ))
    })
}

/// Writes a message to the node's slot. The node `LOCAL` is this host. After a poison pill, waits for `msgwait` so
/// that the pill can take effect.
fn send(device: &str, node: &str, command: Command) -> io::Result<()> {
    let disk = Disk::open(device)?;
    let host = host_name();
    disk.send(if node == "LOCAL" { &host } else { node }, command, &host)?;
    if command.is_pill() {
        std::thread::sleep(Duration::from_secs(disk.header()?.timeouts.msgwait_s.into()));
    }
    Ok(())
}

/// Formats the disk's slots in the columns of `sbd list`.
pub fn slots_text(device: &str) -> io::Result<String> {
    let line = |Slot { index, owner, command, sender }| {
        let command = command.map_or("unknown", Command::name);
        format!("{index}\t{}\t{command}\t{}\n", owner.escape_debug(), sender.escape_debug())
    };
    Ok(Disk::open(device)?.slots()?.into_iter().map(line).collect())
}

/// Formats the disk's header with the labels that scripts look for in `sbd dump`.
pub fn header_text(device: &str) -> io::Result<String> {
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

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn msgwait_defaults_to_twice_the_watchdog_timeout() {
        let words = words("device=/dev/a watchdog-timeout=15 device=/dev/b");
        let (devices, timeouts) = parse_setup(&words).unwrap();
        assert_eq!(devices, ["/dev/a", "/dev/b"]);
        assert_eq!(timeouts.msgwait_s, 30);
    }

    #[test]
    fn a_shorter_msgwait_is_refused() {
        assert!(parse_setup(&words("device=/dev/a watchdog-timeout=15 msgwait-timeout=20")).is_err());
    }

    #[test]
    fn a_device_is_required() {
        assert!(parse_setup(&words("watchdog-timeout=15")).is_err());
    }
}

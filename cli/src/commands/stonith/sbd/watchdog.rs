//! `stonith sbd watchdog`: lists and tests this host's watchdogs. Listing opens none of them, because an opened
//! watchdog may reset the host.

use crate::Done;
use crate::commands::{confirm, no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::timing;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

/// The sysfs directory that describes each watchdog.
const SYSFS_WATCHDOGS: &str = "/sys/class/watchdog";

/// The device that exists even if the driver has no entry in sysfs.
const DEFAULT_WATCHDOG: &str = "/dev/watchdog";

#[derive(serde::Serialize)]
struct Watchdog {
    path: String,
    /// The name that the driver reports, or empty if it is unknown.
    identity: String,
}

/// Returns the watchdogs in a sysfs directory, sorted by number.
fn read_sysfs(directory: &Path) -> Vec<Watchdog> {
    let Ok(entries) = fs::read_dir(directory) else { return Vec::new() };
    let mut names: Vec<String> =
        entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort_by_key(|name| name.trim_start_matches(|c: char| !c.is_ascii_digit()).parse::<u32>().ok());
    let describe = |name: String| {
        let identity = fs::read_to_string(directory.join(&name).join("identity")).unwrap_or_default();
        Watchdog { path: format!("/dev/{name}"), identity: identity.trim().to_owned() }
    };
    names.into_iter().map(describe).collect()
}

/// Returns the watchdogs that have a device file. With old drivers and in the lab, only /dev/watchdog exists.
fn available_watchdogs() -> Vec<Watchdog> {
    let mut watchdogs = read_sysfs(Path::new(SYSFS_WATCHDOGS));
    watchdogs.retain(|watchdog| Path::new(&watchdog.path).exists());
    if watchdogs.is_empty() && Path::new(DEFAULT_WATCHDOG).exists() {
        watchdogs.push(Watchdog { path: DEFAULT_WATCHDOG.to_owned(), identity: String::new() });
    }
    watchdogs
}

pub fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let watchdogs = available_watchdogs();
    if context.wants_json() {
        return context.json(&watchdogs);
    }
    if watchdogs.is_empty() {
        context.line("No available watchdog");
        return Ok(());
    }
    context.line("Available watchdog(s):");
    for Watchdog { path, identity } in watchdogs {
        context.line(format!("  {path}"));
        if !identity.is_empty() {
            context.line(format!("    Identity: {identity}"));
        }
    }
    Ok(())
}

/// Lets a watchdog reset this machine. If the function returns at all, the test has failed.
pub fn test(context: &mut Context, words: &[String]) -> Done {
    let path = match words {
        [] => only_watchdog_path()?,
        [path] => path.clone(),
        _ => return Err(usage()),
    };
    if !confirm::is_forced(context) {
        return Err(Failure::message(
            "The test resets this machine at once, without a shutdown; add --yes to run it",
        ));
    }
    Err(Failure::Message(match wait_for_reset(Path::new(&path)) {
        Ok(()) => format!("{path} has not reset this machine; do not use it for fencing"),
        Err(error) => format!("Unable to initialize test of the watchdog: {path}: {error}"),
    }))
}

fn only_watchdog_path() -> Result<String, Failure> {
    match available_watchdogs().as_slice() {
        [] => Err(Failure::message("No watchdog available")),
        [watchdog] => Ok(watchdog.path.clone()),
        _ => Err(Failure::message("Multiple watchdog devices available, specify the one to be tested")),
    }
}

/// Arms the watchdog, and waits beyond its timeout without feeding it.
fn wait_for_reset(path: &Path) -> io::Result<()> {
    let device = Device::open(path)?;
    let timeout_result = device.set_timeout(timing::TIMEOUT_DEFAULT_S);
    if let Ok(timeout_s) = timeout_result {
        eprintln!("The watchdog is armed, and should reset this machine in {timeout_s} s");
        std::thread::sleep(Duration::from_millis(timing::wait_ms(timeout_s)));
    }
    // Opening the device has armed it, so it must be disarmed even if the timeout could not be set.
    device.disarm()?;
    timeout_result.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watchdogs_are_sorted_by_number() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        for name in ["watchdog10", "watchdog2"] {
            fs::create_dir_all(directory.join(name)).unwrap();
        }
        fs::write(directory.join("watchdog2/identity"), "softdog\n").unwrap();
        let watchdogs = read_sysfs(directory);
        let paths: Vec<&str> = watchdogs.iter().map(|watchdog| watchdog.path.as_str()).collect();
        assert_eq!(paths, ["/dev/watchdog2", "/dev/watchdog10"]);
        assert_eq!(watchdogs[0].identity, "softdog");
    }

    #[test]
    fn a_missing_directory_has_no_watchdogs() {
        assert!(read_sysfs(Path::new("/no/such/directory")).is_empty());
    }
}

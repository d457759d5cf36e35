//! `stonith sbd watchdog`: lists and tests this host's watchdogs. Listing opens none of them, because an opened
//! watchdog may reset the host.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::timing;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The sysfs directory that describes each watchdog.
const SYSFS_WATCHDOGS: &str = "/sys/class/watchdog";

struct Watchdog {
    path: String,
    identity: String,
}

/// Returns the watchdogs in a sysfs directory, sorted by number.
fn watchdogs(directory: &Path) -> Vec<Watchdog> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort_by_key(|name| name.trim_start_matches(|c: char| !c.is_ascii_digit()).parse::<u32>().ok());
    let identity =
        |name: &String| fs::read_to_string(directory.join(name).join("identity")).unwrap_or_default();
    names
        .iter()
        .map(|name| Watchdog { path: format!("/dev/{name}"), identity: identity(name).trim().to_owned() })
        .collect()
}

/// Returns the watchdogs that have a device file. With old drivers and in the lab, only /dev/watchdog exists.
fn available() -> Vec<Watchdog> {
    let mut listed = watchdogs(Path::new(SYSFS_WATCHDOGS));
    listed.retain(|watchdog| Path::new(&watchdog.path).exists());
    let fallback = Watchdog { path: "/dev/watchdog".to_owned(), identity: String::new() };
    if listed.is_empty() && Path::new(&fallback.path).exists() { vec![fallback] } else { listed }
}

pub fn list(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let usable = available();
    if usable.is_empty() {
        context.line("No available watchdog");
        return Ok(());
    }
    context.line("Available watchdog(s):");
    for Watchdog { path, identity } in usable {
        context.line(format!("  {path}"));
        if !identity.is_empty() {
            context.line(format!("    Identity: {identity}"));
        }
    }
    Ok(())
}

pub fn test(context: &mut Context, words: &[String]) -> Done {
    let path = match words {
        [] => match available().as_slice() {
            [] => return Err(Failure::message("No watchdog available")),
            [watchdog] => watchdog.path.clone(),
            _ => {
                return Err(Failure::message(
                    "Multiple watchdog devices available, specify the one to be tested",
                ));
            }
        },
        [path] => path.clone(),
        _ => return Err(usage()),
    };
    if !context.options.force() && !context.options.has("--yes") {
        return Err(Failure::message(
            "The test resets this machine at once, without a shutdown; add --yes to run it",
        ));
    }
    let failed =
        |error| Failure::Message(format!("Unable to initialize test of the watchdog: {path}: {error}"));
    let device = Device::open(Path::new(&path)).map_err(failed)?;
    let timeout_s = device.set_timeout(timing::TIMEOUT_DEFAULT_S).inspect(|timeout_s| {
        eprintln!("The watchdog is armed, and should reset this machine in {timeout_s} s");
        std::thread::sleep(Duration::from_millis(timing::wait_ms(*timeout_s)));
    });
    device.disarm().and(timeout_s).map_err(failed)?;
    Err(Failure::Message(format!("{path} has not reset this machine; do not use it for fencing")))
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
        let found = watchdogs(directory);
        let paths: Vec<&str> = found.iter().map(|found| found.path.as_str()).collect();
        assert_eq!(paths, ["/dev/watchdog2", "/dev/watchdog10"]);
        assert_eq!(found[0].identity, "softdog");
        assert!(watchdogs(Path::new("/no/such/folder")).is_empty());
    }
}

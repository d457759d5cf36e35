//! The drop-in in /run that a unit has while the cluster manages it.
//!
//! It keeps systemd from restarting the unit. It also makes a shutdown stop the cluster first, which then moves the
//! service away. During a shutdown that ordering would block the cluster's own stop of the unit, so the drop-in is
//! removed first.
//!
//! It only assists: a unit also runs without it, and [`protection`](super::protection) then reports and repairs that.

use super::is_service;
use rhapsody_host::files;
use rhapsody_host::system::{DROP_IN, RUNTIME_UNITS};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::SystemTime;
use std::{fs, io};

/// The name of the drop-in in earlier versions. A running unit may still have it.
const OLD_DROP_IN: &str = "50-rhapsody.conf";
/// This target is active from the first start of the core. It stops after the core, and has a job only during a
/// shutdown.
pub const RESOURCES_TARGET: &str = "rhapsody-resources.target";

/// An empty file is no drop-in. A full /run has left those with earlier versions.
pub fn exists(unit: &str) -> bool {
    path(unit).metadata().is_ok_and(|file| file.len() > 0)
}

pub fn written_at(unit: &str) -> Option<SystemTime> {
    path(unit).metadata().and_then(|file| file.modified()).ok()
}

pub fn is_ours(path: &Path) -> bool {
    path.starts_with(RUNTIME_UNITS) && (path.ends_with(DROP_IN) || path.ends_with(OLD_DROP_IN))
}

/// Writes the drop-in whole or not at all. Returns false if it was there already.
pub fn write(unit: &str) -> io::Result<bool> {
    write_to(&path(unit), &text(unit))
}

fn write_to(path: &Path, text: &str) -> io::Result<bool> {
    if fs::read_to_string(path).is_ok_and(|present| present == text) {
        return Ok(false);
    }
    files::write_volatile(path, text.as_bytes(), 0o644).map(|()| true)
}

/// Removes the drop-in. Returns whether there was one.
pub fn remove(unit: &str) -> bool {
    let directory = directory(unit);
    let removed = [DROP_IN, OLD_DROP_IN].map(|name| fs::remove_file(directory.join(name)).is_ok());
    // This fails if the directory has other drop-ins.
    let _ = fs::remove_dir(directory);
    removed.contains(&true)
}

/// Starts a `daemon-reload` without waiting for it, because the service has already started or stopped.
pub fn reload_in_background() {
    let _ = daemon_reload().spawn();
}

pub fn daemon_reload() -> Command {
    let mut systemctl = Command::new("systemctl");
    systemctl.arg("daemon-reload").process_group(0);
    systemctl.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    systemctl
}

fn directory(unit: &str) -> PathBuf {
    Path::new(RUNTIME_UNITS).join(format!("{unit}.d"))
}

pub fn path(unit: &str) -> PathBuf {
    directory(unit).join(DROP_IN)
}

fn text(unit: &str) -> String {
    let mut text = format!(
        "# Written by rhapsody-core while the cluster manages this unit.\n\
         [Unit]\n\
         Before={RESOURCES_TARGET}\n"
    );
    if is_service(unit) {
        text += "\n[Service]\nRestart=no\nRestartForceExitStatus=\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_file_is_replaced_and_a_complete_one_is_left_alone() {
        let file = tempfile::NamedTempFile::new().unwrap();
        assert_eq!([(); 2].map(|()| write_to(file.path(), "text").unwrap()), [true, false]);
    }

    #[test]
    fn only_a_service_gets_a_service_section() {
        assert!(text("nginx.service").contains("[Service]"));
        assert!(!text("srv-data.mount").contains("[Service]"));
    }
}

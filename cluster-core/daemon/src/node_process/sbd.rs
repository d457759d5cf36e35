//! Finds out which shared disks the sbd daemon reads on this machine; see [`rhapsody_cib::sbd`].
//!
//! sbd runs one process for each disk and names the disk in that process's title.

use super::LoopEvent;
use crate::threads;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

const PROGRAMS: [&str; 2] = ["/usr/sbin/sbd", "/sbin/sbd"];
const PID_FILE: &str = "/run/sbd.pid";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Once a disk is known, all processes are searched for further ones only this often.
const RESCAN_INTERVAL: Duration = Duration::from_secs(30);
/// After sbd has died, an armed watchdog resets the machine within this time.
const WATCHDOG_MAX: Duration = Duration::from_secs(120);
const STACK_BYTES: usize = 256 << 10;

/// The last known state of the sbd daemon.
#[derive(Default)]
struct Watch {
    pid: Option<u32>,
    /// All paths of its disks. None is removed while the same daemon runs: one that loses a disk resets the machine,
    /// so fencing through that disk must still count.
    paths: BTreeSet<String>,
    /// When all processes were last searched for disks.
    scanned_at: Option<Instant>,
    /// When the daemon was last seen running.
    seen_at: Option<Instant>,
}

/// Returns the current value of the node attribute. Later values arrive as [`LoopEvent::SbdDisks`].
pub fn watch(to_loop: SyncSender<LoopEvent>) -> std::io::Result<Option<String>> {
    if !PROGRAMS.iter().any(|path| Path::new(path).exists()) {
        return Ok(None);
    }
    let mut watch = Watch::default();
    let first = watch.poll();
    let mut last = first.clone();
    threads::spawn("sbd", STACK_BYTES, move || {
        loop {
            std::thread::sleep(POLL_INTERVAL);
            let disks = watch.poll();
            if disks != last && to_loop.send(LoopEvent::SbdDisks(disks.clone())).is_err() {
                return;
            }
            last = disks;
        }
    })?;
    Ok(first)
}

/// Whether sbd runs and reads at least one disk.
pub fn is_running() -> bool {
    Watch::default().poll().is_some()
}

impl Watch {
    /// Updates the state. Returns the paths of the disks, separated by semicolons.
    fn poll(&mut self) -> Option<String> {
        match daemon_pid() {
            Some(pid) => self.follow_daemon(pid),
            None if self.is_reset_imminent() => {}
            None => *self = Watch::default(),
        }
        (!self.paths.is_empty()).then(|| Vec::from_iter(self.paths.iter().map(String::as_str)).join(";"))
    }

    fn follow_daemon(&mut self, pid: u32) {
        if self.pid != Some(pid) {
            *self = Watch { pid: Some(pid), ..Watch::default() };
        }
        self.seen_at = Some(Instant::now());
        if self.paths.is_empty() || self.scanned_at.is_none_or(|at| at.elapsed() >= RESCAN_INTERVAL) {
            self.scanned_at = self.seen_at;
            for title in entries(Path::new("/proc")).filter_map(|process| title(&process)) {
                self.paths.extend(disk_in(&title).into_iter().flat_map(aliases));
            }
        }
    }

    /// Whether the daemon has died recently and left the watchdog armed.
    fn is_reset_imminent(&self) -> bool {
        self.seen_at.is_some_and(|at| at.elapsed() < WATCHDOG_MAX) && is_watchdog_armed()
    }
}

/// The pid in sbd's pid file, if it still belongs to a process of sbd.
fn daemon_pid() -> Option<u32> {
    let pid: u32 = fs::read_to_string(PID_FILE).ok()?.trim().parse().ok()?;
    title(&Path::new("/proc").join(pid.to_string())).is_some().then_some(pid)
}

/// The title of the process with this directory in /proc. `None` if it is no process of sbd.
fn title(process: &Path) -> Option<String> {
    fs::read(process.join("comm")).ok().filter(|name| name == b"sbd\n")?;
    let title = fs::read(process.join("cmdline")).ok().filter(|title| !title.is_empty())?;
    Some(String::from_utf8_lossy(&title).into_owned())
}

/// The disk in a watcher's title. The title has a slot only once the watcher has found this node on the disk.
fn disk_in(title: &str) -> Option<&str> {
    Some(title.strip_prefix("sbd: watcher: ")?.split_once(" - slot: ")?.0)
}

/// All paths that lead to a disk. A fence device may name it by another link than sbd's configuration does.
pub fn aliases(disk: &str) -> Vec<String> {
    let target = fs::canonicalize(disk).ok();
    let directories =
        ["/dev", "/dev/mapper"].map(PathBuf::from).into_iter().chain(entries(Path::new("/dev/disk")));
    let links = directories.flat_map(|directory| entries(&directory));
    let matching = links.filter(|link| target.is_some() && fs::canonicalize(link).ok() == target);
    matching.map(|link| link.to_string_lossy().into_owned()).chain([disk.to_owned()]).collect()
}

/// Reads sysfs, because opening a watchdog would arm it.
fn is_watchdog_armed() -> bool {
    let is_active =
        |watchdog: PathBuf| fs::read(watchdog.join("state")).is_ok_and(|state| state == b"active\n");
    entries(Path::new("/sys/class/watchdog")).any(is_active)
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_watcher_with_a_slot_reads_a_disk() {
        assert_eq!(disk_in("sbd: watcher: /dev/shared - slot: 2 - uuid: 5f0e\0\0"), Some("/dev/shared"));
        for title in [
            "sbd: inquisitor",
            "sbd: watcher: Pacemaker",
            "sbd: watcher: /dev/shared",
            "sbd\0-d\0/dev/a\0list",
        ] {
            assert_eq!(disk_in(title), None, "{title}");
        }
    }
}

//! Holds a start back until a majority of sbd's disks answers, because storage may appear long after the boot.
//!
//! Nothing is armed and the node has not joined, so a stop can end the wait at any time.

use super::start_delay::{extend_start_timeout, is_fresh_start};
use crate::node_process::sbd;
use crate::{log, sys, systemd};
use rhapsody_host::{Paths, awaited_disks};
use rhapsody_watchdog::disk::Disk;
use rhapsody_watchdog::majority;
use rhapsody_watchdog::sysconfig::Settings;
use std::io::{self, ErrorKind, Read};
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

/// It is below systemd's default of 90 s for a start, and below pcsd's timeout.
const TIMEOUT: Duration = Duration::from_secs(80);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The pause after a failed read, and between two reports.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

pub fn wait(paths: &Paths) -> anyhow::Result<()> {
    if !is_fresh_start(paths) || sbd::is_running() {
        return Ok(());
    }
    // The feeder reports unreadable settings.
    let disks = Settings::read(paths).map(|settings| settings.disks).unwrap_or_default();
    let mut pending = Vec::new();
    for path in &disks {
        pending.push((path.as_str(), start_probe(path)?));
    }
    let (begun, mut report_after, mut reported) = (Instant::now(), RETRY_INTERVAL, Vec::new());
    while !pending.is_empty() && disks.len() - pending.len() < majority(disks.len()) {
        let missing: Vec<&str> = pending.iter().map(|(path, _)| *path).collect();
        let names = missing.join(", ");
        anyhow::ensure!(
            begun.elapsed() < TIMEOUT,
            "{names}: still missing or unreadable after {} s",
            TIMEOUT.as_secs()
        );
        if begun.elapsed() >= report_after {
            report_after += RETRY_INTERVAL;
            extend_start_timeout();
            if missing != reported {
                log::warning(format!("the start waits for sbd's disks: {names}"));
                systemd::status(&format!("waiting for sbd's disks: {names}"));
                awaited_disks::record(paths, &missing);
                reported = missing;
            }
        }
        std::thread::sleep(POLL_INTERVAL);
        pending.retain_mut(|(_, probe)| probe.read(&mut [0]).is_err());
    }
    if !reported.is_empty() {
        awaited_disks::record(paths, &[]);
        systemd::status("");
    }
    Ok(())
}

/// Reads the disk in a child, because a read may hang and the executor can have no threads. The child ends when the
/// disk has answered, which closes the socket, or when it finds the socket closed.
fn start_probe(path: &str) -> io::Result<UnixStream> {
    let (ours, mut theirs) = UnixStream::pair()?;
    ours.set_nonblocking(true)?;
    theirs.set_read_timeout(Some(RETRY_INTERVAL))?;
    if let sys::Forked::Child = sys::fork_single_threaded([theirs.as_raw_fd(); 3])? {
        while may_come_later(path) && theirs.read(&mut [0]).is_err() {}
        sys::exit_now(0);
    }
    Ok(ours)
}

/// A wrong kind of file or a wrong header does not change by waiting, and the feeder reports it.
fn may_come_later(path: &str) -> bool {
    Disk::open(path).and_then(|disk| disk.header()).is_err_and(|error| error.kind() != ErrorKind::Other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_disk_is_awaited_but_a_wrong_file_is_not() {
        assert!(may_come_later("/dev/disk/by-id/missing") && !may_come_later("/dev/null"));
    }
}

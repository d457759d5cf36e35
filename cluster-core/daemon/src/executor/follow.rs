//! `--follow`, for service managers. When the executor is killed, the node process starts a successor, and the
//! service manager restarts the service too. That new process finds the lock taken. Instead of failing, it stays in
//! the foreground, forwards signals to the running executor, and exits when the core has ended.

use super::lock;
use crate::sys;
use rhapsody_host::{ExitWatch, Paths, Process};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::Signal;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

/// A successor appears within milliseconds, or not at all.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Blocks until no core runs. Returns true if the last one has shut down cleanly.
pub fn follow_until_exit(paths: &Paths) -> anyhow::Result<bool> {
    let pid_file = paths.core_lock();
    let Some(mut core) = lock::owner(&pid_file) else { return Ok(false) };
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP])?;
    crate::systemd::ready();
    loop {
        forward_signals_until_exit(core, &signals);
        let deadline = Instant::now() + SUCCESSOR_TIMEOUT;
        core = loop {
            // A clean shutdown empties the pid file.
            if std::fs::read_to_string(&pid_file).is_ok_and(|text| text.is_empty()) {
                return Ok(true);
            }
            match lock::owner(&pid_file) {
                Some(successor) => break successor,
                None if Instant::now() >= deadline => return Ok(false),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        };
    }
}

fn forward_signals_until_exit(core: Process, signals: &OwnedFd) {
    let Some(watch) = ExitWatch::of(core) else { return };
    while !watch.has_exited() {
        let _ = poll(&mut [PollFd::new(&watch, PollFlags::IN), PollFd::new(signals, PollFlags::IN)], None);
        // A signal that comes after the exit stays pending for the successor.
        while !watch.has_exited()
            && let Some(signal) = sys::next_signal(signals)
        {
            core.signal(if signal == libc::SIGHUP { Signal::HUP } else { Signal::TERM });
        }
    }
}

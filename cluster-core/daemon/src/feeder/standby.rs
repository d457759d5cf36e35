//! A second process that holds the watchdog open, and becomes the feeder when that dies.
//!
//! Linux feeds a watchdog when its last descriptor is closed, and any program can then open it. So the death of a lone
//! feeder would postpone a reset that the other nodes rely on.

use super::{Log, spawn};
use rhapsody_host::{ExitWatch, Paths, Process};
use rhapsody_watchdog::device::Device;
use rustix::fs::{FlockOperation, flock};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

const RESTART_PAUSE: Duration = Duration::from_millis(200);

/// A lock that both processes hold, so that no new feeder starts while one of them has the device.
pub struct DeviceLock(OwnedFd);

impl DeviceLock {
    pub fn lock(paths: &Paths) -> io::Result<DeviceLock> {
        let file = File::create(paths.watchdog("holders.lock"))?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(DeviceLock(file.into()))
    }
}

/// Keeps a standby running for as long as this process lives.
pub(super) fn start(device: &Device, device_lock: &DeviceLock, node_id: u32, log: Log) -> io::Result<()> {
    // Runs this same executable, because the installed program may have been upgraded.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("rhapsody-core").process_group(0);
    command.args(["watchdog-standby", &node_id.to_string(), &Process::current().to_string()]);
    // The standby inherits the device as its stdin, and the lock as its stdout.
    command.stdin(device.as_fd().try_clone_to_owned()?).stdout(device_lock.0.try_clone()?);
    spawn("standby", move || {
        let mut last_exit = String::new();
        loop {
            let exit = command.status().map_or_else(|error| error.to_string(), |status| status.to_string());
            if exit != last_exit {
                log.warn(format!("the feeder's standby has ended ({exit}); starting another"));
                last_exit = exit;
            }
            std::thread::sleep(RESTART_PAUSE);
        }
    })
}

/// Runs in the standby. Waits for the feeder to end, and returns the inherited device and lock.
pub fn await_end(feeder: Process) -> io::Result<(Device, DeviceLock)> {
    // With a name of its own, it survives a `killall rhapsody-core`.
    let _ = rustix::thread::set_name(c"sbd-standby");
    let device = io::stdin().as_fd().try_clone_to_owned()?;
    let lock = io::stdout().as_fd().try_clone_to_owned()?;
    if let Some(watch) = ExitWatch::of(feeder) {
        watch.wait(None);
    }
    Ok((device.into(), DeviceLock(lock)))
}

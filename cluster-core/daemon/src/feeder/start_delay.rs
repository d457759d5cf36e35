//! `SBD_DELAY_START`: a fenced machine that boots quickly waits until the other nodes have completed the
//! fencing.

use crate::log;
use rhapsody_host::Paths;
use rhapsody_watchdog::disk::Disk;
use rhapsody_watchdog::policy::{Delay, Policy};
use rhapsody_watchdog::sysconfig::Settings;
use sd_notify::NotifyState;
use std::time::Duration;

/// Each extension of systemd's timeout leaves this much time for the start itself.
const START_TIMEOUT_US: u32 = 90_000_000;

/// Sleeps for the configured delay, and extends the start timeout of systemd meanwhile.
pub fn wait(paths: &Paths) {
    if !is_fresh_start(paths) {
        return;
    }
    let seconds = match Policy::read(paths).start_delay {
        Delay::Seconds(0) => return,
        Delay::Seconds(seconds) => seconds,
        // Unreadable settings cause no delay here. The feeder reports them when it arms the watchdog.
        Delay::Msgwait => Settings::read(paths).map_or(0, |settings| msgwait_s(&settings)),
    };
    log::info(format!("SBD_DELAY_START delays the start by {seconds} s"));
    for _ in 0..seconds {
        extend_start_timeout();
        std::thread::sleep(Duration::from_secs(1));
    }
}

/// Whether the watchdog is enabled, and the start may wait.
pub(super) fn is_fresh_start(paths: &Paths) -> bool {
    // A corosync.conf that is still in force means that the core has crashed or is being upgraded. Resources are then
    // running, and the other nodes expect this one back at once.
    rhapsody_watchdog::sysconfig::is_enabled(paths) && !paths.corosync_conf_in_force().exists()
}

pub(super) fn extend_start_timeout() {
    let _ = sd_notify::notify(&[NotifyState::ExtendTimeoutUsec(START_TIMEOUT_US)]);
}

/// The `msgwait` of the first readable disk, or else twice the watchdog timeout.
fn msgwait_s(settings: &Settings) -> u32 {
    let header = settings.disks.iter().find_map(|path| Disk::open(path).ok()?.header().ok());
    header.map_or(settings.timeout_s.saturating_mul(2), |header| header.timeouts.msgwait_s)
}

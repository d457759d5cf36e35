//! The feeder's loop: it feeds the armed watchdog, and takes the machine down when that should fire.

use super::readers::Readers;
use super::shared::{self, Grant, State};
use super::standby::{self, DeviceLock};
use super::{FeederContext, TICK};
use crate::{clock, sys};
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::feeder::{Action, Feeder, Lease, Memory, Reset};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::kernel::Kernel;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{Announcement, timing};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A shorter pause in feeding is not logged, because every join has one.
const PAUSE_LOG_THRESHOLD_MS: u64 = 500;
/// A timeout action other than a reset, such as a power-off, begins this long before the watchdog would fire.
/// Otherwise the watchdog's reset would come first.
const LEAD_MS: u64 = 500;
/// The time allowed for a last line to reach the log, and again for a flush.
const WRITE_GRACE: Duration = Duration::from_millis(50);
/// The timeout that the watchdog of a fenced node gets.
const SHORTEST_TIMEOUT_S: u32 = 1;

/// An armed watchdog, which this process has armed or taken over.
pub(super) struct Watchdog {
    pub settings: Settings,
    /// The timeout, the number of disks and the slot, as the other nodes know them.
    pub armed: Announcement,
    /// The open device. It is `None` if both an earlier feeder and its standby have died. Opening the device feeds it,
    /// so this feeder then opens it only when feeding is allowed.
    pub device: Option<Device>,
    pub readers: Readers,
    /// The state that this feeder begins with.
    pub memory: Memory,
    /// An earlier feeder has read a poison pill.
    pub fenced: bool,
}

impl Watchdog {
    /// Feeds the watchdog for as long as that is allowed. Returns when it is disarmed.
    pub fn serve(self, context: &FeederContext, device_lock: &DeviceLock) -> io::Result<()> {
        lock_memory(context);
        FeedLoop::new(self, context).run(device_lock)
    }

    /// Disarms the device, gives it the shortest timeout ([`Action::Hasten`]), or feeds it. Opens it first if
    /// necessary. A device that cannot be disarmed (`nowayout`) is fed instead.
    fn apply_to_device(&mut self, action: Action, path: &Path) -> io::Result<()> {
        let device = match self.device.take() {
            Some(device) => device,
            None => {
                let device = Device::open(path)?;
                device.set_timeout(self.armed.timeout_s)?;
                device
            }
        };
        match action {
            Action::Disarm if device.can_be_disarmed() => device.disarm(),
            Action::Hasten(_) => self.device.insert(device).set_timeout(SHORTEST_TIMEOUT_S).map(drop),
            _ => self.device.insert(device).feed(),
        }
    }
}

/// The state of the feeder between two ticks. Times are milliseconds on the monotonic clock.
struct FeedLoop<'a> {
    context: &'a FeederContext,
    device_path: PathBuf,
    /// `None` if this process must not take the machine down itself.
    kernel: Option<Kernel>,
    feeder: Feeder,
    /// The latest grant that could be read.
    grant: Option<Grant>,
    /// The state to publish for the node process and a successor.
    state: State,
    /// The state that was last written to the shared file.
    published_state: State,
    pauses: PauseLog,
    /// No disk is reported as lost before this time, by which every reader has had time for its first read.
    all_read_by: u64,
    has_standby: bool,
    watchdog: Watchdog,
}

impl<'a> FeedLoop<'a> {
    fn new(watchdog: Watchdog, context: &'a FeederContext) -> FeedLoop<'a> {
        let device_path = context.paths.at(&watchdog.settings.watchdog);
        FeedLoop {
            context,
            kernel: Kernel::behind(&context.paths, &device_path),
            device_path,
            feeder: Feeder::resume(&watchdog.armed, watchdog.memory.clone()),
            grant: None,
            state: State {
                armed: Some((watchdog.settings.clone(), watchdog.armed.clone())),
                fenced: watchdog.fenced,
                version: shared::VERSION,
                ..State::default()
            },
            published_state: State::default(),
            pauses: PauseLog { fed_at: clock::mono_ms(), logged: None },
            all_read_by: clock::mono_ms() + timing::disk_lease_ms(watchdog.armed.timeout_s),
            has_standby: false,
            watchdog,
        }
    }

    fn run(mut self, device_lock: &DeviceLock) -> io::Result<()> {
        let lead_ms = if self.context.policy.timeout_action == Command::Reset { 0 } else { LEAD_MS };
        loop {
            self.handle_readings();
            let node_process_exists = self.refresh_grant();
            let lease = self.lease();
            let now = clock::mono_ms();
            let action = self.feeder.decide(now, &lease, node_process_exists);
            let problem = self.carry_out(action);
            // A device that is still open could not be disarmed, and must be fed further.
            if action == Action::Disarm && problem.is_none() && self.watchdog.device.is_none() {
                return self.report_disarmed();
            }
            self.pauses.log(self.context, now, problem);
            let reset = self.feeder.reset_due(now + lead_ms);
            self.state.fenced |= matches!(reset, Some(Reset::Pill(_)));
            self.publish_state(now);
            if let Some((kernel, reset)) = self.kernel.as_ref().zip(reset) {
                self.go_down(kernel, reset);
            }
            self.ensure_standby(device_lock);
            std::thread::sleep(TICK);
        }
    }

    /// Passes the queued reads of the disks to the feeder. A failed read is skipped: a disk without a recent successful
    /// read counts as lost.
    fn handle_readings(&mut self) {
        for reading in self.watchdog.readers.readings.try_iter() {
            if reading.cleared {
                self.feeder.handle_cleared(reading.disk, clock::mono_ms());
            }
            if let Ok(content) = reading.result {
                self.feeder.handle_read(reading.disk, reading.started, content.message);
            }
        }
    }

    /// Reads the latest grant, or keeps the previous one if the file is just being written.
    ///
    /// Returns whether the node process that wrote the grant still exists. That is false if there has never been a
    /// grant, or if its writer was found dead *before* the read. The order matters: a process may write a last grant
    /// and exit, and its exit must not be judged by the grant before that. A writer that is seen for the first time
    /// counts as existing, and is checked at the next tick.
    fn refresh_grant(&mut self) -> bool {
        let dead_process = self.state.serves.filter(|process| !process.is_alive());
        self.grant = self.context.grants.read().or(self.grant);
        self.state.serves = self.grant.map(|grant| grant.by);
        self.state.serves != dead_process
    }

    /// The granted lease, restricted by a pill that has been read and by `SBD_PACEMAKER=no`.
    fn lease(&self) -> Lease {
        let mut lease = self.grant.map_or(Lease::default(), |grant| grant.lease);
        lease.reset |= self.state.fenced;
        if !self.watchdog.settings.trusts_quorum && !self.watchdog.armed.is_diskless() {
            lease.quorate_until = 0;
        }
        lease
    }

    /// Applies the feeder's decision to the device. Returns the reason if the watchdog is starved, or if the device has
    /// failed.
    fn carry_out(&mut self, action: Action) -> Option<String> {
        match action {
            Action::Starve(cause) => Some(cause.to_string()),
            // The pill was already known before this tick, so an earlier feeder has acted on it. Setting the timeout
            // again would also feed the device, and so postpone the reset.
            Action::Hasten(_) if self.state.fenced => None,
            // A shorter timeout would cut off a power-off or a crash dump.
            Action::Hasten(pill) if self.kernel.is_some() && pill != Command::Reset => None,
            _ => {
                let error = self.watchdog.apply_to_device(action, &self.device_path).err()?;
                Some(format!("{}: {error}", self.device_path.display()))
            }
        }
    }

    fn report_disarmed(&self) -> io::Result<()> {
        self.context.states.write(&State::default())?;
        // The device is closed when this process ends, which must not wait for the log's disk.
        self.context.log.warn_and_wait("the watchdog is disarmed".to_owned(), WRITE_GRACE);
        Ok(())
    }

    /// Writes the state if it has changed. A failed write is repeated at the next tick.
    fn publish_state(&mut self, now: u64) {
        self.state.memory.clone_from(self.feeder.memory());
        let disks = self.watchdog.settings.disks.iter().enumerate();
        let lost = disks.filter(|(disk, _)| now >= self.all_read_by && self.feeder.is_disk_lost(*disk, now));
        self.state.lost_disks = lost.map(|(_, path)| path.clone()).collect();
        if self.state != self.published_state && self.context.states.write(&self.state).is_ok() {
            self.published_state = self.state.clone();
        }
    }

    /// Starts the standby as soon as the device is open. A failure is retried at the next tick.
    fn ensure_standby(&mut self, device_lock: &DeviceLock) {
        if !self.has_standby
            && let Some(device) = &self.watchdog.device
        {
            let log = self.context.log.clone();
            self.has_standby = standby::start(device, device_lock, self.context.node_id, log).is_ok();
        }
    }

    /// Resets, powers off or crashes the machine through the kernel, without waiting for the watchdog.
    fn go_down(&self, kernel: &Kernel, reset: Reset) {
        let context = self.context;
        let (action, reason) = match reset {
            Reset::Pill(pill) => (pill, "this node is fenced"),
            Reset::Timeout => (context.policy.timeout_action, "the watchdog's timeout is over"),
        };
        let text = format!("{reason}: {} through the kernel", action.name());
        if context.policy.flushes {
            context.log.warn_and_wait(text, WRITE_GRACE);
            kernel.flush();
            // The kernel does not tell when it has finished.
            std::thread::sleep(WRITE_GRACE);
        } else {
            context.log.warn(text);
        }
        kernel.go_down(action, self.watchdog.device.as_ref(), context.policy.dump_timeout_s);
    }
}

/// Keeps this process in RAM, so that paging cannot delay a feeding.
fn lock_memory(context: &FeederContext) {
    if !sys::lock_memory() && !sys::lock_within_limit() {
        let text = "RLIMIT_MEMLOCK leaves some memory unlocked, so heavy paging can reset this machine";
        context.log.warn(text.to_owned());
    }
    // This runs on another thread, because it reads the program from the disk.
    let _ = super::spawn("lock", sys::lock_code);
}

/// Logs why the watchdog is not fed, and when it is fed again.
struct PauseLog {
    /// When the last tick without a problem took place.
    fed_at: u64,
    /// The problem that the log shows as current.
    logged: Option<String>,
}

impl PauseLog {
    fn log(&mut self, context: &FeederContext, now: u64, problem: Option<String>) {
        if problem.is_none() {
            self.fed_at = now;
        }
        if problem != self.logged && (problem.is_none() || now >= self.fed_at + PAUSE_LOG_THRESHOLD_MS) {
            let text = problem.as_ref().map_or("fed again".to_owned(), |reason| format!("not fed: {reason}"));
            context.log.warn(format!("the watchdog is {text}"));
            self.logged = problem;
        }
    }
}

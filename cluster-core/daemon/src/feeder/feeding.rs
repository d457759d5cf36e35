//! The feeder's loop: it feeds the armed watchdog, and takes the machine down when that should fire.

use super::FeederContext;
use super::readers::Readers;
use super::shared::{self, State};
use super::standby::{self, DeviceLock};
use crate::{clock, sys};
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::feeder::{Action, Feeder, Lease, Memory, Reset};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::kernel::Kernel;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{Announcement, timing};
use std::io;
use std::path::Path;
use std::time::Duration;

/// A shorter pause in feeding is not logged, because every join has one.
const PAUSE_LOG_THRESHOLD_MS: u64 = 500;
/// A timeout action other than a reset must be this far ahead of the watchdog.
const LEAD_MS: u64 = 500;
/// The time allowed for a last line to reach the log, and again for a flush.
const WRITE_GRACE: Duration = Duration::from_millis(50);

pub(super) struct Watchdog {
    pub settings: Settings,
    pub armed: Announcement,
    /// `None` after both a feeder and its standby have died, until the watchdog may be fed again.
    pub device: Option<Device>,
    pub readers: Readers,
    /// The state that a successor of this feeder continues from.
    pub memory: Memory,
    /// A poison pill has been read.
    pub fenced: bool,
}

impl Watchdog {
    /// Returns when the watchdog is disarmed.
    pub fn serve(mut self, context: &FeederContext, device_lock: &DeviceLock) -> io::Result<()> {
        lock_memory(context);
        let path = context.paths.at(&self.settings.watchdog);
        let kernel = Kernel::behind(&context.paths, &path);
        let lead_ms = if context.policy.timeout_action == Command::Reset { 0 } else { LEAD_MS };
        let mut feeder = Feeder::resume(&self.armed, self.memory.clone());
        let armed = Some((self.settings.clone(), self.armed.clone()));
        let mut state = State { armed, fenced: self.fenced, version: shared::VERSION, ..State::default() };
        let (mut grant, mut written, mut has_standby) = (None, State::default(), false);
        let mut pauses = PauseLog { fed_at: clock::mono_ms(), logged: None };
        // No disk is reported as lost before every reader has had time for its first read.
        let all_read_by = clock::mono_ms() + timing::disk_lease_ms(self.armed.timeout_s);
        loop {
            self.handle_readings(&mut feeder);
            // The process is checked before the grant is read, so that the last grant of an ended process is not
            // missed.
            let dead_process = state.serves.filter(|process| !process.is_alive());
            grant = context.grants.read().or(grant);
            state.serves = grant.map(|grant| grant.by);
            let mut lease = grant.map_or(Lease::default(), |grant| grant.lease);
            lease.reset |= state.fenced;
            if !self.settings.trusts_quorum && !self.armed.is_diskless() {
                lease.quorate_until = 0;
            }
            let now = clock::mono_ms();
            let action = feeder.decide(now, &lease, state.serves != dead_process);
            let problem = match action {
                Action::Starve(cause) => Some(cause.to_string()),
                // A shorter timeout would cut off a power-off or a crash dump.
                Action::Hasten(pill) if state.fenced || (kernel.is_some() && pill != Command::Reset) => None,
                _ => self
                    .apply_to_device(action, &path)
                    .err()
                    .map(|error| format!("{}: {error}", path.display())),
            };
            if action == Action::Disarm && problem.is_none() && self.device.is_none() {
                context.states.write(&State::default())?;
                // The device is closed when this process ends, which must not wait for the log's disk.
                context.log.warn("the watchdog is disarmed".to_owned());
                std::thread::sleep(WRITE_GRACE);
                return Ok(());
            }
            pauses.log(context, now, problem);
            let reset = feeder.reset_due(now + lead_ms);
            state.fenced |= matches!(reset, Some(Reset::Pill(_)));
            state.memory.clone_from(feeder.memory());
            let disks = self.settings.disks.iter().enumerate();
            let lost = disks.filter(|(disk, _)| now >= all_read_by && feeder.is_disk_lost(*disk, now));
            state.lost_disks = lost.map(|(_, path)| path.clone()).collect();
            if state != written && context.states.write(&state).is_ok() {
                written = state.clone();
            }
            if let Some((kernel, reset)) = kernel.as_ref().zip(reset) {
                self.go_down(context, kernel, reset);
            }
            if let Some(device) = self.device.as_ref().filter(|_| !has_standby) {
                has_standby =
                    standby::start(device, device_lock, context.node_id, context.log.clone()).is_ok();
            }
            std::thread::sleep(Duration::from_millis(timing::TICK_MS));
        }
    }

    fn handle_readings(&self, feeder: &mut Feeder) {
        for reading in self.readers.readings.try_iter() {
            if reading.cleared {
                feeder.handle_cleared(reading.disk, clock::mono_ms());
            }
            if let Ok((_, command)) = reading.result {
                feeder.handle_read(reading.disk, reading.started, command);
            }
        }
    }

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
            Action::Hasten(_) => self.device.insert(device).set_timeout(1).map(drop),
            _ => self.device.insert(device).feed(),
        }
    }

    /// Resets, powers off or crashes the machine through the kernel, without waiting for the watchdog.
    fn go_down(&self, context: &FeederContext, kernel: &Kernel, reset: Reset) {
        let (action, reason) = match reset {
            Reset::Pill(pill) => (pill, "this node is fenced"),
            Reset::Timeout => (context.policy.timeout_action, "the watchdog's timeout is over"),
        };
        context.log.warn(format!("{reason}: {} through the kernel", action.name()));
        if context.policy.flushes {
            std::thread::sleep(WRITE_GRACE);
            kernel.flush();
            std::thread::sleep(WRITE_GRACE);
        }
        kernel.go_down(action, self.device.as_ref(), context.policy.dump_timeout_s);
    }
}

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
    fed_at: u64,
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

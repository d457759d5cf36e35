//! `rhapsody-core watchdog`: the process that holds the watchdog. It does the I/O around
//! [`rhapsody_watchdog::feeder`].
//!
//! The node process starts it, and it outlives crashes and upgrades of the core. It ignores the signals that end the
//! core, and ends when the node has shut down.

mod arming;
mod readers;
pub mod shared;

use crate::executor::lock::Lock;
use crate::{clock, log, sys};
use anyhow::Context;
use readers::Readers;
use rhapsody_host::Paths;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::feeder::{Action, Feeder, Lease};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{Announcement, timing};
use shared::{Grant, Record, State};
use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

const PRIORITY: i32 = 50;
/// A shorter pause in feeding is not logged, because every join has one.
const QUIET_MS: u64 = 500;
const STACK_BYTES: usize = 128 << 10;

/// Logs from another thread, because the log's disk may hang.
#[derive(Clone)]
struct Log(SyncSender<String>);

impl Log {
    fn warn(&self, text: String) {
        let _ = self.0.try_send(text);
    }
}

fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    std::thread::Builder::new().name(name.to_owned()).stack_size(STACK_BYTES).spawn(work).map(drop)
}

struct Shell {
    settings: Settings,
    armed: Announcement,
    path: PathBuf,
    /// `None` while it is armed and closed.
    device: Option<Device>,
    readers: Readers,
    log: Log,
}

pub fn run(paths: &Paths, node: &str, node_id: u32) -> anyhow::Result<()> {
    sys::lean_malloc();
    let _blocked = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let (grants, states) = shared::open(paths)?;
    let lock = Lock::take(&paths.watchdog("pid"), Duration::ZERO)?;
    log::open(&paths.log(), "watchdog");
    let before = states.read().unwrap_or_default();
    // Claims the space, before there is anything that must be recorded.
    states.write(&before)?;
    match Shell::start(paths, node, node_id, before.armed.clone()) {
        Ok(mut shell) => {
            if !sys::lock_memory() && !sys::lock_within_limit() {
                shell.log.warn(
                    "RLIMIT_MEMLOCK leaves some memory unlocked, so heavy paging can reset this machine"
                        .to_owned(),
                );
            }
            shell.serve(&grants, &states, before.fenced);
            states.write(&State::default())?;
            log::info("the watchdog is disarmed");
        }
        Err(error) => {
            let serves = grants.read().map(|grant| grant.by);
            states.write(&State { error: Some(format!("{error:#}")), serves, ..before })?;
        }
    }
    lock.release();
    Ok(())
}

impl Shell {
    /// `inherited` is what a crashed feeder has left armed.
    fn start(
        paths: &Paths,
        node: &str,
        node_id: u32,
        inherited: Option<(Settings, Announcement)>,
    ) -> anyhow::Result<Shell> {
        let _ = std::fs::write("/proc/self/oom_score_adj", "-1000");
        let _ = sys::real_time(PRIORITY);
        let (to_log, lines) = sync_channel::<String>(32);
        spawn("log", move || lines.into_iter().for_each(log::warning)).context("cannot start a thread")?;
        let log = Log(to_log);
        if let Some((settings, armed)) = inherited {
            let readers = readers::start(&settings, &armed.slot, node_id, false, &log)?;
            return Ok(Shell {
                path: paths.at(&settings.watchdog),
                settings,
                armed,
                device: None,
                readers,
                log,
            });
        }
        let settings = Settings::read(paths).map_err(anyhow::Error::msg)?;
        let slot = settings.slot.as_deref().unwrap_or(node).to_owned();
        let readers = readers::start(&settings, &slot, node_id, !settings.needs_clear_slot, &log)?;
        let (device, timeout_s) = arming::arm(paths, &settings, &readers)?;
        let armed = Announcement { timeout_s, disks: settings.disks.len(), slot };
        Ok(Shell { path: paths.at(&settings.watchdog), settings, armed, device: Some(device), readers, log })
    }

    /// Returns when the watchdog is disarmed.
    fn serve(&mut self, grants: &Record<Grant>, states: &Record<State>, fenced: bool) {
        let mut feeder = Feeder::new(&self.armed);
        let mut state =
            State { armed: Some((self.settings.clone(), self.armed.clone())), fenced, ..State::default() };
        let (mut grant, mut written, mut last_problem) = (None, State::default(), None);
        let mut fed_at = clock::mono_ms();
        let all_read_by = clock::mono_ms() + timing::disk_lease_ms(self.armed.timeout_s);
        loop {
            for reading in self.readers.readings.try_iter() {
                if let Ok((_, command)) = reading.result {
                    feeder.handle_read(reading.disk, reading.started, command);
                }
            }
            // In this order, a process that has ended is seen with its last grant.
            let ended = state.serves.filter(|process| !process.is_alive());
            grant = grants.read().or(grant);
            state.serves = grant.map(|grant| grant.by);
            let mut lease = grant.map_or(Lease::default(), |grant| grant.lease);
            lease.reset |= state.fenced;
            if !self.settings.trusts_quorum && !self.armed.is_diskless() {
                lease.quorate_until = 0;
            }
            let now = clock::mono_ms();
            let action = feeder.decide(now, &lease, state.serves != ended);
            let problem = match (action, self.carry_out(action)) {
                (Action::Disarm, Ok(())) if self.device.is_none() => return,
                (Action::Starve(cause), _) => Some(cause.to_string()),
                (_, done) => done.err().map(|error| format!("{}: {error}", self.settings.watchdog)),
            };
            if problem.is_none() {
                fed_at = now;
            }
            if problem != last_problem && (problem.is_none() || now >= fed_at + QUIET_MS) {
                let text = problem.as_ref().map_or("fed again".to_owned(), |why| format!("not fed: {why}"));
                self.log.warn(format!("the watchdog is {text}"));
                last_problem = problem;
            }
            state.fenced |= matches!(action, Action::Hasten(_));
            let disks = self.settings.disks.iter().enumerate();
            let lost = disks.filter(|(disk, _)| now >= all_read_by && feeder.is_disk_lost(*disk, now));
            state.lost_disks = lost.map(|(_, path)| path.clone()).collect();
            if state != written && states.write(&state).is_ok() {
                written = state.clone();
            }
            std::thread::sleep(Duration::from_millis(timing::TICK_MS));
        }
    }

    fn carry_out(&mut self, action: Action) -> io::Result<()> {
        if let Action::Starve(_) = action {
            return Ok(());
        }
        let device = match self.device.take() {
            Some(device) => device,
            None => {
                let device = Device::open(&self.path)?;
                device.set_timeout(self.armed.timeout_s)?;
                device
            }
        };
        match action {
            Action::Disarm if device.can_be_disarmed() => device.disarm(),
            Action::FeedAndClose => device.feed(),
            Action::Hasten(pill) => hasten(&device, pill),
            _ => self.device.insert(device).feed(),
        }
    }
}

/// A watchdog can only reset. For the other pills the kernel is asked, and the watchdog fires if that fails.
fn hasten(device: &Device, pill: Command) -> io::Result<()> {
    match pill {
        Command::Off if device.is_of_the_kernel() => std::fs::write("/proc/sysrq-trigger", "o"),
        Command::Crashdump if device.is_of_the_kernel() => std::fs::write("/proc/sysrq-trigger", "c"),
        _ => device.set_timeout(1).map(drop),
    }
}

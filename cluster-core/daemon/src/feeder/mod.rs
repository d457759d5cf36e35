//! `rhapsody-core watchdog`: the process that holds the watchdog. It does the I/O around
//! [`rhapsody_watchdog::feeder`].
//!
//! The node process starts it, and it outlives crashes and upgrades of the core. It ignores the signals that end the
//! core, and ends when the node has shut down. This file has its start, and [`feeding`] its loop.

mod arming;
pub mod disk_wait;
mod feeding;
mod readers;
pub mod shared;
mod standby;
pub mod start_delay;

use crate::executor::lock::Lock;
use crate::{log, sys};
use anyhow::Context;
use arming::Refused;
use feeding::Watchdog;
use rhapsody_host::Paths;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::feeder::Memory;
use rhapsody_watchdog::policy::Policy;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{Announcement, timing};
use shared::{Grant, Record, State};
use standby::DeviceLock;
use std::io;
use std::sync::mpsc::{Sender, SyncSender, channel, sync_channel};
use std::time::Duration;

/// A feeder that is not scheduled resets the machine, so it runs far above the thread of the links.
const REAL_TIME_PRIORITY: i32 = 50;
/// Exempts the process from the OOM killer.
const OOM_SCORE_ADJ: &str = "-1000";
/// The limit of lines that wait for the log's disk. Further ones are dropped.
const LOG_LINES_MAX: usize = 32;
const STACK_BYTES: usize = 128 << 10;
/// The time for the last threads of a dead feeder to release its lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval of the feeder's decisions.
const TICK: Duration = Duration::from_millis(timing::TICK_MS);

/// Logs from another thread, because the log's disk may hang.
#[derive(Clone)]
struct Log(SyncSender<(String, Option<Sender<()>>)>);

impl Log {
    fn warn(&self, text: String) {
        let _ = self.0.try_send((text, None));
    }

    /// Logs a last line, and waits until it is written or the timeout has passed.
    fn warn_and_wait(&self, text: String, timeout: Duration) {
        let (barrier, written) = channel();
        let _ = self.0.try_send((text, Some(barrier)));
        let _ = written.recv_timeout(timeout);
    }
}

fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    std::thread::Builder::new().name(name.to_owned()).stack_size(STACK_BYTES).spawn(work).map(drop)
}

/// Raises the priority of this thread. Returns false if it does not get real-time priority.
fn raise_priority() -> bool {
    sys::set_real_time_priority(REAL_TIME_PRIORITY)
        .inspect_err(|_| sys::set_highest_ordinary_priority())
        .is_ok()
}

/// The settings and files that both the feeder and its standby use.
struct FeederContext {
    paths: Paths,
    node_id: u32,
    policy: Policy,
    grants: Record<Grant>,
    states: Record<State>,
    log: Log,
}

/// Arms or takes over the watchdog, and feeds it until it is disarmed.
pub fn run(paths: &Paths, node: &str, node_id: u32) -> anyhow::Result<()> {
    let context = FeederContext::set_up_process(paths, node_id)?;
    let device_lock = DeviceLock::lock(paths)?;
    let lock = Lock::take(&paths.watchdog("pid"), Duration::ZERO)?;
    let watchdog = match context.inherit(None)? {
        Some(inherited) => Some(inherited),
        None => context.arm_or_report(node)?,
    };
    if let Some(watchdog) = watchdog {
        watchdog.serve(&context, &device_lock)?;
    }
    lock.release();
    Ok(())
}

/// `rhapsody-core watchdog-standby`: waits for the process `feeder` to end, and takes over if the watchdog is still
/// armed. See [`standby`].
pub fn stand_by(paths: &Paths, node_id: &str, feeder: &str) -> anyhow::Result<()> {
    let feeder = feeder.parse().ok().context("only the feeder starts its standby")?;
    let context = FeederContext::set_up_process(paths, node_id.parse()?)?;
    sys::lock_memory();
    let (device, device_lock) = standby::await_end(feeder)?;
    if let Some(watchdog) = context.inherit(Some(device))? {
        let lock = Lock::take(&paths.watchdog("pid"), LOCK_TIMEOUT)?;
        context.log.warn("the watchdog's feeder has ended; its standby takes over".to_owned());
        watchdog.serve(&context, &device_lock)?;
        lock.release();
    }
    Ok(())
}

impl FeederContext {
    /// Prepares this process to run undisturbed by signals and load, and opens the shared files and the log.
    fn set_up_process(paths: &Paths, node_id: u32) -> anyhow::Result<FeederContext> {
        sys::limit_malloc();
        sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
        let _ = std::fs::write("/proc/self/oom_score_adj", OOM_SCORE_ADJ);
        let (grants, states) = shared::open(paths)?;
        let (to_log, lines) = sync_channel::<(String, _)>(LOG_LINES_MAX);
        log::open(&paths.log(), "watchdog");
        spawn("log", move || lines.into_iter().for_each(|(text, _barrier)| log::warning(text)))
            .context("cannot start a thread")?;
        if !raise_priority() {
            log::warning("real-time priority is refused, so heavy load can reset this machine");
        }
        Ok(FeederContext {
            paths: paths.clone(),
            node_id,
            policy: Policy::read(paths),
            grants,
            states,
            log: Log(to_log),
        })
    }

    /// Takes over the watchdog if an earlier feeder has left it armed. Only a standby has the `device` open already.
    fn inherit(&self, device: Option<Device>) -> io::Result<Option<Watchdog>> {
        let Some(State { armed: Some((settings, armed)), memory, fenced, .. }) = self.states.read() else {
            return Ok(None);
        };
        let readers = readers::start(&settings, &armed.slot, self.node_id, Some(&memory), &self.log)?;
        Ok(Some(Watchdog { settings, armed, device, readers, memory, fenced }))
    }

    /// Arms the watchdog, or reports the error to the node process. While a refused device has to be fed, this process
    /// stays and tries again for each new node process.
    fn arm_or_report(&self, node: &str) -> io::Result<Option<Watchdog>> {
        // Allocates the file's space before there is any state that must be recorded.
        self.states.write(&State::default())?;
        let mut refused = None;
        loop {
            let error = match self.arm(node, &mut refused) {
                Ok(watchdog) => return Ok(Some(watchdog)),
                Err(error) => Some(format!("{error:#}")),
            };
            let node_process = self.grants.read().map(|grant| grant.by);
            let reported = self.states.write(&State { error, serves: node_process, ..State::default() });
            if refused.is_none() {
                return reported.map(|()| None);
            }
            // Waits for the grant of another node process.
            while self.grants.read().is_none_or(|grant| Some(grant.by) == node_process) {
                std::thread::sleep(TICK);
            }
        }
    }

    /// Reads the settings of sbd, and arms the watchdog. For `refused`, see [`arming::arm`].
    fn arm(&self, node: &str, refused: &mut Option<Refused>) -> anyhow::Result<Watchdog> {
        let settings = Settings::read(&self.paths).map_err(anyhow::Error::msg)?;
        let slot = settings.slot.as_deref().unwrap_or(node).to_owned();
        let readers = readers::start(&settings, &slot, self.node_id, None, &self.log)?;
        let arming::Armed { device, timeout_s, late_disks } =
            arming::arm(&self.paths, &settings, &readers, refused)?;
        let armed = Announcement { timeout_s, disks: settings.disks.len(), slot };
        let memory = Memory { late_disks, ..Memory::default() };
        Ok(Watchdog { settings, armed, device: Some(device), readers, memory, fenced: false })
    }
}

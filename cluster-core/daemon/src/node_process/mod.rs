//! The node process: the loop around the [`Driver`] of `rhapsody-node`.
//!
//! One thread runs the loop and owns the driver. Links, clients, the executor, the disk and the scheduler have threads
//! of their own, which send it events. The loop never waits for any of them.

mod agents;
mod authkey;
mod clients;
mod conf_file;
mod corosync_conf;
mod discovery;
mod drop_ins;
mod events;
mod executor_link;
mod exit;
mod feeder_link;
mod last_alerts;
mod leftovers;
mod link_watch;
mod lossy_links;
mod names;
mod notices;
mod outputs;
mod permits;
mod requests;
pub mod sbd;
mod setup;
mod snapshots;
mod socket;
mod start;
mod thresholds;
mod workers;

use crate::alerts::Alerts;
use crate::links::search::Discovery;
use crate::links::{Addresses, Links};
use crate::service_events::ServiceEvents;
use crate::store::journal::RecentEvents;
use crate::{clock, log, sys};
use agents::Agents;
use clients::Clients;
use events::LoopEvent;
use executor_link::ExecutorLink;
use link_watch::LinkWatch;
use names::NameResolver;
use requests::Requests;
use rhapsody_host::Paths;
use rhapsody_node::driver::Driver;
use rhapsody_node::{Input, Now};
use setup::Setup;
use snapshots::Snapshots;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;
use workers::Workers;

/// The node process ends without having left the cluster.
const EXIT_FAILURE: i32 = 1;
/// The node process cannot start with this configuration; starting it again would not help.
pub const EXIT_CANNOT_START: i32 = 78;
/// The node has left the cluster. This tells the executor even if `Leave` has not reached it.
pub const EXIT_LEFT: i32 = 80;
/// The same for a node that has detached.
pub const EXIT_DETACHED: i32 = 81;
/// The exit code that Rust uses for a panic.
const EXIT_PANIC: i32 = 101;
/// The limit of queued events that are handled before the timers are checked again.
const ROUND_MAX: usize = 256;
/// The interval at which the machine's load is read.
const LOAD_INTERVAL_MS: u64 = 10_000;

pub struct Options {
    pub paths: Paths,
    /// From `--node-name`. Without it, the node finds itself in the nodelist.
    pub node_name: Option<String>,
    /// The arguments for a successor of the executor.
    pub args: Vec<String>,
}

/// The I/O around the driver: it turns events into the driver's inputs, and carries out its effects.
///
/// A method that handles an event or carries out effects returns `Some(exit_code)` if the process is to end.
struct Shell {
    paths: Paths,
    setup: Setup,
    /// The addresses of the nodes, as far as their names are resolved.
    addresses: Addresses,
    name_resolver: NameResolver,
    driver: Driver,
    links: Links,
    witness: crate::witness::link::Link,
    link_watch: LinkWatch,
    key_reader: authkey::KeyReader,
    conf_watch: conf_file::ConfWatch,
    notices: notices::Notices,
    /// The discovery of nodes, if corosync.conf does not list them.
    discovery: Option<Discovery>,
    executor: ExecutorLink,
    /// `None` if this node uses no watchdog.
    feeder: Option<feeder_link::FeederLink>,
    agents: Agents,
    service_events: ServiceEvents,
    alerts: Alerts,
    workers: Workers,
    clients: Clients,
    permits: permits::Holders,
    requests: Requests,
    snapshots: Snapshots,
    recent_events: Arc<RecentEvents>,
    inbox: Receiver<LoopEvent>,
}

/// Runs until the node shuts down or detaches. Returns the exit code.
pub fn run(options: Options) -> anyhow::Result<i32> {
    sys::limit_malloc();
    log::open(&options.paths.log(), "node");
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    std::panic::set_hook(Box::new(|info| {
        log::error(format!("broken invariant: {info}"));
        // The scheduler's thread catches its own panics, so that a configuration cannot end the core.
        if std::thread::current().name() != Some(workers::SCHEDULER_THREAD) {
            abort(EXIT_PANIC);
        }
    }));
    let mut shell = Shell::start(options, signals)?;
    log::write_in_background();
    let result = shell.serve();
    log::flush();
    result
}

/// Ends the process at once, but keeps the last lines of its log.
fn abort(code: i32) -> ! {
    log::flush();
    sys::exit_now(code)
}

impl Shell {
    /// Runs the loop, and returns the exit code.
    fn serve(&mut self) -> anyhow::Result<i32> {
        let mut next_load_at = 0;
        loop {
            let now_ms = clock::mono_ms();
            if let Some(code) = self.run_periodic_tasks(now_ms, &mut next_load_at) {
                return Ok(code);
            }
            let received = match self.next_deadline(next_load_at).saturating_sub(now_ms) {
                // A deadline that has passed goes before the queued events.
                0 => Err(RecvTimeoutError::Timeout),
                timeout_ms => self.inbox.recv_timeout(Duration::from_millis(timeout_ms)),
            };
            self.begin_round();
            let exit_code = match received {
                Ok(event) => self
                    .handle_event(event)
                    .or_else(|| self.handle_queued_events(ROUND_MAX))
                    .or_else(|| self.on_timer_if_due()),
                // Queued events are handled too, so that a deadline that stays in the past cannot starve them.
                Err(RecvTimeoutError::Timeout) => {
                    self.on_timer().or_else(|| self.handle_queued_events(usize::MAX))
                }
                Err(RecvTimeoutError::Disconnected) => anyhow::bail!("all threads have ended"),
            };
            if let Some(code) = exit_code.or_else(|| self.end_round()) {
                return Ok(code);
            }
        }
    }

    /// The events of a round share their datagrams, and one wake-up of the executor.
    fn begin_round(&mut self) {
        self.driver.begin_round(now());
        self.executor.begin_batch();
    }

    fn end_round(&mut self) -> Option<i32> {
        self.executor.end_batch();
        self.driver.end_round();
        self.carry_out_effects()
    }

    /// Starts alerts, checks the links and reads the load, as far as each is due.
    fn run_periodic_tasks(&mut self, now_ms: u64, next_load_at: &mut u64) -> Option<i32> {
        for run in self.alerts.next(now_ms) {
            self.send_run(run);
        }
        if now_ms >= self.link_watch.deadline() {
            self.check_links(now_ms);
            self.publish_units_without_drop_in();
            self.publish_survivors();
            if let Some(code) = self.publish_notices(now_ms) {
                return Some(code);
            }
        }
        if now_ms < *next_load_at {
            return None;
        }
        *next_load_at = now_ms + LOAD_INTERVAL_MS;
        self.forget_deleted_resources();
        self.handle(Input::Load(sys::load_percent()))
    }

    fn next_deadline(&self, next_load_at: u64) -> u64 {
        let deadlines = [Some(self.link_watch.deadline()), self.driver.deadline(), self.alerts.deadline()];
        deadlines.into_iter().flatten().fold(next_load_at, u64::min)
    }

    /// Handles up to `limit` events, without waiting for any.
    fn handle_queued_events(&mut self, limit: usize) -> Option<i32> {
        for _ in 0..limit {
            if self.driver.is_round_over(now()) {
                if let Some(code) = self.end_round() {
                    return Some(code);
                }
                self.begin_round();
            }
            let Ok(event) = self.inbox.try_recv() else { break };
            if let Some(code) = self.handle_event(event) {
                return Some(code);
            }
        }
        None
    }

    fn on_timer_if_due(&mut self) -> Option<i32> {
        let is_due = self.driver.deadline().is_some_and(|at| clock::mono_ms() >= at);
        if is_due { self.on_timer() } else { None }
    }

    fn on_timer(&mut self) -> Option<i32> {
        self.driver.on_timer(now());
        self.carry_out_effects()
    }

    fn forget_deleted_resources(&mut self) {
        let node = self.driver.node();
        self.service_events.forget_deleted(|id| {
            node.has_history_of(id) || rhapsody_cib::ids::find(node.configuration(), id).is_some()
        });
    }
}

fn now() -> Now {
    Now { mono_ms: clock::mono_ms(), wall_ms: clock::wall_ms() }
}

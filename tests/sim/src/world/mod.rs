//! The simulated environment of a run: its state, the event queue, and the dispatch of events.

mod age;
mod agents;
mod clients;
pub(crate) mod corosync_conf;
pub mod defects;
mod document;
mod event;
mod executor;
mod fencing;
mod lifecycle;
mod links;
mod names;
mod pauses;
mod power;
mod process;
mod queue;
mod rack;
mod status;
mod steps;
mod storage;
mod streams;
mod watchdog;
pub mod witness;

pub(crate) use agents::{GENERIC_ERROR, notify_meta};
pub use clients::Edit;
pub(crate) use clients::UNTRACKED_REQUEST;
pub use event::Event;
pub use fencing::FenceMode;
pub(crate) use lifecycle::UPGRADE_MAX_MS;
pub use links::{Packet, Sender};
pub use rack::{Device, Rack};
pub use status::StatusMode;
pub use steps::Step;
pub(crate) use steps::processor_time;
pub(crate) use streams::Stream;
pub use watchdog::{Driver, Watchdog, Watchdogs};

use crate::aimed::{self, traps::Trap};
use crate::checks::Checks;
use crate::fingerprint::Fingerprint;
use crate::log::Log;
use crate::machine::Machine;
use crate::network::Network;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::tally::{Fault, Tally};
use crate::topics::neighbours::Neighbours;
use queue::Queue;
use rhapsody_node::Input;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The whole state of a run.
pub struct World {
    pub seed: u64,
    /// Milliseconds since the start of the run.
    pub now: u64,
    pub rng: Rng,
    streams: streams::Streams,
    /// The faults that wait for an event.
    pub(crate) traps: Vec<Trap>,
    pub plan: Plan,
    pub machines: Vec<Machine>,
    pub network: Network,
    pub(crate) names: names::NameOutage,
    pub witness: witness::Witness,
    pub tally: Tally,
    pub log: Log,
    pub checks: Checks,
    pub fence_mode: FenceMode,
    status: status::StatusQueries,
    /// For each device with a single login: the call that holds it.
    logins: BTreeMap<&'static str, fencing::Login>,
    /// The scheduler takes up to seconds for each transition.
    pub slow_schedules: bool,
    /// The time of each run of the scheduler for a large configuration; 0 for a small one.
    pub(crate) scheduler_ms: u64,
    pub(crate) neighbours: Neighbours,
    /// Narrow links and slow processors outlast the other faults.
    pub(crate) slowness_is_extended: bool,
    /// Disables the starts that take seconds at random.
    pub prompt_starts: bool,
    /// The start of a fence device has taken seconds, which lengthens the time slots of a fence race.
    pub(crate) had_slow_device_start: bool,
    /// The next probe on this machine returns "not configured".
    pub refuses_probe: Option<usize>,
    /// Faults that hit the next matching operation on a machine.
    pub agent_faults: Vec<(usize, Fault)>,
    /// The duration of the next operation of each kind, on any machine.
    pub slow_agents: Vec<(&'static str, u64)>,
    pub broken_agents: Vec<defects::Broken>,
    /// A resource whose start fails on every machine.
    pub(crate) cannot_start: Option<&'static str>,
    /// The machines that stay off once they have lost power.
    pub(crate) cannot_boot: BTreeSet<usize>,
    /// By machine and resource: how long each start takes until one has recovered the service from its crash.
    pub recoveries: BTreeMap<(usize, String), u64>,
    /// Every document that lost a merge, as text.
    pub lost_documents: Vec<String>,
    /// The time for faults is over, and the cluster has to settle.
    pub faults_have_ended: bool,
    /// The bytes sent between the nodes. Heartbeats count only if they are [serialized](Plan::encodes_heartbeats).
    pub sent_bytes: u64,
    /// The most processor time that a node has needed for one input; `None` disables the measurement.
    pub longest_step: Option<Duration>,
    pub(crate) fingerprint: Option<Fingerprint>,
    queue: Queue,
    /// The marker of each pending change, by machine and request id.
    pub(crate) pending_changes: BTreeMap<(usize, u64), String>,
    /// The responses that clients wait for, by request id.
    awaited: BTreeMap<u64, Option<rhapsody_protocol::Response>>,
    /// The id of the next request of a client.
    next_request: u64,
    /// The number of clients that are still retrying a change or waiting for a paused node.
    pub waiting_clients: usize,
}

/// The interval of [`Checks::periodic`].
const CHECK_INTERVAL_MS: u64 = 50;
/// An arbitrary value that makes the draws during a run differ from those of its plan.
const SEED_SALT: u64 = 0xABCD;

impl World {
    /// The state at time 0: all machines are off, and no event is queued.
    pub fn new(seed: u64, plan: Plan, keep_log: bool) -> World {
        let document = document::initial(&plan);
        let machines: Vec<Machine> =
            (0..plan.nodes).map(|m| Machine::new(m, document.clone(), plan.corosync())).collect();
        let checks = Checks::new(&plan);
        World {
            seed,
            now: 0,
            rng: Rng::new(seed ^ SEED_SALT),
            streams: streams::Streams::new(seed, plan.has_injection(aimed::LABEL)),
            traps: Vec::new(),
            machines,
            network: Network::default(),
            names: names::NameOutage::default(),
            witness: witness::Witness::default(),
            tally: Tally::default(),
            log: Log { keep: keep_log, ..Log::default() },
            checks,
            fence_mode: FenceMode::Works,
            status: status::StatusQueries::default(),
            logins: BTreeMap::new(),
            slow_schedules: false,
            scheduler_ms: 0,
            neighbours: Neighbours::default(),
            slowness_is_extended: false,
            prompt_starts: false,
            had_slow_device_start: false,
            refuses_probe: None,
            agent_faults: Vec::new(),
            slow_agents: Vec::new(),
            broken_agents: Vec::new(),
            cannot_start: None,
            cannot_boot: BTreeSet::new(),
            recoveries: BTreeMap::new(),
            lost_documents: Vec::new(),
            faults_have_ended: false,
            sent_bytes: 0,
            longest_step: None,
            fingerprint: Fingerprint::from_env().filter(|_| plan.bug.is_none()),
            queue: Queue::default(),
            pending_changes: BTreeMap::new(),
            awaited: BTreeMap::new(),
            next_request: UNTRACKED_REQUEST + 1,
            waiting_clients: 0,
            plan,
        }
    }

    /// Schedules an event for an absolute time, or for now if that time has passed.
    pub fn at(&mut self, time: u64, event: Event) {
        self.queue.push(time.max(self.now), event);
    }

    /// Schedules an event `ms` milliseconds from now.
    pub fn after(&mut self, ms: u64, event: Event) {
        self.at(self.now + ms, event);
    }

    /// Runs a closure after `ms` milliseconds.
    pub fn later(&mut self, ms: u64, step: impl FnOnce(&mut World) + 'static) {
        self.after(ms, Event::Then(Box::new(step)));
    }

    /// Handles the next event; false when there is none.
    pub fn step(&mut self) -> bool {
        let Some((time, event)) = self.queue.pop() else { return false };
        self.now = time;
        match event.paused_recipient(self) {
            Some(m) => self.defer(m, event),
            None => self.handle_event(event),
        }
        true
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Wake { m, process_id } => self.wake(m, process_id),
            Event::Packet { m, from, link, packet } => self.receive_packet(m, from, link, packet),
            Event::FromWitness { m, process_id, input } => self.witness_input(m, process_id, input),
            Event::OpEnd { m, boot, id } => self.operation_ends(m, boot, id),
            Event::Result { m, boot, id } => self.report_result(m, boot, id),
            Event::FenceEnd { m, process_id, id, result } => self.fence_ends(m, process_id, id, result),
            Event::Step { m, process_id, step } => {
                if self.machines[m].process_id == process_id {
                    self.submit_step(m, step);
                }
            }
            Event::Stored { m, boot, process_id, seq, document, ok } => {
                self.write_ends(m, storage::Write { boot, process_id, seq, document, succeeds: ok });
            }
            Event::Scheduled { m, process_id, request, transition } => {
                if self.machines[m].process_id == process_id {
                    // A transition may repair a wrong copy before the next periodic check.
                    (0..self.plan.nodes).for_each(|member| Checks::status_is_replicated(self, member));
                    self.drive(m, Input::Scheduled { request, transition: Ok(transition) });
                }
            }
            Event::StartProcess { m, boot } => {
                if self.machines[m].boot == boot && self.machines[m].powered {
                    self.start_process(m);
                }
            }
            Event::Boot { m } => self.boot(m),
            Event::PauseEnd { m } => self.pause_ends(m),
            Event::Fault(index) => crate::faults::begin(self, index),
            Event::FaultEnd(index) => crate::faults::end(self, index),
            Event::Client { m, tries } => self.run_client(m, tries),
            Event::Check => {
                Checks::periodic(self);
                self.after(CHECK_INTERVAL_MS, Event::Check);
            }
            Event::EndOfFaults => crate::faults::end_all(self),
            Event::FinalCleanup => self.final_cleanup(),
            Event::Injection(index) => crate::topics::begin(self, index),
            Event::Then(step) => step(self),
        }
    }

    /// The machine that is the DC of its view, if there is one.
    pub fn dc(&self) -> Option<usize> {
        self.machines.iter().position(|machine| {
            let view = machine.node().and_then(|node| node.belief().view);
            view.is_some_and(|view| view.dc == machine.id)
        })
    }

    /// The first machine whose node claims quorum.
    pub(crate) fn first_quorate(&self) -> Option<usize> {
        self.machines.iter().position(Machine::is_quorate)
    }

    /// The names of the machines on which a resource is active.
    pub(crate) fn hosts_of(&self, resource: &str) -> Vec<&str> {
        let hosts = self.machines.iter().filter(|machine| machine.active.contains(resource));
        hosts.map(|machine| machine.name.as_str()).collect()
    }

    /// Ends the faults of all links after `ms` milliseconds.
    pub(crate) fn heal_after(&mut self, ms: u64) {
        self.later(ms, |world| world.network.heal());
    }

    /// Cuts all links between this machine and the others.
    pub fn isolate(&mut self, m: usize) {
        for other in (0..self.plan.nodes).filter(|other| *other != m) {
            self.network.cut_between(m, other);
        }
    }

    /// Splits the network into these machines and all others.
    pub fn split(&mut self, side: &[usize]) {
        for from in 0..self.plan.nodes {
            for to in 0..self.plan.nodes {
                self.network.link(from, to).cut = side.contains(&from) != side.contains(&to);
            }
        }
    }

    /// Logs a line under the name of machine `m`.
    pub fn log_line(&mut self, m: usize, text: impl FnOnce() -> String) {
        self.log.line(self.now, &self.machines[m].name, text);
    }
}

//! The simulated environment of a run: its state, the event queue, and the dispatch of events.

mod agents;
mod clients;
pub mod defects;
mod document;
mod fencing;
mod links;
mod power;
mod process;
mod queue;
mod rack;
mod status;
mod watchdog;
pub mod witness;

use crate::checks::Checks;
use crate::fingerprint::Fingerprint;
use crate::log::Log;
use crate::machine::Machine;
use crate::network::Network;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::tally::{Fault, Tally};
pub use clients::Edit;
pub use fencing::FenceMode;
pub use links::{Packet, Sender};
pub use process::Step;
use queue::Queue;
pub use rack::{Device, Rack};
use rhapsody_node::{Document, FenceResult, Input, OperationId, Runner};
pub use status::StatusMode;
use std::collections::BTreeMap;
use std::time::Duration;
pub use watchdog::{Driver, Watchdog, Watchdogs};

/// An event in the queue. `m` is the index of the machine that it affects.
pub enum Event {
    Wake {
        m: usize,
        process_id: u64,
    },
    Packet {
        m: usize,
        from: Sender,
        link: usize,
        packet: Packet,
    },
    FromWitness {
        m: usize,
        process_id: u64,
        input: rhapsody_witness::client::Input,
    },
    OpEnd {
        m: usize,
        boot: u64,
        id: OperationId,
    },
    /// The executor reports an operation's result to the node process.
    Result {
        m: usize,
        boot: u64,
        id: OperationId,
    },
    FenceEnd {
        m: usize,
        process_id: u64,
        id: u64,
        result: FenceResult,
    },
    /// Any other result for a node process.
    Step {
        m: usize,
        process_id: u64,
        step: Step,
    },
    /// A write of the CIB has ended.
    Stored {
        m: usize,
        boot: u64,
        process_id: u64,
        seq: u64,
        document: Box<Document>,
        ok: bool,
    },
    Scheduled {
        m: usize,
        process_id: u64,
        request: u64,
        transition: Box<Runner>,
    },
    StartProcess {
        m: usize,
        boot: u64,
    },
    Boot {
        m: usize,
    },
    PauseEnd {
        m: usize,
    },
    Fault(usize),
    FaultEnd(usize),
    Client {
        m: usize,
        tries: u32,
    },
    Check,
    EndOfFaults,
    FinalCleanup,
    /// The plan's injection with this index.
    Injection(usize),
    /// A closure that [`World::later`] has scheduled.
    Then(Box<dyn FnOnce(&mut World)>),
}

impl Event {
    /// The machine whose pause defers this event, and whether a pause of only its node process does too.
    fn deferred_by(&self) -> Option<(usize, bool)> {
        match self {
            Event::Wake { m, .. }
            | Event::Packet { m, .. }
            | Event::FromWitness { m, .. }
            | Event::Result { m, .. }
            | Event::FenceEnd { m, .. }
            | Event::Step { m, .. }
            | Event::Stored { m, .. }
            | Event::Scheduled { m, .. } => Some((*m, true)),
            Event::OpEnd { m, .. } | Event::StartProcess { m, .. } => Some((*m, false)),
            _ => None,
        }
    }
}

/// The whole state of a run.
pub struct World {
    pub seed: u64,
    /// Milliseconds since the start of the run.
    pub now: u64,
    pub rng: Rng,
    pub plan: Plan,
    pub machines: Vec<Machine>,
    pub network: Network,
    pub witness: witness::Witness,
    pub tally: Tally,
    pub log: Log,
    pub checks: Checks,
    pub fence_mode: FenceMode,
    status: status::StatusQueries,
    /// For each device with a single login: the call that holds it, and until when.
    logins: BTreeMap<&'static str, ((usize, u64), u64)>,
    pub slow_schedules: bool,
    /// Disables the starts that take seconds at random.
    pub prompt_starts: bool,
    /// The next probe on this machine returns "not configured".
    pub refuses_probe: Option<usize>,
    /// Faults that hit the next matching operation on a machine.
    pub agent_faults: Vec<(usize, Fault)>,
    /// The duration of the next operation of each kind, on any machine.
    pub slow_agents: Vec<(&'static str, u64)>,
    pub broken_agents: Vec<defects::Broken>,
    /// Every document that lost a merge, as text.
    pub lost_documents: Vec<String>,
    pub faults_have_ended: bool,
    /// The bytes sent between the nodes. Heartbeats count only if they are [serialized](Plan::encodes_heartbeats).
    pub sent_bytes: u64,
    /// The most processor time that a node has needed for one input; `None` disables the measurement.
    pub longest_step: Option<Duration>,
    pub(crate) fingerprint: Option<Fingerprint>,
    queue: Queue,
    /// The marker of each pending change, by machine and request id.
    pub(crate) pending_changes: BTreeMap<(usize, u64), String>,
    next_request: u64,
    /// The number of clients that are still retrying a change or waiting for a paused node.
    pub waiting_clients: usize,
}

/// The wall clock at the start of a run, in milliseconds since 1970.
const WALL_START_MS: u64 = 1_790_000_000_000;
const CHECK_INTERVAL_MS: u64 = 50;
/// A paused machine drops packets while more events than this are waiting.
const DEFERRED_MAX: usize = 300;
/// An arbitrary value that makes the draws during a run differ from those of its plan.
const SEED_SALT: u64 = 0xABCD;

impl World {
    pub fn new(seed: u64, plan: Plan, keep_log: bool) -> World {
        let document = document::initial(&plan);
        let machines: Vec<Machine> =
            (0..plan.nodes).map(|i| Machine::new(i, document.clone(), plan.corosync())).collect();
        let checks = Checks::new(&plan);
        World {
            seed,
            now: 0,
            rng: Rng::new(seed ^ SEED_SALT),
            machines,
            network: Network::default(),
            witness: witness::Witness::default(),
            tally: Tally::default(),
            log: Log { keep: keep_log, ..Log::default() },
            checks,
            fence_mode: FenceMode::Works,
            status: status::StatusQueries::default(),
            logins: BTreeMap::new(),
            slow_schedules: false,
            prompt_starts: false,
            refuses_probe: None,
            agent_faults: Vec::new(),
            slow_agents: Vec::new(),
            broken_agents: Vec::new(),
            lost_documents: Vec::new(),
            faults_have_ended: false,
            sent_bytes: 0,
            longest_step: None,
            fingerprint: Fingerprint::from_env().filter(|_| plan.bug.is_none()),
            queue: Queue::default(),
            pending_changes: BTreeMap::new(),
            next_request: 1,
            waiting_clients: 0,
            plan,
        }
    }

    /// Schedules an event for an absolute time.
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
        if let Some((m, process_too)) = event.deferred_by() {
            let machine = &mut self.machines[m];
            let paused =
                self.now < machine.paused_until || (process_too && self.now < machine.process_paused_until);
            if paused {
                // A socket's buffer is finite, so further packets are lost.
                let full = matches!(event, Event::Packet { .. }) && machine.deferred.len() > DEFERRED_MAX;
                if !full {
                    machine.deferred.push(event);
                }
                return true;
            }
        }
        self.handle_event(event);
        true
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Wake { m, process_id } => self.wake(m, process_id),
            Event::Packet { m, from, link, packet } => self.packet(m, from, link, packet),
            Event::FromWitness { m, process_id, input } => self.witness_input(m, process_id, input),
            Event::OpEnd { m, boot, id } => self.operation_ends(m, boot, id),
            Event::Result { m, boot, id } => self.report(m, boot, id),
            Event::FenceEnd { m, process_id, id, result } => self.fence_ends(m, process_id, id, result),
            Event::Step { m, process_id, step } => {
                if self.machines[m].process_id == process_id {
                    self.submit_step(m, step);
                }
            }
            Event::Stored { m, boot, process_id, seq, document, ok } => {
                self.stored(m, boot, process_id, seq, *document, ok)
            }
            Event::Scheduled { m, process_id, request, transition } => {
                if self.machines[m].process_id == process_id {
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
            Event::Client { m, tries } => self.client(m, tries),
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
            let view = machine.process.as_ref().and_then(|process| process.node().belief().view);
            view.is_some_and(|view| view.dc == machine.id)
        })
    }

    /// Cuts all links between this machine and the others.
    pub fn isolate(&mut self, m: usize) {
        for other in (0..self.plan.nodes).filter(|other| *other != m) {
            self.network.link(m, other).cut = true;
            self.network.link(other, m).cut = true;
        }
    }

    /// Splits the network into these machines and all others.
    pub fn split(&mut self, side: &[usize]) {
        let all = 0..self.plan.nodes;
        for (from, to) in all.clone().flat_map(|from| all.clone().map(move |to| (from, to))) {
            self.network.link(from, to).cut = side.contains(&from) != side.contains(&to);
        }
    }

    pub fn log_line(&mut self, m: usize, text: impl FnOnce() -> String) {
        self.log.line(self.now, &self.machines[m].name, text);
    }
}

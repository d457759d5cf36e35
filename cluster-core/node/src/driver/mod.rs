//! The decisions between a [`Node`] and the machine that it runs on, shared by the daemon and the simulation.
//!
//! Call an input method, take [`Driver::next_effect`] until none is left, and call [`Driver::on_timer`] by
//! [`Driver::deadline`]. An effect may be answered at once, before the next one is taken.

mod agents;
mod fencing;
mod overdue;
mod reload;
mod restart;

pub use agents::{Call, Purpose};
pub use restart::{Resumed, StandIn};

use crate::config::CorosyncConf;
use crate::{
    Basis, Beacon, CibSnapshot, Config, Document, FenceRequest, Input, Node, NodeId, Now, Output,
    PermitEvent, PermitKind, Runner,
};
use rhapsody_protocol::{Event, Request, Response};
use rhapsody_transition::ActionResource;
use std::collections::{BTreeMap, VecDeque};

/// The prefix of the driver's keys in the executor. Their values are text. No key of the node has this prefix.
pub const OWN_KEYS: &str = "shell.";

/// The number of the driver's own requests, whose responses are dropped.
const OWN_REQUEST: u64 = u64::MAX;

/// An action that the daemon or the simulation has to perform. [`Output`] describes those that are passed on unchanged.
#[derive(Debug)]
pub enum Effect {
    /// Send these bytes to this peer.
    Datagram(NodeId, Vec<u8>),
    /// Perform this on the connection to the witness, or run the heuristics.
    Witness(rhapsody_witness::client::Output),
    /// Put this into the heartbeats from now on.
    Advertise(Beacon),
    /// Run the scheduler off the event loop. The fields are the request's number, the CIB, the basis that prepares the
    /// resulting transition, and the time in seconds since 1970.
    Schedule(u64, Box<CibSnapshot>, Box<Basis>, i64),
    /// Drop this finished transition off the event loop.
    Spent(Box<Runner>),
    /// Write the configuration to disk, and report the result under this number.
    Persist(u64, Document),
    /// A configuration that lost a merge, with a description of its origin.
    KeepLoser(String, Document),
    /// Run a resource's agent once, and pass the result to [`Driver::on_executed`].
    Execute(Box<Call>),
    /// Ask this resource's agent for its metadata, and pass them to [`Driver::on_description`].
    Describe(Box<ActionResource>),
    /// Pass the present state of the watchdog's feeder to [`Driver::on_feeder_state`].
    ReadFeeder,
    /// Run a fence agent, and report its result as [`Input::Fenced`].
    Fence(Box<FenceRequest>),
    /// End the operation or fence request of this number. Its result is still reported.
    Cancel(u64),
    /// The executor has not reported this run in time. Kill it, so that its successor takes over.
    ReplaceExecutor(u64),
    /// The executor's successor has not reported the run either. Report its result as lost.
    GiveUp(u64),
    /// The cluster no longer manages this resource, which may keep running.
    LeftAlone(Box<ActionResource>),
    /// Give this to the watchdog's feeder, before any later effect is carried out.
    Watchdog(rhapsody_watchdog::feeder::Lease),
    /// A permit of [`Driver::request_permit`] was granted, refused or revoked.
    Permit(PermitEvent),
    /// Save a value in the executor under this key; `None` deletes it.
    Remember(String, Option<Vec<u8>>),
    /// Keep this text in the executor, under a key that begins with [`OWN_KEYS`].
    RememberText(String, String),
    /// The response to the client request with this id.
    Reply(u64, Response),
    /// Append this to the journal.
    Event(Event),
    /// An event that also belongs in the daemon's own log.
    Warning(Event),
    /// Configure the links by this file, which is in force now.
    ApplyCorosyncConf(Box<CorosyncConf>),
    /// Write this file off the event loop, unless the disk has one that is at least as new. Then call
    /// [`Driver::on_corosync_conf_stored`].
    StoreCorosyncConf(Box<CorosyncConf>),
    /// End the process and the executor, because no resource runs here any more.
    Leave,
    /// End the process and leave the resources running. Start the stand-in, if there is one.
    Detach(Option<Box<StandIn>>),
    /// End the process for this reason, and start the next incarnation at once.
    Restart(String),
}

/// A [`Node`], with the retries, timeouts and saved state that surround it.
pub struct Driver {
    node: Node,
    config: Config,
    now: Now,
    /// Inputs for the node that arose while its outputs were handled.
    inputs: VecDeque<Input>,
    effects: VecDeque<Effect>,
    agents: agents::Agents,
    runs: overdue::Runs,
    fencing: fencing::FeederCheck,
    storing: reload::Storing,
    resumed: Resumed,
}

impl Driver {
    /// `config` has the incarnation of `resumed`. Then call [`start`](Self::start).
    pub fn new(config: Config, resumed: Resumed) -> Driver {
        let mut driver = Driver {
            node: Node::new(config.clone()),
            config,
            now: Now { mono_ms: 0, wall_ms: 0 },
            inputs: VecDeque::new(),
            effects: VecDeque::new(),
            agents: agents::Agents::with_devices(&resumed.devices),
            runs: Default::default(),
            fencing: Default::default(),
            storing: Default::default(),
            resumed,
        };
        driver.remember_numbers();
        driver
    }

    /// Read access, for status and checkers.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Queues an input that has no method of its own.
    pub fn on_input(&mut self, now: Now, mut input: Input) {
        self.now = now;
        if let Input::Request { request: Request::Apply { force, .. }, .. } = &mut input {
            // Administrators configure the first node before the others run, so it accepts changes until it first has
            // quorum. Such a change has no rank, and overrides no acknowledged one.
            *force |= self.node.awaits_first_quorum();
        }
        self.inputs.push_back(input);
    }

    /// Announces that the change or attribute with this id will come from a process of a running operation. If a change
    /// only sets attributes and the disks are slow, its response is [`Response::Done`]: it is in force, but not stored.
    /// The timeout of `operation`, if that is running, bounds the wait for a fence race.
    pub fn expect_from_operation(&mut self, id: u64, operation: crate::OperationId) {
        let began_at = self.agents.ordered_ms(operation);
        self.node.expect_from_operation(id, crate::clients::Caller { operation, began_at });
    }

    /// Begins a round: the inputs that are waiting already. Their messages and acknowledgements share datagrams. The
    /// caller must [end](Self::end_round) the round before it waits for anything, so a lone input is not delayed.
    pub fn begin_round(&mut self, now: Now) {
        self.node.begin_round(now.mono_ms);
    }

    /// Whether the round must end, even if further inputs are waiting.
    pub fn is_round_over(&self, now: Now) -> bool {
        self.node.is_round_over(now.mono_ms)
    }

    /// Ends the round. The datagrams that it has held back become effects.
    pub fn end_round(&mut self) {
        self.node.end_round();
    }

    /// Runs the timers of the node and of the driver.
    pub fn on_timer(&mut self, now: Now) {
        self.on_input(now, Input::Timer);
        self.retry_calls();
        self.check_runs();
        self.retry_storing();
    }

    /// Sets the peers whose lookups have failed or not yet ended, each with the host name in question.
    pub fn on_unresolved_peers(&mut self, now: Now, peers: BTreeMap<NodeId, String>) {
        self.on_input(now, Input::Timer);
        self.node.set_unresolved_peers(peers);
    }

    /// See [`Node::request_permit`].
    pub fn request_permit(&mut self, now: Now, resource: &str, kind: PermitKind, timeout_ms: u64) -> u64 {
        self.on_input(now, Input::Timer);
        self.node.request_permit(resource, kind, timeout_ms)
    }

    /// Ends a permit of [`request_permit`](Self::request_permit), or the wait for it.
    pub fn release_permit(&mut self, now: Now, id: u64) {
        self.on_input(now, Input::Timer);
        self.node.release_permit(id);
    }

    /// Returns the next effect, and runs the node on queued inputs when none is left. So the effects of one input never
    /// wait for the handling of the next.
    pub fn next_effect(&mut self) -> Option<Effect> {
        loop {
            if let Some(effect) = self.effects.pop_front() {
                return Some(effect);
            }
            if let Some(event) = self.node.next_permit_event() {
                return Some(Effect::Permit(event));
            }
            match self.node.next_output() {
                Some(output) => self.route(output),
                None => {
                    let input = self.inputs.pop_front()?;
                    self.node.handle(self.now, input);
                }
            }
        }
    }

    /// When to call [`on_timer`](Self::on_timer) at the latest, on the monotonic clock.
    pub fn deadline(&self) -> Option<u64> {
        let deadlines =
            [self.node.deadline(), self.agents.deadline(), self.runs.deadline(), self.storing.retry_at];
        deadlines.into_iter().flatten().min()
    }

    /// Passes an output of the node on as an effect, or to the part of the driver that decides about it.
    fn route(&mut self, output: Output) {
        let effect = match output {
            Output::Datagram { to, bytes } => Effect::Datagram(to, bytes),
            Output::Witness(output) => Effect::Witness(output),
            Output::Advertise(beacon) => Effect::Advertise(beacon),
            Output::Schedule { request, picture, basis, now } => {
                Effect::Schedule(request, picture, basis, now)
            }
            Output::Spent(runner) => Effect::Spent(runner),
            Output::Persist { seq, document } => Effect::Persist(seq, document),
            Output::KeepLoser { origin, document } => Effect::KeepLoser(origin, document),
            Output::LeftAlone(resource) => Effect::LeftAlone(resource),
            Output::Watchdog(lease) => Effect::Watchdog(lease),
            Output::Remember { key, value } => Effect::Remember(key, value),
            Output::Reply { id: OWN_REQUEST, .. } => return,
            Output::Reply { id, response } => Effect::Reply(id, response),
            Output::Event(event) => {
                self.effects.push_back(Effect::Event(event));
                return self.report_lost_configuration();
            }
            Output::Execute(operation) => {
                self.reserve_operation(operation.id);
                return self.execute(*operation);
            }
            Output::Cancel(id) => return self.cancel(id),
            Output::Fence(request) => return self.fence(request),
            Output::CorosyncConf(corosync) => return self.adopt_corosync_conf(corosync),
            Output::Exit(exit) => return self.exit(exit),
        };
        self.effects.push_back(effect);
    }

    /// Saves a value of the driver's own in the executor.
    fn remember(&mut self, key: &str, value: String) {
        self.effects.push_back(Effect::RememberText(format!("{OWN_KEYS}{key}"), value));
    }
}

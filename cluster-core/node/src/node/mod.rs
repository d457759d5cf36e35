//! The router. It owns the components, hands each input to the one that it concerns, and carries out their effects.
//!
//! ```text
//! Controller, Clients    each component reads only those below it, and changes only itself
//! Fencer
//! Watchdog
//! LocalOperations
//! Membership
//! Replica
//! ```
//!
//! This file has the inputs, and the order in which the components see timers, entries and views. [`wiring`] gives each
//! component its read access, [`effects`] routes its effects, and [`sending`] passes messages to the other nodes.

mod effects;
mod inspect;
mod permits;
mod sending;
#[cfg(test)]
pub(crate) mod testing;
mod wiring;

pub use inspect::Belief;

use crate::capacity::{Capacities, Capacity};
use crate::clients::Clients;
use crate::context::Env;
use crate::controller::Controller;
use crate::fencer::Fencer;
use crate::heartbeat::Beacon;
use crate::local::LocalOperations;
use crate::membership::view::ViewId;
use crate::membership::{EarlyMessages, Membership, ViewInstalled};
use crate::outbox::{self, Outbox};
use crate::replica::Replica;
use crate::replica::config::Configuration;
use crate::replica::entry::{Entry, Origin};
use crate::replica::facts::Mark;
use crate::replica::log::Log;
use crate::transition::runner::Runner;
use crate::transport::Transport;
use crate::watchdog::Watchdog;
use crate::wire::{Install, Message, Submission};
use crate::{Config, Input, NodeId, Now, Output, Start};
use rhapsody_protocol::{CoreError, EventData, Request, Response};
use std::collections::VecDeque;

/// The attribute with the program's version, from which status reports mixed versions.
const PROGRAM_ATTRIBUTE: &str = "#program";

/// The maximum rounds of work for one input, each of which may cause another. The bound keeps a call short.
const ROUNDS_MAX: usize = 1000;

/// One cluster node. See the crate's documentation for how to drive it.
pub struct Node {
    env: Env,
    lifecycle: Lifecycle,
    replica: Replica,
    membership: Membership,
    local: LocalOperations,
    watchdog: Watchdog,
    fencer: Fencer,
    controller: Option<Controller>,
    clients: Clients,
    transport: Transport,
    outbox: Outbox,
    log: Log,
    capacities: Capacities,
    outputs: VecDeque<Output>,
    /// The beacon that was advertised last.
    beacon: Beacon,
    /// The number of the last transition of this process.
    transitions: u32,
    /// The number of messages sent for the current input.
    messages_sent: usize,
    counters: Counters,
}

#[derive(PartialEq, Eq)]
enum Lifecycle {
    Created,
    Running,
    Exited,
}

/// Counters for the `Statistics` request.
#[derive(Debug, Clone, Copy, Default, serde::Serialize)]
pub struct Counters {
    pub views_installed: u64,
    pub proposals: u64,
    pub entries: u64,
    pub schedules: u64,
    pub schedules_stale: u64,
    pub operations: u64,
    pub operations_refused: u64,
    pub fencings: u64,
    pub unreadable: u64,
    pub events: u64,
}

impl Node {
    /// Creates a node that waits for its [`Input::Start`].
    pub fn new(config: Config) -> Node {
        let mut transport = Transport::default();
        transport.configure(&config);
        Node {
            lifecycle: Lifecycle::Created,
            replica: Replica::empty(),
            membership: Membership::new(&config),
            local: LocalOperations::new(&config),
            watchdog: Watchdog::default(),
            fencer: Fencer::default(),
            controller: None,
            clients: Clients::default(),
            transport,
            outbox: Outbox::default(),
            log: Log::default(),
            capacities: Capacities::default(),
            outputs: VecDeque::new(),
            beacon: Beacon::first(&config),
            transitions: 0,
            messages_sent: 0,
            counters: Counters::default(),
            env: Env::new(config),
        }
    }

    /// Handles one input. The monotonic time must never decrease.
    pub fn handle(&mut self, now: Now, input: Input) {
        if self.lifecycle == Lifecycle::Exited {
            return;
        }
        if let Some(late_ms) = self.stall_ms(now) {
            self.membership(|m, cx| m.handle_stall(cx, late_ms));
        }
        (self.env.now, self.messages_sent) = (now, 0);
        self.controller.iter_mut().for_each(Controller::begin_step);
        // The lease of a vote may be over, which must be known before anything is started.
        self.membership(Membership::tick_witness);
        match input {
            Input::Start(start) => self.start(&start),
            Input::Timer => {}
            Input::Connectivity(net) => self.membership(|m, cx| m.handle_connectivity(cx, net)),
            Input::Witness(input) => self.membership(|m, cx| m.handle_witness(cx, input)),
            Input::Load(load) => {
                self.set_capacity(self.env.me(), Capacity::new(&self.env.config, load));
                self.report_capacity();
            }
            Input::Datagram { from, bytes } => self.route_datagram(from, &bytes),
            Input::Scheduled { request, transition } => self.route_schedule(request, transition),
            Input::Persisted { seq, result } => {
                if self.replica(|r, cx| r.handle_persisted(cx, seq, result)) {
                    self.replica(Replica::after_write);
                }
            }
            Input::Executed(executed) => self.local(|l, cx| l.handle_executed(cx, executed)),
            Input::ServiceEvent { resource, reason } => {
                self.local(|l, cx| l.handle_service_event(cx, &resource, reason))
            }
            Input::Agent(agent) => self.local.handle_agent(agent),
            Input::Fenced { id, result } => self.fencer(|f, cx| f.handle_fence_result(cx, id, result)),
            Input::Request { id, request } => self.route_request(id, request),
            Input::Abandoned { id } => self.clients.abandon(id),
            Input::Reload { id, corosync } => self.clients(|c, cx| c.handle_reload(cx, id, *corosync)),
            Input::Found(corosync) => self.membership(|m, cx| m.handle_discovered_nodelist(cx, &corosync)),
        }
        if self.lifecycle == Lifecycle::Running {
            self.tick();
        }
        if self.lifecycle != Lifecycle::Exited {
            self.send_batches(now.mono_ms);
            self.transport.poll(now.mono_ms, &mut self.outputs);
        }
        self.replica.free_next_batch();
    }

    /// The next output. Drain the outputs after each [`handle`](Self::handle).
    pub fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The latest time for the next [`Input::Timer`], in monotonic milliseconds.
    pub fn deadline(&self) -> Option<u64> {
        if self.lifecycle != Lifecycle::Running {
            return None;
        }
        let deadlines = [
            self.transport.deadline(),
            self.outbox.deadline(),
            self.replica.deadline(),
            self.membership.deadline(&self.membership_reads()),
            self.membership.conf_deadline(&self.membership_reads()),
            self.membership.witness_deadline(),
            self.local.deadline(&self.local_reads()),
            self.watchdog.deadline(&self.watchdog_reads()),
            self.fencer.deadline(&self.fencer_reads()),
            self.controller.as_ref().and_then(|c| c.deadline(&self.controller_reads())),
            self.clients.deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// How long after its deadline the node is called, if that is at least `token` (invariant S5 in protocol.md).
    fn stall_ms(&self, now: Now) -> Option<u64> {
        let token_ms = self.env.token_ms();
        if now.mono_ms < self.env.now.mono_ms + token_ms {
            return None;
        }
        Some(now.mono_ms.saturating_sub(self.deadline()?)).filter(|delay_ms| *delay_ms >= token_ms)
    }

    fn start(&mut self, start: &Start) {
        self.lifecycle = Lifecycle::Running;
        let promised = self.replica(|r, cx| r.restore(cx, start));
        self.membership(|m, cx| m.restore(cx, start, promised));
        self.local(|l, cx| l.restore_self_fence(cx, &start.remembered));
        self.local(|l, cx| l.restore(cx, start));
        self.watchdog(|w, cx| w.restore(cx, start));
        self.fencer.restore(start);
        let armed = start.watchdog.as_ref().map(ToString::to_string);
        if self.own_attribute(rhapsody_watchdog::ATTRIBUTE) != armed.as_deref() {
            self.local(|l, cx| l.set_attribute(cx, rhapsody_watchdog::ATTRIBUTE, armed.as_deref()));
        }
        self.membership(|m, cx| m.compare_corosync_confs(cx, start.edited));
        self.publish_disk_health();
        self.local(|l, cx| l.set_attribute(cx, PROGRAM_ATTRIBUTE, Some(&cx.env.config.version)));
        let text = format!("{} begins", self.env.name(self.env.me()));
        let (incarnation, epoch) = (self.env.config.incarnation, self.replica.committed().stamp.epoch);
        self.output(self.env.event_of(
            self.env.me(),
            text,
            EventData::Started { incarnation: Some(incarnation), epoch: Some(epoch) },
        ));
    }

    /// Runs the timers of all components, and repeats that while they sequence new entries.
    fn tick(&mut self) {
        for _ in 0..ROUNDS_MAX {
            self.apply_log();
            self.membership(Membership::tick_corosync_confs);
            self.clients(Clients::tick_reloads);
            self.membership(Membership::tick_peers);
            self.membership(Membership::tick_witness);
            self.membership(Membership::tick);
            self.local(LocalOperations::tick);
            self.replica(Replica::tick);
            self.watchdog(Watchdog::tick);
            self.tick_fencer();
            self.tick_controller();
            self.clients(Clients::tick_detaching);
            if self.log.is_applied() || self.lifecycle == Lifecycle::Exited {
                break;
            }
        }
        // A permit that this node grants to itself is used in the next round.
        for _ in 0..ROUNDS_MAX {
            if !self.fencer(Fencer::tick_queries) {
                break;
            }
        }
        self.clients(Clients::tick);
        let beacon = self.membership.beacon(&self.membership_reads(), || self.local.runs_nothing());
        let beacon = Beacon { powered_off: self.fencer.powered_off(), ..beacon };
        if beacon != self.beacon {
            self.beacon = beacon.clone();
            self.output(Output::Advertise(beacon));
        }
    }

    fn tick_fencer(&mut self) {
        self.local(LocalOperations::tick_self_fence);
        self.fencer(Fencer::tick_calls);
        self.fencer(Fencer::tick_unfencing);
        for _ in 0..ROUNDS_MAX {
            if !self.fencer(Fencer::advance) {
                break;
            }
        }
    }

    /// Runs the DC's timers. Each is a separate call, so that it sees the effects of those before it.
    fn tick_controller(&mut self) {
        if !self.cluster().is_dc() || self.cluster().awaits_vote() {
            return;
        }
        self.controller(Controller::tick_changes);
        self.controller(Controller::next_change);
        self.controller(Controller::tick_dampening);
        if !self.cluster().may_act() {
            return;
        }
        self.controller(Controller::tick_quorate_timers);
        self.controller(Controller::tick_transition);
        self.controller(Controller::allow_detach);
        self.controller(Controller::leave_without_fencing);
        // The transition's fencing begins in the same step.
        self.tick_fencer();
        self.controller(Controller::tick_waiters);
    }

    /// Hands each sequenced entry to all components. The controller is last, so that it sees the entry's full result.
    fn apply_log(&mut self) {
        while let Some((number, entry)) = self.log.next_unapplied() {
            let Some(installed) = self.membership.view() else { continue };
            let (view, dc) = (installed.id, installed.dc);
            // Only the id of a view without quorum can have been used before.
            let dc_without_quorum = installed.members.get(&dc).copied().filter(|_| !installed.quorum.quorate);
            self.counters.entries += 1;
            if let Some(event) = self.env.peer_event(view.counter, &entry) {
                self.output(event);
            }
            self.membership(|m, cx| m.on_entry(cx, &entry));
            self.replica(|r, cx| r.on_entry(cx, (view, number), dc, &entry));
            if let Some(incarnation) = dc_without_quorum {
                self.replica.tie_marks_to(incarnation, (view, number));
            }
            self.local(|l, cx| l.on_entry(cx, &entry));
            self.fencer(|f, cx| f.on_entry(cx, &entry));
            self.clients(|c, cx| c.on_entry(cx, &entry));
            if entry == (Entry::Fenced { node: self.env.me(), incarnation: self.env.config.incarnation }) {
                self.local(|l, cx| {
                    l.declare_fenced(cx, "the cluster has declared this node fenced".to_owned())
                });
            }
            self.controller(|c, cx| c.on_entry(cx, number, &entry));
        }
    }

    /// Installs an agreed view. The configuration is first, because the view is not entered if that is unreadable.
    fn install_view(&mut self, install: Install, merged: Option<Configuration>) {
        let persistent = self.membership(|m, cx| m.persistent_state_for(cx, &install));
        let offered = self.membership.offered_configuration(&self.membership_reads()).stamp.clone();
        if !self.replica(|r, cx| r.adopt_configuration(cx, &install, merged, &offered, persistent)) {
            return self.membership.abandon_view();
        }
        let (installed, early) = self.membership(|m, cx| m.enter_view(cx, &install));
        self.counters.views_installed += 1;
        self.replica(|r, cx| r.adopt_status(cx, install.status, install.updates));
        self.env.learn_names_from_cib(&self.replica.committed().cib, self.replica.status());
        self.membership(|m, cx| m.announce_view(cx, installed.previous.as_ref(), &install.doubtful));
        self.on_view(install.view.id, &installed, early);
    }

    fn on_view(&mut self, view: ViewId, installed: &ViewInstalled, early: EarlyMessages) {
        self.watchdog(Watchdog::on_view);
        for (from, number, entry) in early.entries {
            self.route_entry(from, (view, number), entry);
        }
        // 1. The controller comes first, because it must be ready for the other components' submissions.
        let incumbent = self.controller.take();
        self.controller = self.cluster().is_dc().then(|| incumbent.unwrap_or_default());
        self.controller(|c, cx| c.on_view(cx, installed));
        for (from, stamp, ok) in early.stored {
            self.controller(|c, cx| c.handle_stored(cx, from, view, &stamp, ok));
        }
        self.controller(Controller::resequence_tickets);
        // 2. Queued operations that the view makes obsolete are cancelled.
        self.local(|l, cx| l.on_view(cx, installed.previous.as_ref()));
        for (from, submission) in early.submissions {
            self.route_submission(from, view, submission);
        }
        // 3. The DC receives this node's changes from during the view change.
        if !installed.stored.contains(&self.env.me()) {
            self.replica(Replica::report_stored);
        }
        self.replica(Replica::finish_recovery);
        self.local(LocalOperations::resend_own_status);
        self.local(|l, cx| l.catch_up_on_arrivals(cx, &installed.at_rest));
        self.report_capacity();
        // 4. Messages that may have been lost with the last view are sent again.
        self.clients(Clients::on_view);
        self.fencer(Fencer::on_view);
        self.clients(Clients::retry_reloads);
        self.membership(Membership::tick_witness);
    }

    fn route_datagram(&mut self, from: NodeId, bytes: &[u8]) {
        for bytes in self.transport.receive(self.env.now.mono_ms, from, bytes) {
            let Some(messages) = outbox::read(&bytes) else {
                match crate::format::read(&bytes) {
                    Some(message) => self.route_permit_message(from, message),
                    None => self.counters.unreadable += 1,
                }
                continue;
            };
            for message in messages {
                if self.lifecycle == Lifecycle::Running {
                    self.route_message(from, message);
                }
                // Entries take effect before the next message of the same datagram.
                self.apply_log();
            }
        }
    }

    fn route_message(&mut self, from: NodeId, message: Message) {
        match message {
            Message::Propose(proposal) => self.membership(|m, cx| m.handle_propose(cx, from, *proposal)),
            Message::Refuse { view, promised, unreachable } => {
                self.membership(|m, cx| m.handle_refuse(cx, from, view, promised, &unreachable))
            }
            Message::Flush { view, state } => self.membership(|m, cx| m.handle_flush(cx, from, view, *state)),
            Message::Install(install) => self.membership(|m, cx| m.handle_install(cx, from, *install)),
            Message::CatchUp { id, step } => self.membership(|m, cx| m.handle_catch_up(cx, from, id, *step)),
            Message::ViewPending => self.membership(|m, cx| m.handle_view_pending(cx, from)),
            Message::CorosyncConf(conf) => {
                self.membership(|m, cx| m.handle_corosync_conf_of(cx, from, &conf))
            }
            Message::Leave => self.membership(|m, cx| m.handle_leave(cx, from)),
            Message::YouWereFenced { incarnation } => {
                self.membership(|m, cx| m.handle_you_were_fenced(cx, from, incarnation))
            }
            Message::Ordered { view, number, entry } => self.route_entry(from, (view, number), entry),
            Message::Submit { view, submission } => self.route_submission(from, view, submission),
            Message::Stored { view, stamp, ok } => match self.membership.early_messages(view) {
                Some(early) => early.stored.push((from, stamp, ok)),
                None => self.controller(|c, cx| c.handle_stored(cx, from, view, &stamp, ok)),
            },
            Message::Have { view, number } => {
                if self.view_id() == Some(view) && self.log.last() >= number {
                    self.send(from, &Message::Has { view, number });
                }
            }
            Message::Has { view, number } => {
                self.controller(|c, cx| c.handle_receipt(cx, from, view, number))
            }
            Message::Confirm { view, .. } | Message::Confirmed { view, .. }
                if !self.cluster().has_promised_only_with(from, view) => {}
            Message::Confirm { view, sent } => self.watchdog(|w, cx| w.handle_confirm(cx, from, view, sent)),
            Message::Confirmed { view, sent, stored_detach, absent } => {
                self.watchdog(|w, cx| w.handle_confirmed(cx, from, view, sent, stored_detach, absent))
            }
            // A reset order may arrive before its view is installed here.
            Message::Reset { view } if self.view_id() == Some(view) || self.membership.promised() == view => {
                self.watchdog(|w, cx| w.handle_reset(cx, from))
            }
            Message::Reset { .. } => {}
            Message::Capacity(capacity) => self.set_capacity(from, capacity),
            Message::Transition { number, actions, ended: false } => {
                self.output(self.env.transition_start_event(from, number, actions))
            }
            Message::Transition { number, actions, ended: true } => {
                self.output(self.env.transition_end_event(from, number, actions))
            }
            Message::Answer { request, response } => {
                self.clients(|c, cx| c.handle_response(cx, request, &response))
            }
            Message::NotTaken { view, request } => {
                self.clients(|c, cx| c.handle_not_taken(cx, view, request))
            }
            Message::WillWait { view, incarnation } => {
                self.clients(|c, cx| c.handle_will_wait(cx, from, view, incarnation))
            }
            Message::FenceCall(call) => self.fencer(|f, cx| f.handle_fence_call(cx, from, *call)),
            Message::FenceEnd { id, end } => self.fencer(|f, cx| f.handle_fence_end(cx, from, id, end)),
        }
    }

    fn route_entry(&mut self, from: NodeId, position: Mark, entry: Entry) {
        if let Some(entry) = self.membership.admit_entry(from, position, self.log.last(), entry) {
            self.log.append(entry);
        }
    }

    fn route_submission(&mut self, from: NodeId, view: ViewId, submission: Submission) {
        if let Some(early) = self.membership.early_messages(view) {
            return early.submissions.push((from, submission));
        }
        let is_current =
            self.view_id() == Some(view) && self.membership.is_member(from) && self.cluster().is_dc();
        match submission {
            Submission::Entry(entry) if is_current => self.controller(|c, cx| c.handle_submitted(cx, entry)),
            Submission::Entry(_) => {}
            Submission::Request { request, json, made: prepared } if is_current => {
                match Request::from_json(&json) {
                    Ok(parsed) => self.controller(|c, cx| {
                        c.handle_request(cx, Origin { node: from, request }, parsed, prepared)
                    }),
                    Err(_) => self.counters.unreadable += 1,
                }
            }
            Submission::Request { request, .. } => self.send(from, &Message::NotTaken { view, request }),
        }
    }

    fn route_schedule(&mut self, request: u64, mut transition: Result<Box<Runner>, String>) {
        if let Ok(runner) = &mut transition {
            runner.number = self.transitions + 1;
        }
        match transition {
            Ok(runner) if self.local.awaits_schedule(request) => {
                self.transitions += 1;
                self.local(|l, cx| l.handle_schedule(cx, runner));
            }
            Ok(runner) if self.controller.is_none() => self.output(Output::Spent(runner)),
            _ => self.controller(|c, cx| c.handle_schedule(cx, request, transition)),
        }
    }

    /// Responds from the local state where possible, and forwards all other requests to the DC.
    fn route_request(&mut self, id: u64, request: Request) {
        let response = match request {
            Request::Snapshot => Response::Snapshot { cib: self.cib().to_xml() },
            Request::Version => {
                let (admin_epoch, epoch, num_updates, event) = self.cib_key();
                Response::Version { admin_epoch, epoch, num_updates, event }
            }
            Request::Members => self.clients_reads().members(),
            Request::FenceHistory => Response::FenceHistory { events: self.replica.status().fencings.list() },
            Request::Quorum => self.clients_reads().quorum_figures(),
            Request::GetAttribute { name, node } => {
                self.clients_reads().attribute_values(&name, node.as_deref())
            }
            Request::Statistics => Response::Statistics { values: self.statistics() },
            // The client repeats the request, in case this process has been restarted.
            Request::Stop if self.local.is_leaving() => Response::Done,
            Request::Stop => {
                self.fencer(|f, cx| f.freeze_slot_length(cx));
                self.local(LocalOperations::begin_shutdown);
                Response::Done
            }
            Request::Detach => return self.clients(|c, cx| c.begin_detaching(cx, id)),
            Request::Events { .. }
            | Request::Reload
            | Request::Note { .. }
            | Request::LogRefusedCall { .. } => Response::Error(CoreError::Unsupported),
            Request::SetAttribute { node, name, value, dampen_ms }
                if self.clients_reads().sets_locally(node.as_deref()) =>
            {
                for (name, value) in
                    self.local.own_state().changes(&name, value.as_deref(), dampen_ms.unwrap_or(0))
                {
                    self.local(|l, cx| l.set_attribute(cx, &name, value.as_deref()));
                }
                Response::Done
            }
            other => return self.clients(|c, cx| c.forward(cx, id, other)),
        };
        self.output(Output::Reply { id, response });
    }

    fn set_capacity(&mut self, node: NodeId, capacity: Capacity) {
        self.capacities.set(node, capacity);
        self.controller(|c, cx| c.limit_actions(cx));
    }

    fn report_capacity(&mut self) {
        let dc = self.membership.view().map(|view| view.dc).filter(|dc| *dc != self.env.me());
        if let Some((dc, capacity)) = dc.zip(self.capacities.get(self.env.me())) {
            self.send(dc, &Message::Capacity(capacity));
        }
    }
}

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
//! This file routes the inputs and the peers' messages, and [`requests`] those of clients. [`timers`] and [`views`] have
//! the order in which the components see timers, entries and views. [`wiring`] gives each component its read access,
//! [`effects`] routes its effects, and [`sending`] passes messages to the other nodes.

mod effects;
mod inspect;
mod permits;
mod requests;
mod sending;
mod statistics;
#[cfg(test)]
pub(crate) mod testing;
mod timers;
mod views;
mod wiring;

pub use inspect::Belief;

use crate::bugs::planted;
use crate::capacity::{Capacities, Capacity};
use crate::clients::Clients;
use crate::context::Env;
use crate::controller::Controller;
use crate::fencer::Fencer;
use crate::heartbeat::Beacon;
use crate::local::LocalOperations;
use crate::membership::view::ViewId;
use crate::membership::{EarlyStored, Membership};
use crate::outbox::{self, Outbox};
use crate::replica::Replica;
use crate::replica::entry::{Entry, Origin};
use crate::replica::facts::Mark;
use crate::replica::log::Log;
use crate::transition::runner::Runner;
use crate::transport::Transport;
use crate::watchdog::Watchdog;
use crate::wire::{Message, Submission};
use crate::{Config, Input, NodeId, Now, Output, Start};
use rhapsody_cib::rules::dialect::PROGRAM_ATTRIBUTE;
use rhapsody_protocol::{EventData, Request};
use statistics::Counters;
use std::collections::{BTreeMap, VecDeque};

/// One cluster node. See the crate's documentation for how to drive it.
pub struct Node {
    env: Env,
    lifecycle: Lifecycle,
    replica: Replica,
    membership: Membership,
    local: LocalOperations,
    watchdog: Watchdog,
    fencer: Fencer,
    /// Present if this node is the DC of the view that was installed last.
    controller: Option<Controller>,
    clients: Clients,
    transport: Transport,
    outbox: Outbox,
    /// When the current [round](Self::begin_round) began, on the monotonic clock.
    round_began: Option<u64>,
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
            round_began: None,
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
        // The lease of the witness's vote may be over, which must be known before anything is started.
        self.membership(Membership::tick_witness);
        self.route_input(input);
        if self.lifecycle == Lifecycle::Running {
            self.tick();
        }
        if self.round_began.is_none() {
            self.transmit();
        }
        self.replica.free_next_batch();
    }

    /// The next output. Drain the outputs after each [`handle`](Self::handle).
    pub(crate) fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Takes effect with the next input.
    pub(crate) fn set_unresolved_peers(&mut self, peers: BTreeMap<NodeId, String>) {
        self.fencer.set_unresolved_peers(peers);
    }

    pub(crate) fn expect_from_operation(&mut self, id: u64, caller: crate::clients::Caller) {
        self.clients.expect_from_operation(id, caller);
    }

    fn route_input(&mut self, input: Input) {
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
            Input::Abandoned { id } => self.clients(|c, cx| c.abandon(cx, id)),
            Input::Reload { id, corosync } => self.clients(|c, cx| c.handle_reload(cx, id, *corosync)),
            Input::Found(corosync) => self.membership(|m, cx| m.handle_discovered_nodelist(cx, &corosync)),
        }
    }

    /// Restores the state that earlier incarnations have left on the disk and in the executor.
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
        let data = EventData::Started { incarnation: Some(incarnation), epoch: Some(epoch) };
        self.output(self.env.event_of(self.env.me(), text, data));
    }

    fn route_datagram(&mut self, from: NodeId, bytes: &[u8]) {
        for bytes in self.transport.receive(self.env.now.mono_ms, from, bytes) {
            let Some(messages) = outbox::read(&bytes) else {
                // The messages about permits have a type of their own.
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

    /// The table of which component handles which message.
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
                Some(early) => early.stored.push(EarlyStored { from, stamp, ok }),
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
            // Confirmations renew watchdog leases. They are ignored once this node may have promised a view without
            // the sender, because that view will wait for the sender's lease to run out.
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
            if !planted!(DropsEarlySubmissions) {
                early.submissions.push((from, submission));
            }
            return;
        }
        let is_from_member_to_dc =
            self.view_id() == Some(view) && self.membership.is_member(from) && self.cluster().is_dc();
        match submission {
            Submission::Entry(entry) if is_from_member_to_dc => {
                self.controller(|c, cx| c.handle_submitted(cx, entry))
            }
            Submission::Entry(_) => {}
            Submission::Request { request, json, made: prepared, may_wait } if is_from_member_to_dc => {
                let origin = Origin { node: from, request };
                match Request::from_json(&json) {
                    Ok(parsed) if may_wait => {
                        self.controller(|c, cx| c.handle_attribute_of_client(cx, origin, parsed))
                    }
                    Ok(parsed) => self.controller(|c, cx| c.handle_request(cx, origin, parsed, prepared)),
                    Err(_) => self.counters.unreadable += 1,
                }
            }
            Submission::Records { request, edits } if is_from_member_to_dc => {
                self.controller(|c, cx| c.handle_records(cx, Origin { node: from, request }, edits, 0))
            }
            Submission::Request { request, .. } | Submission::Records { request, .. } => {
                self.send(from, &Message::NotTaken { view, request })
            }
        }
    }

    /// Gives the scheduler's result to its requester: this node's local stop, or else the DC.
    fn route_schedule(&mut self, request: u64, mut transition: Result<Box<Runner>, String>) {
        if let Ok(runner) = &mut transition {
            runner.number = self.transitions.wrapping_add(1);
        }
        match transition {
            Ok(runner) if self.local.awaits_schedule(request) => {
                self.transitions = self.transitions.wrapping_add(1);
                self.local(|l, cx| l.handle_schedule(cx, runner));
            }
            // This node is no longer the DC. The transition is only handed back to be freed.
            Ok(runner) if self.controller.is_none() => self.output(Output::Spent(runner)),
            _ => self.controller(|c, cx| c.handle_schedule(cx, request, transition)),
        }
    }

    fn set_capacity(&mut self, node: NodeId, capacity: Capacity) {
        self.capacities.set(node, capacity);
        self.controller(|c, cx| c.limit_actions(cx));
    }

    /// Sends this node's capacity to the DC, which throttles actions by it.
    fn report_capacity(&mut self) {
        let dc = self.membership.view().map(|view| view.dc).filter(|dc| *dc != self.env.me());
        if let Some((dc, capacity)) = dc.zip(self.capacities.get(self.env.me())) {
            self.send(dc, &Message::Capacity(capacity));
        }
    }
}

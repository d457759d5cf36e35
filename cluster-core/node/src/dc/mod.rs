//! The coordinator of a view: orders entries, has transitions scheduled and carries them out.
//!
//! There is one in a view. It exists only between installation and the promise of the next view;
//! what it had in flight is in the status as pending operations, which its successor awaits or
//! adopts.

pub mod basis;
pub mod changes;
pub(crate) mod dampening;
pub mod fire;
pub mod freeze;
mod going;
mod hold;
pub mod housekeeping;
mod names;
pub mod outcome;
pub mod plan;
mod receipts;
mod related;
pub mod removal;
mod requests;
pub mod runner;
pub mod standing;
mod stop_timeouts;
mod tickets;
mod unplanned;

use crate::membership::Phase;
use crate::replica::entry::Entry;
use crate::requests::Origin;
use crate::wire::{Message, Submission};
use crate::{Bug, Incarnation, Node, NodeId};
use changes::Changes;
use runner::Runner;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Dc {
    /// The last entry ordered in this view.
    number: u64,
    pub runner: Option<Box<Runner>>,
    /// The status or the configuration is not what the last plan was made from.
    dirty_since: Option<u64>,
    /// Counts what makes a plan in the making worthless.
    generation: u64,
    requested: Option<Requested>,
    /// Numbers of entries that the transition itself has ordered: it knows what they change.
    own: BTreeSet<u64>,
    /// Operations that were ordered and have not ended, by node and operation key.
    flights: BTreeMap<(NodeId, String), Flight>,
    pub start_failure_is_fatal: Option<bool>,
    /// What the present transition may not start: see [`freeze`].
    frozen: BTreeSet<String>,
    /// What is under way although the present transition does not have it: see [`unplanned`].
    unplanned: Vec<Flight>,
    related: related::Related,
    recheck_at: Option<u64>,
    /// When the values of attributes that are held back are written, by name.
    dampened: BTreeMap<String, u64>,
    /// A node that may leave waits for the others until then.
    leave_at: Option<u64>,
    /// Until when nodes that are away are awaited.
    pub absent: BTreeMap<NodeId, u64>,
    /// Lives that want to go away, and are not known well enough yet.
    pub going: BTreeMap<NodeId, Incarnation>,
    recent: Vec<u64>,
    removals: removal::Removals,
    pub changes: Changes,
    tickets: Vec<tickets::Unanswered>,
    /// The number of the first of the two orders of [`standing`].
    standing: Option<u64>,
    /// The last entry that each member has said it has: see [`receipts`].
    receipts: BTreeMap<NodeId, u64>,
    waiters: Vec<(Origin, u64)>,
    /// When to look next whether the CIB has what it must; `None`: it has.
    pub house_at: Option<u64>,
}

struct Requested {
    request: u64,
    generation: u64,
    at: u64,
}

#[derive(Debug, Clone)]
struct Flight {
    transition_key: String,
    /// After this the node is held not to answer.
    deadline: u64,
    resource: String,
    task: String,
    /// It was ordered in an earlier view.
    adopted: bool,
}

impl Flight {
    /// Its result says something of what is active there.
    fn tells(&self) -> bool {
        !matches!(self.task.as_str(), "notify" | "cancel")
    }

    /// After it the resource is not what it was.
    fn changes(&self, resource: &str) -> bool {
        self.tells() && self.task != "monitor" && self.resource == resource
    }
}

impl Node {
    /// This node coordinates the view that was just installed.
    pub(crate) fn dc_begin(&mut self) {
        let now = self.now.mono_ms;
        self.drop_transition();
        let mut dc = self.dc.take().unwrap_or_default();
        dc.number = 0;
        dc.requested = None;
        dc.generation += 1;
        dc.dirty_since = Some(now);
        dc.house_at = Some(now);
        dc.flights.clear();
        dc.own.clear();
        dc.going.clear();
        dc.leave_at = None;
        dc.standing = None;
        dc.receipts.clear();
        let members = self.view().map(|v| v.ids()).unwrap_or_default();
        for (id, part) in &self.replica.status.parts {
            if !members.contains(id) || self.membership.at_rest.contains(id) {
                continue;
            }
            for (resource, op) in part.pending() {
                let flight = Flight {
                    transition_key: op.transition_key.clone(),
                    deadline: now + 60_000,
                    resource: resource.clone(),
                    task: op.task.clone(),
                    adopted: true,
                };
                dc.flights.insert((*id, op.key.clone()), flight);
            }
        }
        dc.frozen.clear();
        self.dc = Some(dc);
        self.changes_view_began();
        self.set_tickets_again();
        self.dampen_the_unknown();
    }

    /// The view is left: nothing is ordered any more.
    pub(crate) fn dc_suspend(&mut self) {
        self.todo.clear();
        self.drop_transition();
        if let Some(dc) = &mut self.dc {
            dc.requested = None;
            dc.generation += 1;
        }
    }

    pub(crate) fn is_dc(&self) -> bool {
        self.dc.is_some() && self.view().is_some_and(|v| v.dc == self.config.id)
    }

    /// Orders an entry in the view. Only the coordinator may.
    pub(crate) fn order(&mut self, entry: Entry) {
        let Some(view) = self.view() else { return };
        let (id, members) = (view.id, view.ids());
        let me = self.me();
        let Some(dc) = &mut self.dc else { return };
        dc.number += 1;
        let number = dc.number;
        let message = Message::Ordered { view: id, number, entry };
        let bytes = crate::format::write(&message);
        for member in members.into_iter().filter(|m| *m != me) {
            self.send_bytes(member, &bytes);
        }
        let Message::Ordered { entry, .. } = message else { return };
        self.todo.push_back((number, entry));
    }

    /// Orders what an action of the transition does to the status.
    pub(crate) fn order_own(&mut self, entry: Entry) {
        if let Some(dc) = &mut self.dc {
            dc.own.insert(dc.number + 1);
        }
        self.order(entry);
    }

    /// Has an entry ordered, by whoever coordinates. Without a view it is dropped: what concerns
    /// this node is in its own part and comes with the next view, and who is fenced is said again.
    pub(crate) fn submit(&mut self, entry: Entry) {
        if self.is_dc() {
            self.take_entry(entry);
            return;
        }
        if let Some((view, dc)) = self.view().map(|v| (v.id, v.dc)) {
            self.send(dc, &Message::Submit { view, submission: Submission::Entry(entry) });
        }
    }

    fn take_entry(&mut self, entry: Entry) {
        if let (Entry::Away { node, incarnation, away }, Some(dc)) = (&entry, &mut self.dc) {
            if *away {
                dc.going.insert(*node, *incarnation);
                return;
            }
            dc.going.remove(node);
        }
        self.order(entry);
    }

    pub(crate) fn take_submission(
        &mut self,
        from: NodeId,
        view: crate::membership::view::ViewId,
        submission: Submission,
    ) {
        if matches!(&self.membership.phase, Phase::Flushed { view: next, .. } if *next == view) {
            // It has the view already, in which this node coordinates.
            self.membership.early_submissions.push((from, view, submission));
            return;
        }
        let mine = self.view().is_some_and(|v| v.id == view && v.members.contains_key(&from));
        if !mine || !self.is_dc() {
            if let Submission::Request { request, .. } = submission
                && !self.has_bug(Bug::DropsCrossedRequests)
            {
                self.send(from, &Message::NotTaken { view, request });
            }
            return;
        }
        match submission {
            Submission::Entry(entry) => self.take_entry(entry),
            Submission::Request { request, json, made } => {
                match rhapsody_protocol::Request::from_json(&json) {
                    Ok(asked) => self.dc_request(Origin { node: from, request }, asked, made),
                    Err(_) => self.counters.unreadable += 1,
                }
            }
        }
    }

    /// May this node act for the partition now?
    pub(crate) fn may_act(&self) -> bool {
        self.is_dc() && !self.membership.quorum_lost
    }

    pub(crate) fn tick_dc(&mut self) {
        self.tick_fencing();
        if !self.is_dc() {
            return;
        }
        self.tick_changes();
        self.tick_dampening();
        if self.membership.quorum_lost {
            return;
        }
        self.tick_tickets();
        self.keep_house();
        self.tick_removals();
        self.tick_standing();
        self.tick_away();
        self.tick_foreigners();
        self.tick_plan();
        self.let_go_away();
        self.leave_without_fencing();
        // The plan's fencings begin at once.
        self.tick_fencing();
        self.tick_waiters();
    }

    fn tick_waiters(&mut self) {
        let idle = self.dc_is_idle();
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return };
        let (done, waiting): (Vec<_>, Vec<_>) =
            std::mem::take(&mut dc.waiters).into_iter().partition(|(_, deadline)| idle || now >= *deadline);
        dc.waiters = waiting;
        for (origin, _) in done {
            let response = if idle {
                rhapsody_protocol::Response::Done
            } else {
                rhapsody_protocol::Response::Error(rhapsody_protocol::CoreError::Timeout)
            };
            self.answer(origin, response);
        }
    }

    pub(crate) fn wait_idle(&mut self, origin: Origin, timeout_ms: u64) {
        let deadline = self.now.mono_ms + timeout_ms;
        if let Some(dc) = &mut self.dc {
            dc.waiters.push((origin, deadline));
        }
    }

    /// No transition runs and nothing is left to do.
    pub(crate) fn dc_is_idle(&self) -> bool {
        self.dc.as_ref().is_some_and(|dc| {
            dc.runner.is_none()
                && dc.requested.is_none()
                && dc.dirty_since.is_none()
                && dc.flights.is_empty()
                && dc.changes.is_idle()
        }) && self.todo.is_empty()
            && self.fencing.is_idle()
    }

    pub(crate) fn dc_deadline(&self) -> Option<u64> {
        let fencing = self.fencing_deadline();
        if !self.is_dc() {
            return fencing;
        }
        let dc = self.dc.as_ref()?;
        let flights = dc.flights.values().map(|f| f.deadline).min();
        let waiters = dc.waiters.iter().map(|w| w.1).min();
        let leave = dc.leave_at.filter(|at| *at > self.now.mono_ms);
        let removals = dc.removals.deadline();
        let house = dc.house_at.filter(|at| *at > self.now.mono_ms);
        [
            self.has_said_enough().then_some(self.now.mono_ms),
            house,
            fencing,
            flights,
            waiters,
            dc.recheck_at,
            dc.dampened.values().copied().min(),
            leave,
            removals,
            self.plan_deadline(),
            self.standing_deadline(),
            self.changes_deadline(),
            self.tickets_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }
}

#[cfg(test)]
mod tests;

//! Makes progress while changes come faster than the scheduler runs, so that each of its results is stale.
//!
//! Clients' changes then wait for one run. All others never wait, so a stale result is used as far as they have not
//! concerned it: for the fencing of a node that is still lost, and for the families that nothing has happened to.

use super::changes::QUEUE_MAX;
use super::{Context, Controller, Phase, Reads};
use crate::fencing::wire::FenceAction;
use crate::ocf::Task;
use crate::replica::entry::Origin;
use crate::resources::attribute_readers::Concern;
use crate::resources::families::{Families, Vertex};
use crate::transition::runner::Runner;
use crate::transition::slots::Slot;
use rhapsody_protocol::Request;
use rhapsody_transition::Action;
use std::collections::BTreeSet;

/// The scheduler is outpaced after this time without a current result. A burst of commands is not slowed before.
const OUTPACED_MS: u64 = 500;
/// No client waits longer for one run, so that a scheduler that hangs fails no request.
const CLIENT_WAIT_MAX_MS: u64 = 10_000;

#[derive(Default)]
pub(super) struct Outpaced {
    /// The first call of the scheduler since its last current result.
    called_at: Option<u64>,
    /// The clients' attributes that wait for the end of a run, in the order of their arrival.
    attributes: Vec<(Origin, Request)>,
    /// A client's change waits for the same.
    pub holds_commit: bool,
}

impl Outpaced {
    pub fn on_call(&mut self, now: u64) {
        self.called_at.get_or_insert(now);
    }

    pub fn on_current_result(&mut self) {
        self.called_at = None;
    }

    pub fn is_so_at(&self, time: u64) -> bool {
        self.called_at.is_some_and(|at| time >= at + OUTPACED_MS)
    }
}

/// The part of a stale result that still holds.
pub(super) struct Usable {
    is_none: bool,
    /// The families in which a state has changed.
    changed: BTreeSet<Vertex>,
    /// The families in which a score has changed.
    rescored: BTreeSet<Vertex>,
}

impl Usable {
    fn new(families: &Families, concern: &Concern) -> Usable {
        let around = |ids: &BTreeSet<String>| {
            families.around(ids.iter().flat_map(|id| families.vertices_of(id)).copied())
        };
        Usable {
            // Nothing says what a deleted resource was tied to.
            is_none: concern.is_general || concern.states.iter().any(|id| families.vertex_of(id).is_none()),
            changed: around(&concern.states),
            rescored: around(&concern.scores),
        }
    }

    pub fn includes(&self, cx: &Reads, families: &Families, action: &Action, slot: Slot) -> bool {
        if cx.fences_lost_node(action) {
            return true;
        }
        let resource = action.resource.as_ref().map(|it| &it.id).or(action.failed_resource.as_ref());
        !self.is_none
            && match resource.map(|id| families.vertex_of(id)) {
                // No score brings a quorum or a ticket back.
                Some(Some(vertex)) => {
                    !self.changed.contains(&vertex)
                        && (slot == Slot::Urgent || !self.rescored.contains(&vertex))
                }
                Some(None) => false,
                // A shutdown, for example, needs to know all that runs on its node.
                None => self.changed.is_empty(),
            }
    }
}

impl Controller {
    /// Begins those of the first actions that `changed` has not concerned, and aborts the transition.
    pub(super) fn use_stale_result(&mut self, cx: &mut Context, runner: Box<Runner>, changed: &Concern) {
        let usable = Usable::new(self.families(cx), changed);
        // The result may be of an earlier view, while the scheduler runs for this one.
        let phase = std::mem::take(&mut self.phase);
        self.run_transition(cx, runner, Some(usable));
        self.replace_transition(cx, "changes come faster than the scheduler runs");
        self.phase = phase;
    }

    /// Until when clients wait, if the scheduler is running and was outpaced before.
    pub(super) fn clients_wait_until(&self) -> Option<u64> {
        let Phase::Scheduling { since, .. } = self.phase else { return None };
        self.outpaced.is_so_at(since).then_some(since + CLIENT_WAIT_MAX_MS)
    }

    fn do_clients_wait(&self, cx: &Reads) -> bool {
        self.clients_wait_until().is_some_and(|until| cx.now.mono_ms < until)
    }

    /// Whether a client's change is not committed yet. An agent's record is acknowledged by the next commit.
    pub(super) fn does_commit_wait(&self, cx: &Reads) -> bool {
        self.do_clients_wait(cx) && !self.records.has_calls() && !cx.replica.has_unstored_records()
    }

    /// Handles a [`Request::SetAttribute`] that is no agent's.
    pub(crate) fn handle_attribute_of_client(&mut self, cx: &mut Context, origin: Origin, request: Request) {
        self.release_clients(cx);
        let is_read = matches!(&request, Request::SetAttribute { name, .. }
            if self.do_clients_wait(cx) && !self.concern_of_attribute(cx, name).is_empty());
        if is_read && self.outpaced.attributes.len() < QUEUE_MAX {
            self.outpaced.attributes.push((origin, request));
        } else {
            self.handle_request(cx, origin, request, None);
        }
    }

    /// Lets the clients go on whose wait is over.
    pub(crate) fn release_clients(&mut self, cx: &mut Context) {
        if !self.do_clients_wait(cx) && cx.is_dc() {
            for (origin, request) in std::mem::take(&mut self.outpaced.attributes) {
                self.handle_request(cx, origin, request, None);
            }
        }
        if self.outpaced.holds_commit && !self.does_commit_wait(cx) {
            self.outpaced.holds_commit = false;
            self.decide_change(cx);
        }
    }
}

impl Reads<'_> {
    /// Whether the action fences a node that any result would fence now.
    fn fences_lost_node(&self, action: &Action) -> bool {
        let is_lost = |id| match self.state_of(id) {
            Some(state) => state.expected && !state.member && !state.fenced && !state.detached,
            None => self.options().flag("startup-fencing"),
        };
        Task::of(action) == Task::Fence
            && FenceAction::of(action).is_off_or_reboot()
            && self.options().fencing_enabled()
            && self.may_decide()
            && action.node.as_ref().and_then(|name| self.config.id_of(name)).is_some_and(is_lost)
    }
}

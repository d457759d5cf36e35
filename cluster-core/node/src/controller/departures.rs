//! Nodes that leave without being fenced: they detach, run an incompatible version, or shut down in a fence race.
//!
//! A detached node is not probed, and a resource not known to run there is started elsewhere. So a node may detach only
//! when its state is fully known.

use super::{Context, Controller, Phase, Reads};
use crate::format::UNREADABLE;
use crate::ocf::Task;
use crate::replica::absent::ABSENCE_MS;
use crate::replica::entry::Entry;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::EventData;
use rhapsody_transition::{Action, ActionKind};
use std::collections::BTreeMap;

impl Controller {
    /// Sequences the detach of one node that has requested it and whose state is fully known.
    pub(crate) fn allow_detach(&mut self, cx: &mut Context) {
        let mut detaching = self.term.detaching.iter();
        let Some((&node, &incarnation)) = detaching.find(|(node, _)| self.is_fully_known(cx, **node)) else {
            return;
        };
        self.term.detaching.remove(&node);
        cx.sequence(Entry::Away { node, incarnation, detached: true });
    }

    /// Whether the transition is current, and the node has no operation in flight and no probe or stop waiting.
    fn is_fully_known(&self, cx: &Reads, node: NodeId) -> bool {
        let determines_state = |action: &Action| {
            (action.is_probe() || matches!(Task::of(action), Task::MigrateFrom | Task::Stop))
                && cx.action_node(action) == Some(node)
        };
        let is_schedule_current = match self.phase.runner() {
            Some(runner) => !runner.waiting().any(determines_state),
            None => self.term.dirty_since.is_none() && matches!(self.phase, Phase::Idle),
        };
        is_schedule_current && self.owed.is_empty() && cx.log.is_applied() && !self.is_busy(cx, node)
    }

    /// A detached node that falls silent or does not return in time is lost, if fencing is enabled.
    pub(super) fn tick_detached(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let incarnations = cx.awaited_detached_nodes();
        self.absent.retain(|id, _| incarnations.contains_key(id));
        for id in incarnations.keys() {
            self.absent.entry(*id).or_insert(now + ABSENCE_MS);
        }
        let late: Vec<NodeId> =
            self.detached_deadlines(cx).filter(|(_, at)| now >= *at).map(|(id, _)| id).collect();
        for node in late {
            let text = format!("{} detached and did not come back", cx.name(node));
            cx.event(text, EventData::Lost { node: cx.name(node) });
            cx.sequence(Entry::Away { node, incarnation: incarnations[&node], detached: false });
        }
    }

    /// When each detached node counts as lost.
    pub(super) fn detached_deadlines(&self, cx: &Reads) -> impl Iterator<Item = (NodeId, u64)> {
        self.absent.iter().map(|(id, until)| {
            let silent_at = cx.state_of(*id).and_then(|state| cx.stand_in_lost_at(*id, state.incarnation));
            (*id, silent_at.map_or(*until, |at| at.min(*until)))
        })
    }

    /// Records the state of the nodes that have no protocol version in common with this one. They cannot join, but they
    /// are alive, and must not be fenced as lost. Such a node counts as shut down if its heartbeats show that it runs
    /// nothing, and as detached if the view knows what it runs. Otherwise it may run anything, so
    /// [all starts wait](super::unresolved).
    pub(super) fn tick_incompatible_peers(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        // Such a node falls silent also when it is stopped for its upgrade, so it gets as long as a detached one.
        self.unknown_peers.retain(|node, until| {
            let is_heard = cx.membership.incompatible_peers(cx).contains(node);
            let is_settled = cx.state_of(*node).is_some_and(|state| state.member || state.fenced);
            !is_settled && (is_heard || (cx.options().fencing_enabled() && now < *until))
        });
        for node in cx.membership.incompatible_peers(cx) {
            let beacon = &cx.net().rows[&node].beacon;
            let (advertised_incarnation, runs_nothing) = (beacon.incarnation, beacon.empty);
            let state = cx.state_of(node);
            // Unreadable heartbeats do not show whether their node runs anything.
            if beacon.speaks == UNREADABLE || state.is_some_and(|state| state.member || state.fenced) {
                continue;
            }
            let known = state.filter(|state| state.expected || state.detached);
            if runs_nothing {
                self.unknown_peers.remove(&node);
                if known.is_some() || state.is_none() {
                    cx.sequence(Entry::Left { node, incarnation: advertised_incarnation });
                }
            } else if let Some(state) = known {
                if !state.detached {
                    cx.sequence(Entry::Away { node, incarnation: state.incarnation, detached: true });
                }
            } else if self.unknown_peers.insert(node, now + ABSENCE_MS).is_none() {
                let node = cx.name(node);
                let text =
                    format!("no service starts, because {node} is refused and may run any; upgrade {node}");
                let fields = serde_json::json!({ "node": node });
                cx.event(text, EventData::Other { code: "starts_wait".to_owned(), fields });
            }
            // The wait for the node's return starts only when its heartbeats end.
            self.absent.remove(&node);
        }
    }

    /// Lets this node shut down during a fence race, and leaves the lost peer unfenced. The transition must contain its
    /// shutdown and no more resource actions, and no fence device may have acted yet.
    pub(crate) fn leave_without_fencing(&mut self, cx: &mut Context) {
        let Some(peer) = cx.yields_to_peer().filter(|_| cx.lost_peer().is_some()) else { return };
        let me = cx.me();
        let Some(runner) = self.phase.runner() else { return };
        let is_own_shutdown =
            |action: &Action| Task::of(action) == Task::Shutdown && cx.action_node(action) == Some(me);
        let is_shutdown_scheduled = runner.waiting().any(is_own_shutdown);
        let has_work =
            runner.waiting().any(|action| action.kind == ActionKind::Resource) || self.is_busy(cx, me);
        if is_shutdown_scheduled && !has_work && cx.fencer.may_drop_all() {
            let text = format!("{} may leave; {} is lost, and not fenced", cx.name(me), cx.name(peer));
            cx.event(text, EventData::Shutdown { node: cx.name(me) });
            cx.sequence(Entry::Dismiss { node: me });
        }
    }
}

impl Reads<'_> {
    /// The incarnations of the detached nodes that have left the view. Without fencing they never count as lost, so
    /// none is returned.
    fn awaited_detached_nodes(&self) -> BTreeMap<NodeId, Incarnation> {
        self.status()
            .nodes
            .iter()
            .filter(|(_, state)| state.detached && !state.member && self.options().fencing_enabled())
            .map(|(id, state)| (*id, state.incarnation))
            .collect()
    }
}

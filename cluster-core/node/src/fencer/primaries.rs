//! Follows which of two nodes has more promoted instances, and so the newer data. The other one lets it win a
//! [fence race](super::two_node).
//!
//! The answer is fixed when the peer leaves the view, and is saved for the next node process. A wait that ended or began
//! midway could make both nodes fence at the same time.

use super::operation::FenceOperation;
use super::{Context, Fencer, Reads};
use crate::NodeId;
use crate::Start;
use crate::coverage::cover;
use crate::local::SHUTDOWN_ATTRIBUTE;
use crate::ocf::Task;
use crate::replica::entry::Entry;
use crate::resources::is_configured;
use std::collections::BTreeSet;

/// The executor has this key while the peer has more promoted instances.
const KEY: &str = "peer_has_more_primaries";

#[derive(Default)]
pub(super) struct Primaries {
    /// The promoted instances of both nodes. One whose history is erased stays until it is probed.
    instances: BTreeSet<(NodeId, String)>,
    has_peer_more: bool,
    /// Since the peer was lost, an attempt to fence it has allowed for a one-way link, and has failed.
    was_one_way_awaited: bool,
}

impl Primaries {
    pub(crate) fn restore(&mut self, start: &Start) {
        self.has_peer_more = start.remembered.contains_key(KEY);
    }

    /// Whether the peer had more promoted instances when it was last a member, and may still be running them.
    pub(crate) fn has_peer_more(&self) -> bool {
        self.has_peer_more
    }

    pub(crate) fn was_one_way_awaited(&self) -> bool {
        self.was_one_way_awaited
    }

    pub(super) fn on_failure(&mut self, cx: &Reads, op: &FenceOperation) {
        self.was_one_way_awaited |= op.allows_for_one_way_link() && cx.lost_peer().is_some();
    }

    /// Whether the peer had fewer promoted instances when it was last a member. A new process does not know that.
    pub(crate) fn has_peer_fewer(&self, peer: NodeId) -> bool {
        2 * self.count_on(peer) < self.instances.len()
    }

    fn count_on(&self, node: NodeId) -> usize {
        self.instances.iter().filter(|(on, _)| *on == node).count()
    }

    pub(crate) fn on_view(&mut self, cx: &mut Context) {
        let Some(peer) = cx.two_node_peer() else { return self.set(cx, false) };
        if !cx.is_member(peer) {
            return;
        }
        self.was_one_way_awaited = false;
        let states = [cx.me(), peer].into_iter().filter_map(|node| Some((node, cx.state_of(node)?)));
        self.instances =
            states.flat_map(|(node, state)| state.primaries().map(move |id| (node, id.to_owned()))).collect();
        self.compare(cx, peer);
    }

    pub(crate) fn on_entry(&mut self, cx: &mut Context, entry: &Entry) {
        let Some(peer) = cx.two_node_peer() else { return };
        if matches!(entry, Entry::Fenced { node, .. } | Entry::Left { node, .. } if *node == peer) {
            return self.set(cx, false);
        }
        if !cx.is_member(peer) {
            return;
        }
        let has_changed = match entry {
            Entry::Intent(intent) if intent.task == Task::Promote => {
                // An order does not reach a peer that has fallen silent. If it does after all, its result counts.
                !cx.net().silent.contains_key(&intent.node)
                    && self.instances.insert((intent.node, intent.resource.id.clone()))
            }
            Entry::Outcome(outcome) if outcome.recorded && !outcome.record.is_pending() => {
                let (node, id) = (outcome.node, &outcome.resource.id);
                match cx.state_of(node).and_then(|state| state.resources.get(id)) {
                    Some(history) if history.is_primary() => self.instances.insert((node, id.clone())),
                    _ => self.instances.remove(&(node, id.clone())),
                }
            }
            Entry::Forget { node, resource, slot: None, .. } => {
                let instance = (*node, resource.clone());
                self.instances.contains(&instance)
                    && !is_configured(cx.cib(), resource)
                    && self.instances.remove(&instance)
            }
            Entry::Attribute { name, .. } => name == SHUTDOWN_ATTRIBUTE,
            _ => false,
        };
        if has_changed {
            self.compare(cx, peer);
        }
    }

    /// A peer that shuts down lets this node win, so waiting for it would only delay the recovery.
    fn compare(&mut self, cx: &mut Context, peer: NodeId) {
        let is_leaving =
            cx.state_of(peer).is_some_and(|state| state.attributes.contains_key(SHUTDOWN_ATTRIBUTE));
        self.set(cx, 2 * self.count_on(peer) > self.instances.len() && !is_leaving);
    }

    fn set(&mut self, cx: &mut Context, has_peer_more: bool) {
        if std::mem::replace(&mut self.has_peer_more, has_peer_more) != has_peer_more {
            cx.remember(KEY, has_peer_more.then(|| b"true".to_vec()));
        }
    }
}

impl Fencer {
    /// A primary that its devices have reported as off takes no writes, so no attempt to fence it waits for it.
    pub(super) fn forget_primary_that_is_off(&mut self, cx: &mut Context) {
        let is_off = |peer: NodeId| !cx.is_member(peer) && self.power.has_found_off(peer);
        if self.primaries.has_peer_more && cx.two_node_peer().is_some_and(is_off) {
            cover!(PrimaryFoundOff);
            self.primaries.set(cx, false);
            self.stop_yielding(cx.now.mono_ms);
        }
    }

    pub(super) fn stop_yielding(&mut self, now: u64) {
        self.operations.iter_mut().for_each(|op| op.stop_yielding(now));
    }

    /// When the first device is used, if all operations only wait for a primary. Until then, devices may be queried.
    pub(super) fn yield_ends(&self) -> Option<u64> {
        let ends = self.operations.iter().map(FenceOperation::yield_ends);
        // `None` is the least.
        ends.min().flatten().filter(|_| !self.calls.has_calls())
    }
}

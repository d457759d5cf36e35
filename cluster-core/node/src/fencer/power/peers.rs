//! The state of the peers as the power check needs it, from the heartbeats and the status.

use crate::fencer::Reads;
use crate::{Incarnation, NodeId};

impl Reads<'_> {
    /// If the power check has ended the wait for this node, the time at which the wait would otherwise end.
    pub(crate) fn full_wait_until(&self, node: NodeId) -> Option<u64> {
        let last_heard =
            self.net().last_heard.get(&node).filter(|_| self.net().powered_off.contains_key(&node));
        last_heard.map(|at| at + self.lost_after_ms()).filter(|until| self.now.mono_ms < *until)
    }

    /// Whether the node counts as lost only because of the power check.
    pub(in crate::fencer) fn was_just_found_off(&self, node: NodeId) -> bool {
        self.full_wait_until(node).is_some()
    }

    /// The time of the last packet from a node that misses heartbeats. It also identifies that silence.
    pub(super) fn silent_since(&self, node: NodeId) -> Option<u64> {
        self.net().silent.get(&node).copied()
    }

    /// Whether heartbeats arrive in time from the node or its stand-in.
    pub(in crate::fencer) fn is_responsive(&self, node: NodeId) -> bool {
        let is_connected = self.net().rows.get(&self.me()).is_some_and(|row| row.hears.contains(&node));
        self.silent_since(node).is_none() && (is_connected || self.has_stand_in(node))
    }

    fn has_stand_in(&self, node: NodeId) -> bool {
        self.net().rows.get(&node).is_some_and(|row| row.beacon.is_of_stand_in() && !row.beacon.broken)
    }

    /// Silence is normal after a shutdown or a fencing, and from a detached node without a stand-in.
    pub(super) fn should_send_heartbeats(&self, node: NodeId, incarnation: Incarnation) -> bool {
        self.state_of(node).is_some_and(|state| {
            let has_sender = if state.detached { self.has_stand_in(node) } else { state.member };
            state.incarnation == incarnation && state.expected && !state.fenced && has_sender
        })
    }

    /// Whether the responsive members could fence the silent ones. A node that is cut off itself leaves the devices to
    /// the others.
    pub(super) fn could_fence_silent_peers(&self) -> bool {
        let members = self.last_view().into_iter().flat_map(|view| view.members.keys().copied());
        let responsive = members.filter(|node| *node == self.me() || self.is_responsive(*node)).collect();
        self.ignores_quorum() || self.would_have_quorum(&responsive)
    }
}

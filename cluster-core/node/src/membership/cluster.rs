//! Read access to the membership and the replica, for the components above them.

use super::view::{View, ViewId};
use super::{Membership, Phase, Reads};
use crate::context::extends;
use crate::heartbeat::Connectivity;
use crate::quorum::Memory;
use crate::replica::Replicated;
use crate::replica::node_removal::lists;
use crate::replica::render::Reader;
use crate::replica::snapshot::CibSnapshot;
use crate::{Incarnation, NodeId};

/// A fence race is decided within this time, unless fencing fails.
const RACE_MS: u64 = 20_000;

#[derive(Clone, Copy)]
pub(crate) struct Cluster<'a> {
    pub replicated: Replicated<'a>,
    pub membership: &'a Membership,
}
extends!(Cluster, replicated: Replicated<'a>);

impl Membership {
    pub(super) fn cluster<'a>(&'a self, cx: &Reads<'a>) -> Cluster<'a> {
        Cluster { replicated: cx.replicated, membership: self }
    }
}

impl<'a> Cluster<'a> {
    /// The view in force.
    pub fn view(&self) -> Option<&'a View> {
        self.membership.view()
    }

    pub fn view_id(&self) -> Option<ViewId> {
        self.view().map(|view| view.id)
    }

    /// The view installed last, even if this node has left it.
    pub fn last_view(&self) -> Option<&'a View> {
        self.membership.view.as_ref()
    }

    pub fn is_member(&self, node: NodeId) -> bool {
        self.membership.is_member(node)
    }

    pub fn other_members(&self) -> impl Iterator<Item = NodeId> + use<'a> {
        let me = self.me();
        self.view().into_iter().flat_map(|view| view.members.keys().copied()).filter(move |id| *id != me)
    }

    pub fn is_dc(&self) -> bool {
        self.view().is_some_and(|view| view.dc == self.me())
    }

    pub fn quorate(&self) -> bool {
        self.membership.quorate()
    }

    /// Whether the last view was quorate, but its connected members have lost quorum.
    pub fn quorum_lost(&self) -> bool {
        self.membership.view_state.quorum_lost
    }

    /// Whether this process has had quorum at any time.
    pub fn had_quorum(&self) -> bool {
        self.membership.quorate_since > 0
    }

    pub fn quorum_memory(&self) -> &'a Memory {
        &self.membership.quorum
    }

    /// The failure detector's latest report.
    pub fn net(&self) -> &'a Connectivity {
        &self.membership.net
    }

    pub fn lost_after_ms(&self) -> u64 {
        self.membership.lost_after_ms(self)
    }

    pub fn installed_at(&self) -> u64 {
        self.membership.view_state.installed_at
    }

    pub fn view_is_broken(&self) -> bool {
        self.membership.view_state.broken
    }

    /// Whether too few disks have the number of the installed view.
    pub fn awaits_disks(&self) -> bool {
        matches!(self.membership.phase, Phase::Installed { durable: false })
    }

    /// Whether a partition has just healed, so that more nodes may be about to join.
    pub fn is_healing(&self) -> bool {
        self.now.mono_ms
            < self.membership.quorate_since.max(self.membership.joiner_reported_at) + self.token_ms()
    }

    /// Whether this partition may decide for the whole cluster.
    pub fn may_decide(&self) -> bool {
        self.quorate() || self.ignores_quorum()
    }

    /// Whether this node is the DC, has not lost quorum since the view began, and does not wait for the witness.
    pub fn may_act(&self) -> bool {
        self.is_dc() && !self.quorum_lost() && !self.awaits_vote()
    }

    /// Whether the target is a member again, in this incarnation or a later one.
    pub fn has_rejoined(&self, target: &str, incarnation: Incarnation) -> bool {
        let id = self.id_of(target);
        id.is_some_and(|id| {
            self.view().is_some_and(|v| v.members.get(&id).is_some_and(|current| *current >= incarnation))
        })
    }

    /// Whether the last view has both nodes of a two-node cluster. Either may continue alone, so each must have every
    /// acknowledged change, in memory if its disk fails.
    pub fn has_both_nodes(&self) -> bool {
        self.config.corosync.nodes.len() == 2 && self.last_view().is_some_and(|v| v.members.len() == 2)
    }

    /// Whether the other of two nodes is the DC, and can commit a change without this node's disk.
    pub fn peer_commits_alone(&self) -> bool {
        let view = self.last_view().filter(|_| self.has_both_nodes() && !self.is_dc());
        view.is_some_and(|View { dc, quorum, .. }| {
            !quorum.quorate || self.config.peer(*dc).map_or(0, |dc| dc.votes) + quorum.device >= quorum.quorum
        })
    }

    /// Until when a node that was never seen may still be booting, and is not fenced (`dc-deadtime`); 0 if it was seen.
    pub fn awaited_until(&self, id: NodeId) -> u64 {
        // A restarted process has lost the status, but remembers the members.
        if self.status().nodes.contains_key(&id) || self.quorum_memory().met.contains(&id) {
            return 0;
        }
        self.membership.begun_at + self.options().duration_ms("dc-deadtime")
    }

    /// The peer of a two-node cluster, if it has to be fenced and may act alone until then.
    pub fn lost_peer(&self) -> Option<NodeId> {
        let (view, other) = (self.last_view()?, self.two_node_peer()?);
        let may_act_alone = || view.quorum.quorate || self.ignores_quorum();
        let state = self.state_of(other);
        // A node that was added and has never joined has no quorum, and is not fenced.
        let was_member = || self.quorum_memory().met.contains(&other) || lists(self.cib(), other);
        let is_lost = !view.members.contains_key(&other)
            && state.map_or_else(was_member, |state| state.expected && !state.fenced && !state.detached);
        (is_lost && may_act_alone() && self.options().fencing_enabled()).then_some(other)
    }

    /// Until when no change is acknowledged, because it would be lost if this node loses the fence race; 0 if there is
    /// none.
    pub fn fence_race_until(&self) -> u64 {
        let can_fence = |_: &NodeId| !self.witness_decides() && !self.own_devices().is_empty();
        let until = |peer| self.installed_at().max(self.awaited_until(peer)) + RACE_MS;
        self.lost_peer().filter(can_fence).map_or(0, until)
    }

    pub fn snapshot_for(&self, reader: Reader) -> CibSnapshot {
        CibSnapshot {
            configuration: self.cib().clone(),
            digest: self.replica.committed().stamp.digest.clone(),
            status: self.status().clone(),
            names: self.names.clone(),
            updates: self.replica.updates(),
            quorate: self.quorate(),
            dc: self.view().map(|view| view.dc),
            reader,
        }
    }
}

//! Mixed protocol versions during a rolling upgrade.
//!
//! A node with no [version](crate::format) in common with a quorate cluster forms no view and leaves its resources
//! alone. It is not fenced: its heartbeats show whether it runs any, and the cluster then treats it as detached.

use super::view::NO_VIEW;
use super::{Context, Members, Membership, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::context::Env;
use crate::format::{UNREADABLE, Versions};
use crate::heartbeat::Beacon;
use rhapsody_protocol::EventData;

impl Versions {
    fn oldest(self) -> u16 {
        self.0
    }

    fn newest(self) -> u16 {
        self.1
    }
}

impl Membership {
    /// The newest protocol version that all these members support.
    pub(super) fn version_of(&self, cx: &Reads, members: &Members) -> u16 {
        let ours = cx.config.speaks;
        if ours.oldest() < ours.newest() && planted!(OverlooksHeartbeats) {
            return ours.oldest();
        }
        // A member without a current heartbeat is assumed to have the oldest version.
        let newest_of =
            |id: &NodeId| self.beacon_of(*id).map_or(ours.oldest(), |beacon| beacon.speaks.newest());
        let others = members.keys().filter(|id| **id != cx.me());
        // A heartbeat below the oldest version is from another incarnation than the member.
        others.map(newest_of).fold(ours.newest(), u16::min).max(ours.oldest())
    }

    /// Whether the peer has no protocol version in common with this node.
    pub(super) fn is_incompatible(&self, cx: &Env, id: NodeId) -> bool {
        self.peer_beacon(cx, id).is_some_and(|beacon| cx.config.speaks.common(beacon.speaks).is_none())
    }

    /// The peers in the matrix that have no protocol version in common with this node. Stand-ins are not among them.
    pub(crate) fn incompatible_peers(&self, cx: &Env) -> Vec<NodeId> {
        let cores = self.net.rows.iter().filter(|(_, row)| !row.beacon.is_of_stand_in());
        cores.map(|(id, _)| *id).filter(|id| self.is_incompatible(cx, *id)).collect()
    }

    /// Follows the incompatible peers in a new matrix, and logs each incarnation of them once.
    pub(super) fn track_incompatible_peers(&mut self, cx: &mut Context) {
        let incompatible_peers = self.incompatible_peers(cx);
        let count_before = self.peers.incompatible.len();
        self.peers.incompatible.retain(|id, _| incompatible_peers.contains(id));
        if self.peers.incompatible.len() < count_before && self.view.is_none() {
            // A peer may have been upgraded, and gets time to reappear.
            self.await_peers(cx);
        }
        for id in incompatible_peers {
            let incarnation = self.incarnation_of(cx, id);
            if self.peers.incompatible.insert(id, incarnation) != Some(incarnation) {
                log_incompatible(cx, id, self.net.rows[&id].beacon.speaks);
            }
        }
    }

    /// Whether an incompatible cluster exists or is about to, beside which this node must not form its own.
    pub(super) fn is_refused(&self, cx: &Reads) -> bool {
        if self.view.is_some() {
            return false;
        }
        let incompatible: Vec<&Beacon> =
            self.incompatible_peers(cx).into_iter().filter_map(|id| self.beacon_of(id)).collect();
        // Peers that have started together with this node are about to form a quorate view, if they are a majority.
        let starting = incompatible.iter().filter(|beacon| beacon.view == NO_VIEW).count();
        2 * starting > cx.config.corosync.nodes.len()
            || incompatible.iter().any(|beacon| self.yields_to_incompatible(cx, beacon))
    }

    /// Whether this one incompatible peer keeps this node from forming a cluster.
    fn yields_to_incompatible(&self, cx: &Reads, peer: &Beacon) -> bool {
        // Of two `two_node` peers that start together, the older version continues.
        let is_older_of_two =
            cx.config.corosync.quorum.is_two_node() && peer.speaks.newest() < cx.config.speaks.oldest();
        // A node with unreadable heartbeats may run resources, so no new cluster is formed beside one.
        let blocks_new_cluster =
            peer.speaks == UNREADABLE && self.net.rows.values().all(|row| row.beacon.view == NO_VIEW);
        peer.quorate || is_older_of_two || blocks_new_cluster
    }
}

fn log_incompatible(cx: &mut Context, id: NodeId, theirs: Versions) {
    let (node, mine) = (cx.name(id), cx.config.speaks);
    let remedy = if theirs.newest() < mine.oldest() {
        "upgrade all nodes to 0.9.0 first, or stop the cluster"
    } else {
        "this node needs a newer program, or the other one an older"
    };
    let spoken =
        if theirs == UNREADABLE { "an unknown version".to_owned() } else { format!("version {theirs}") };
    let text = format!(
        "{node} and this node cannot be in one cluster: it speaks {spoken} of the protocol, \
         this node {mine}; {remedy}"
    );
    let data = EventData::JoinRefused { node, speaks: Some(theirs.to_string()), own: Some(mine.to_string()) };
    cx.event(text, data);
}

//! Mixed protocol versions during a rolling upgrade.
//!
//! A node with no [version](crate::format) in common with a quorate cluster forms no view and leaves its resources
//! alone. It is not fenced: its heartbeats show whether it runs any, and the cluster then treats it as detached.

use super::{Context, Members, Membership, Reads};
use crate::NodeId;
use crate::context::Env;
use crate::format::VERSION_0;
use rhapsody_protocol::EventData;

impl Membership {
    /// The newest protocol version that all these members support.
    pub(super) fn version_of(&self, cx: &Reads, members: &Members) -> u16 {
        let own = cx.config.speaks;
        // A member without a current heartbeat is assumed to have the oldest version.
        let newest = |id: &NodeId| self.net.rows.get(id).map_or(own.0, |row| row.beacon.speaks.1);
        members.keys().filter(|id| **id != cx.me()).map(newest).fold(own.1, u16::min)
    }

    /// Whether the peer has no protocol version in common with this node.
    pub(super) fn is_incompatible(&self, cx: &Env, id: NodeId) -> bool {
        let row = self.net.rows.get(&id).filter(|_| id != cx.me());
        row.is_some_and(|row| cx.config.speaks.common(row.beacon.speaks).is_none())
    }

    pub(super) fn log_incompatible_peers(&mut self, cx: &mut Context) {
        let incompatible_peers = self.incompatible_peers(cx);
        let known = self.peers.incompatible.len();
        self.peers.incompatible.retain(|id, _| incompatible_peers.contains(id));
        if self.peers.incompatible.len() < known && self.view.is_none() {
            // A peer may have been upgraded, and gets time to reappear.
            self.await_peers(cx);
        }
        for id in incompatible_peers {
            let incarnation = self.incarnation_of(cx, id);
            if self.peers.incompatible.insert(id, incarnation) == Some(incarnation) {
                continue;
            }
            let (mine, theirs) = (cx.config.speaks, self.net.rows[&id].beacon.speaks);
            let node = cx.name(id);
            let older = if theirs.1 < mine.0 { node.as_str() } else { "this node" };
            let remedy = if theirs == VERSION_0 {
                "install this version on all nodes, then run 'rhapsody cluster stop --all' and \
                 'rhapsody cluster start --all'"
                    .to_owned()
            } else {
                format!("{older} needs a newer program, or the other one an older")
            };
            let text = format!(
                "{node} and this node cannot be in one cluster: it speaks version {theirs} of the protocol, \
                 this node {mine}; {remedy}"
            );
            let data = EventData::JoinRefused {
                node,
                speaks: Some(theirs.to_string()),
                own: Some(mine.to_string()),
            };
            cx.event(text, data);
        }
    }

    pub fn incompatible_peers(&self, cx: &Env) -> Vec<NodeId> {
        let cores = self.net.rows.iter().filter(|(_, row)| !row.beacon.is_of_stand_in());
        cores.map(|(id, _)| *id).filter(|id| self.is_incompatible(cx, *id)).collect()
    }

    /// Whether an incompatible cluster exists, beside which this node must not form its own. Of two `two_node` peers
    /// that start together, the older version continues.
    pub(super) fn is_refused(&self, cx: &Reads) -> bool {
        if self.view.is_some() {
            return false;
        }
        let yields_to_older =
            |theirs: u16| cx.config.corosync.quorum.is_two_node() && theirs < cx.config.speaks.0;
        let incompatible_peers = self.incompatible_peers(cx);
        let mut beacons = incompatible_peers.iter().map(|id| &self.net.rows[id].beacon);
        // A node of version 0 does not report whether it runs resources, so no new cluster is formed beside one.
        let blocks_new_cluster = |speaks| {
            speaks == VERSION_0 && self.net.rows.values().all(|row| row.beacon.view == Default::default())
        };
        // These peers have started together with this node, and are about to form a quorate view.
        let starting = incompatible_peers.iter().filter(|id| self.net.rows[id].beacon.view == (0, 0));
        let are_majority = 2 * starting.count() > cx.config.corosync.nodes.len();
        are_majority
            || beacons.any(|b| b.quorate || yields_to_older(b.speaks.1) || blocks_new_cluster(b.speaks))
    }
}

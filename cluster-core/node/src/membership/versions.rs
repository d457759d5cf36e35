//! Nodes of several versions in one cluster, while it is upgraded one after the other.
//!
//! Who has no [version](crate::format) in common with a quorate cluster is refused: it forms no view
//! beside it, and touches nothing that runs on it. Nor is it fenced for that: the others know from its
//! beats whether anything runs there, and leave that alone as if the node were away for an upgrade.

use super::Members;
use crate::format::VERSION_0;
use crate::replica::entry::Entry;
use crate::{Node, NodeId};
use serde_json::json;
use std::collections::VecDeque;

impl Node {
    /// The newest version that all of them understand.
    pub(super) fn version_of(&self, members: &Members) -> u16 {
        let own = self.config.speaks;
        // Of whom nothing is heard just now is the oldest that it can be.
        let newest = |id: &NodeId| self.net.rows.get(id).map_or(own.0, |row| row.beacon.speaks.1);
        members.keys().filter(|id| **id != self.me()).map(newest).fold(own.1, u16::min)
    }

    /// It beats, and this node understands nothing else of it.
    pub(super) fn is_foreign(&self, id: NodeId) -> bool {
        let row = self.net.rows.get(&id).filter(|_| id != self.me());
        row.is_some_and(|row| self.config.speaks.common(row.beacon.speaks).is_none())
    }

    /// Says so when one comes.
    pub(super) fn notice_foreigners(&mut self) {
        let foreigners = self.foreigners();
        let known = self.membership.foreign.len();
        self.membership.foreign.retain(|id, _| foreigners.contains(id));
        if self.membership.foreign.len() < known && self.membership.view.is_none() {
            // One may have the right program now, and gets the time to be heard.
            self.membership.begin(self.now.mono_ms, self.config.corosync.token_ms);
        }
        for id in foreigners {
            let life = self.incarnation_of(id);
            if self.membership.foreign.insert(id, life) == Some(life) {
                continue;
            }
            let (mine, theirs) = (self.config.speaks, self.net.rows[&id].beacon.speaks);
            let node = self.name(id);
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
            let fields = json!({"node": node, "speaks": theirs.to_string(), "own": mine.to_string()});
            self.event("refused", text, fields);
        }
    }

    fn foreigners(&self) -> Vec<NodeId> {
        self.net.rows.keys().copied().filter(|id| self.is_foreign(*id)).collect()
    }

    /// There is a cluster that this node cannot join: it has none of its own beside it. Of a pair that
    /// begins together, and where each would be quorate alone, the older one goes on.
    pub(super) fn is_refused(&self) -> bool {
        let newer = |theirs: u16| self.config.corosync.quorum.is_two_node() && theirs < self.config.speaks.0;
        let foreigners = self.foreigners();
        let mut beacons = foreigners.iter().map(|id| &self.net.rows[id].beacon);
        // A node of version 0 does not report whether it runs resources, so no new cluster is formed beside one.
        let blocks = |speaks| {
            speaks == VERSION_0 && self.net.rows.values().all(|row| row.beacon.view == Default::default())
        };
        self.membership.view.is_none() && beacons.any(|b| b.quorate || newer(b.speaks.1) || blocks(b.speaks))
    }

    /// Nothing of the cluster's runs here, and without a view nothing will.
    pub(super) fn is_empty(&self) -> bool {
        let local = &self.local;
        self.view().is_none()
            && local.started.is_empty()
            && !local.part.resources.values().any(|history| history.shows_active())
            && local.running.is_empty()
            && local.queues.values().all(VecDeque::is_empty)
    }

    /// The coordinator's: who is refused is not lost.
    pub(crate) fn tick_foreigners(&mut self) {
        for node in self.foreigners() {
            let beacon = &self.net.rows[&node].beacon;
            let (life, empty) = (beacon.incarnation, beacon.empty);
            let part = self.replica.status.parts.get(&node);
            if beacon.speaks == VERSION_0 || part.is_some_and(|part| part.member || part.fenced) {
                continue;
            }
            if empty && part.is_none_or(|part| part.expected || part.away) {
                self.order(Entry::Left { node, incarnation: life });
            } else if !empty && part.is_none_or(|part| !part.away) {
                let incarnation = part.map_or(0, |part| part.incarnation);
                self.order(Entry::Away { node, incarnation, away: true });
            }
            if let Some(dc) = &mut self.dc {
                // Its absence begins when it is no longer heard of.
                dc.absent.remove(&node);
            }
        }
    }
}

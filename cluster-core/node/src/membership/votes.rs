//! Updates the quorum [`Memory`], which survives a restart of the node process.

use super::view::ViewId;
use super::{Context, Effect, Membership, Reads};
use crate::coverage::cover;
use crate::quorum::{Memory, standing};
use crate::{NodeId, Start, kept, quorum};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The state that is saved in the executor under the key `boot`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Boot {
    quorum: Memory,
    promised: ViewId,
}

impl Membership {
    /// `promised` is the highest view that the disk allows to have been promised.
    pub fn restore(&mut self, cx: &Reads, start: &Start, promised: ViewId) {
        self.await_peers(cx);
        self.promised = promised;
        // `consensus` is not known yet, and by default a little longer than `token`.
        self.peers.stand_ins.restore(start, cx.now.mono_ms + 3 * cx.token_ms());
        if let Some(boot) = start.remembered.get("boot").and_then(|value| kept::read::<Boot>(value)) {
            self.quorum = boot.quorum;
            // A node that has lost its configuration must wait for the others again, or it would put an empty one in
            // force.
            self.quorum.waited &= cx.replica.committed().stamp.version() != (0, 0);
            self.promised = promised.max(boot.promised);
        }
    }

    /// Makes the next process obey `wait_for_all`, because the peer continues without this node.
    pub fn wait_for_all_again(&mut self, cx: &mut Context) {
        self.quorum.waited = false;
        self.remember_boot(cx);
    }

    pub(super) fn remember_boot(&mut self, cx: &mut Context) {
        let boot = Boot { quorum: self.quorum.clone(), promised: self.promised };
        cx.remember("boot", Some(kept::write(&boot)));
    }

    /// Applies the first or the second entry of a `last_man_standing` change.
    pub(super) fn apply_standing(&mut self, cx: &mut Context, nodes: &BTreeSet<NodeId>) {
        let Some(members) = self.view().map(|view| view.ids()) else { return };
        if self.quorum.next_standing != *nodes {
            cover!(StandingChangesInTwoSteps);
            self.quorum.next_standing.clone_from(nodes);
            return self.remember_boot(cx);
        }
        let before = std::mem::replace(&mut self.quorum.standing, nodes.clone());
        let verdict = quorum::judge(&cx.config, &self.quorum, &members);
        let (expected, needed) = (verdict.expected, verdict.quorum);
        if let Some(view) = &mut self.view {
            view.quorum = verdict;
        }
        self.remember_boot(cx);
        if standing::do_all_stand(&cx.config, &self.quorum, &members) {
            cx.emit(Effect::AllStanding);
        }
        let change = if !before.is_empty() && before.is_subset(nodes) {
            "the returned nodes are added to the expected votes"
        } else {
            "the lost nodes are dropped from the expected votes"
        };
        let text = format!("{change}: {expected} votes are expected");
        cx.event(text, EventData::ExpectedVotes { expected, needed });
    }

    /// Quorum is lost as soon as the connected members lack it, without any agreement (invariant S2 in protocol.md).
    pub(super) fn check_quorum(&mut self, cx: &mut Context) {
        let Some(view) = &self.view else { return };
        if self.view_state.quorum_lost || !view.quorum.quorate {
            return;
        }
        let connected = self.connected_peers(cx);
        // A view that this node has not promised does not contain it.
        let promised = (self.promised.counter, self.promised.proposer);
        let has_moved_on = |id: &NodeId| self.net.rows.get(id).is_some_and(|row| row.beacon.view > promised);
        // After a new corosync.conf, the next view will count all connected nodes.
        let mut present = if view.corosync == cx.config.corosync.version {
            view.ids().intersection(&connected).copied().filter(|id| !has_moved_on(id)).collect()
        } else {
            connected
        };
        present.insert(cx.me());
        if !self.have_quorum(cx, &present) {
            self.view_state.quorum_lost = true;
            if self.await_vote(cx, &present) {
                return;
            }
            cx.event("quorum lost", EventData::Quorum { quorate: false, votes: None, needed: None });
            cx.emit(Effect::QuorumLost);
        }
    }
}

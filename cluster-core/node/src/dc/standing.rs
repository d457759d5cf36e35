//! last_man_standing: after a time without them, the votes of lost nodes count no longer, so that the
//! cluster can lose one node after the other. Those who come back count again.
//!
//! Either is ordered twice. After the first time a quorum needs the old count and the new one; the second, after which
//! the new one is enough, comes when all members have the first, and their disks have this view. Otherwise one that is
//! cut off or loses power in that moment would have quorum by the old count, beside the others.

use crate::quorum::standing::{self, Change};
use crate::replica::entry::Entry;
use crate::{Bug, Node, NodeId, quorum};
use serde_json::json;
use std::collections::BTreeSet;

impl Node {
    /// When the votes are to be counted anew; `None`: nothing is to change, or not yet.
    pub(crate) fn standing_deadline(&self) -> Option<u64> {
        self.next_standing().map(|(at, _)| at)
    }

    fn next_standing(&self) -> Option<(u64, BTreeSet<NodeId>)> {
        let view = self.view().filter(|view| view.dc == self.me() && !self.has_bug(Bug::NeverCountsAnew))?;
        let change = standing::change(&self.config, &self.quorum, &view.quorum, &view.ids())?;
        let is_noted = || self.who_owes_notes(view).is_empty() || self.has_bug(Bug::CountsAnewUnnoted);
        let waits = self.dc.as_ref()?.standing.is_some_and(|first| !self.all_have(first) || !is_noted());
        if waits || self.membership.quorum_lost {
            return None;
        }
        let began = self.membership.installed_at;
        Some(match change {
            Change::TakeBack(nodes) => (began, nodes),
            Change::GiveUp(nodes) => (began + self.config.corosync.quorum.window_ms(), nodes),
        })
    }

    pub(super) fn tick_standing(&mut self) {
        let Some((_, nodes)) = self.next_standing().filter(|(at, _)| self.now.mono_ms >= *at) else { return };
        let is_first = self.quorum.next_standing != nodes;
        self.order(Entry::Standing { nodes });
        let first = is_first.then(|| self.ask_for_receipts());
        self.dc.iter_mut().for_each(|dc| dc.standing = first);
    }

    /// Ordered in the view: all members do the same.
    pub(crate) fn count_standing(&mut self, nodes: &BTreeSet<NodeId>) {
        let Some(members) = self.view().map(|view| view.ids()) else { return };
        if self.quorum.next_standing != *nodes && !self.has_bug(Bug::CountsAnewUnheard) {
            self.quorum.next_standing.clone_from(nodes);
            return self.remember_boot();
        }
        let before = std::mem::replace(&mut self.quorum.standing, nodes.clone());
        let verdict = quorum::judge(&self.config, &self.quorum, &members);
        let (expected, needed) = (verdict.expected, verdict.quorum);
        if let Some(view) = &mut self.membership.view {
            view.quorum = verdict;
        }
        self.remember_boot();
        if standing::do_all_stand(&self.config, &self.quorum, &members) {
            self.replica.disk.beside.standing_changed_in = Default::default();
            self.persist_newest();
        }
        let what = if !before.is_empty() && before.is_subset(nodes) {
            "the returned nodes are added to the expected votes"
        } else {
            "the lost nodes are dropped from the expected votes"
        };
        let text = format!("{what}: {expected} votes are expected");
        self.event("quorum", text, json!({"expected": expected, "needed": needed}));
    }
}

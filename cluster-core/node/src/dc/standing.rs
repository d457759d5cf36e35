//! last_man_standing: after a time without them, the votes of lost nodes count no longer, so that the
//! cluster can lose one node after the other.
//!
//! It is ordered twice. After the first time a quorum needs the old count and the new one; the second, after which
//! the new one is enough, comes when all members have the first. Otherwise one that is cut off in that moment would
//! have quorum with those who were given up, beside the others.

use crate::replica::entry::Entry;
use crate::{Bug, Node, NodeId, quorum};
use serde_json::json;
use std::collections::BTreeSet;

impl Node {
    /// When the votes are to be counted anew; `None`: there is nothing to give up.
    pub(crate) fn standing_deadline(&self) -> Option<u64> {
        let view = self.view().filter(|view| view.dc == self.me() && !self.has_bug(Bug::NeverCountsAnew))?;
        let waits = self.dc.as_ref()?.standing.is_some_and(|first| !self.all_have(first));
        let due = !waits && !self.membership.quorum_lost && quorum::stands(&self.config, &view.quorum);
        due.then(|| self.membership.installed_at + self.config.corosync.quorum.window_ms())
    }

    pub(super) fn tick_standing(&mut self) {
        let is_due = self.standing_deadline().is_some_and(|at| self.now.mono_ms >= at);
        let Some(nodes) = self.view().filter(|_| is_due).map(|view| view.ids()) else { return };
        self.order(Entry::Standing { nodes });
        if self.dc.as_ref().is_some_and(|dc| dc.standing.is_none()) {
            let first = self.ask_for_receipts();
            self.dc.iter_mut().for_each(|dc| dc.standing = Some(first));
        }
    }

    /// Ordered in the view: all members do the same.
    pub(crate) fn count_standing(&mut self, nodes: &BTreeSet<NodeId>) {
        let Some(view) = self.view_id() else { return };
        self.replica.disk.beside.gave_up_in = view;
        self.persist_newest();
        if self.quorum.next_standing != *nodes && !self.has_bug(Bug::CountsAnewUnheard) {
            self.quorum.next_standing.clone_from(nodes);
            return self.remember_boot();
        }
        self.quorum.standing.clone_from(nodes);
        let verdict = quorum::judge(&self.config, &self.quorum, nodes);
        let (expected, needed) = (verdict.expected, verdict.quorum);
        if let Some(view) = &mut self.membership.view {
            view.quorum = verdict;
        }
        self.remember_boot();
        let text = format!("the lost nodes do not count any longer: {expected} votes are expected");
        self.event("quorum", text, json!({"expected": expected, "needed": needed}));
    }
}

//! last_man_standing: after a time without them, the votes of lost nodes count no longer, so that the
//! cluster can lose one node after the other.

use crate::replica::entry::Entry;
use crate::{Bug, Node, NodeId, quorum};
use serde_json::json;
use std::collections::BTreeSet;

impl Node {
    /// When the votes are to be counted anew; `None`: there is nothing to give up.
    pub(crate) fn standing_deadline(&self) -> Option<u64> {
        let view = self.view().filter(|view| view.dc == self.me() && !self.has_bug(Bug::NeverCountsAnew))?;
        let due = !self.membership.quorum_lost && quorum::stands(&self.config, &view.quorum);
        due.then(|| self.membership.installed_at + self.config.corosync.quorum.window_ms())
    }

    pub(super) fn tick_standing(&mut self) {
        if self.standing_deadline().is_some_and(|at| self.now.mono_ms >= at) {
            let nodes = self.view().map(|view| view.ids()).unwrap_or_default();
            self.order(Entry::Standing { nodes });
        }
    }

    /// Ordered in the view: all members do the same.
    pub(crate) fn count_standing(&mut self, nodes: &BTreeSet<NodeId>) {
        self.quorum.standing.clone_from(nodes);
        let Some(ids) = self.view().map(|view| view.ids()) else { return };
        let verdict = quorum::judge(&self.config, &self.quorum, &ids);
        let (expected, needed) = (verdict.expected, verdict.quorum);
        if let Some(view) = &mut self.membership.view {
            view.quorum = verdict;
            self.replica.disk.beside.gave_up_in = view.id;
        }
        self.persist_newest();
        self.remember_boot();
        let text = format!("the lost nodes do not count any longer: {expected} votes are expected");
        self.event("quorum", text, json!({"expected": expected, "needed": needed}));
    }
}

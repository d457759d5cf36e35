//! What the disks of its members must have of a view before it is relied on.
//!
//! A view is installed without waiting for any disk, for a slow one must not hold up a failover. But a member that
//! loses power has only its disk. Without the number of the view it could agree to a later view with a lower one, and
//! what is acknowledged there would lose against what was only prepared here. So the configuration is not from a
//! view, and is not changed in it, before a quorum of disks has its number. Mostly they have: numbers are set aside
//! in advance. That the tie breaker has moved, or who stands is to change, is noted likewise, and each member says with
//! its beats what it owes.

use super::view::View;
use crate::wire::FlushState;
use crate::{Bug, Node, NodeId, quorum};
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// Whether a view that is being made begins [unnoted](super::Membership::unnoted). A pair goes by no numbers.
    pub(super) fn begins_unnoted(&self, view: &View, states: &BTreeMap<NodeId, FlushState>) -> bool {
        let owing = states.iter().filter(|(_, state)| state.owes_note).map(|(id, _)| *id).collect();
        view.quorum.quorate
            && self.partner().is_none()
            && !self.is_quorum_without(view, &owing)
            && !self.has_bug(Bug::ReliesOnUnnotedViews)
    }

    fn is_quorum_without(&self, view: &View, these: &BTreeSet<NodeId>) -> bool {
        let votes = quorum::votes(&self.config);
        let others = view.members.keys().filter(|id| !these.contains(id));
        others.filter_map(|id| votes.get(id)).sum::<u32>() >= view.quorum.quorum
    }

    /// Members that have not said yet that their disks have the view.
    pub(crate) fn who_owes_notes(&self, view: &View) -> BTreeSet<NodeId> {
        let own = self.beacon_now();
        let has_noted = |id: &NodeId| {
            let beacon = if *id == self.me() { Some(&own) } else { self.net.rows.get(id).map(|r| &r.beacon) };
            beacon.is_some_and(|beacon| beacon.view == own.view && !beacon.owes_note)
        };
        view.members.keys().copied().filter(|id| !has_noted(id)).collect()
    }

    pub(super) fn see_notes(&mut self) {
        let is_open = self.membership.unnoted || self.quorum.tie_unnoted;
        let Some(view) = self.view().filter(|view| is_open && view.quorum.quorate) else { return };
        let owing = self.who_owes_notes(view);
        if self.is_quorum_without(view, &owing) {
            self.rely_on_view();
        }
        if owing.is_empty() && std::mem::take(&mut self.quorum.tie_unnoted) {
            self.remember_boot();
        }
    }

    /// Enough disks have its number: this node has seen that, or the coordinator, who prepares a change.
    pub(crate) fn rely_on_view(&mut self) {
        if let Some(view) = self.view_id().filter(|_| std::mem::take(&mut self.membership.unnoted)) {
            self.replica.disk.beside.since = view;
        }
    }
}

//! How the DC applies `no-quorum-policy=freeze` and `fence`.
//!
//! A frozen partition keeps and recovers its resources, but starts no others. The scheduler would also recover a
//! resource whose probe failed; that is prevented, because it may run in the other partition.

use super::Reads;
use crate::Cib;
use crate::replica::status::{History, NodeState, Status};
use rhapsody_cib::NoQuorumPolicy;
use std::collections::BTreeSet;

impl Reads<'_> {
    fn is_frozen(&self) -> bool {
        self.options().no_quorum_policy() == NoQuorumPolicy::Freeze && !self.quorate()
    }

    /// Shows members that never had quorum in this incarnation as in standby. The other partition considers them down,
    /// and would take over without fencing them.
    pub(super) fn standby_newcomers(&self, status: &mut Status) {
        let is_active = NodeState::has_active_service;
        if !self.is_frozen() || !status.nodes.values().any(|state| state.member && is_active(state)) {
            return;
        }
        for (id, state) in status.nodes.iter_mut().filter(|(_, state)| state.member && !is_active(state)) {
            let had_quorum = self.net().rows.get(id).is_some_and(|row| row.beacon.counted);
            if !had_quorum {
                state.set_attribute("standby", Some("on"));
            }
        }
    }

    /// The resources that a frozen partition must not start, because no member is known to have run them.
    pub(super) fn frozen_resources(&self) -> BTreeSet<String> {
        let Some(view) = self.view().filter(|_| self.is_frozen()) else {
            return BTreeSet::new();
        };
        let nodes = self.status().nodes.iter().filter(|(id, _)| view.members.contains_key(id));
        let histories: Vec<_> = nodes.flat_map(|(_, state)| &state.resources).collect();
        // A resource that has migrated to the other partition belongs to that partition.
        let has_migrated_away = |history: &History| {
            let endpoints = history.departure().and_then(|record| record.migration.as_ref());
            let target = endpoints.and_then(|(_, target)| self.id_of(target));
            target.is_some_and(|target| !view.members.contains_key(&target))
        };
        let active_here: BTreeSet<&String> = histories
            .iter()
            .filter(|(_, history)| history.shows_active() && !has_migrated_away(history))
            .map(|(id, _)| *id)
            .collect();
        histories.iter().map(|(id, _)| *id).filter(|id| !active_here.contains(id)).cloned().collect()
    }

    /// Sets `no-quorum-panic`, without which the scheduler treats `no-quorum-policy=fence` as `stop`. As with
    /// Pacemaker, quorum must have existed first. The attribute is not set if the other nodes shut down cleanly, or
    /// once fencing has failed, because the resources would then never stop.
    pub(super) fn allow_self_fencing(&self, cib: &mut Cib) {
        let has_lost_quorum = self.had_quorum() && !self.quorate();
        let has_lost_nodes =
            self.status().nodes.values().any(|state| !state.member && state.expected && !state.detached);
        let has_fencing_failed = self.fencer.has_failed_since(self.installed_at());
        if has_lost_quorum && has_lost_nodes && !has_fencing_failed {
            let root = cib.root();
            cib.set_attr(root, "no-quorum-panic", "1");
        }
    }
}

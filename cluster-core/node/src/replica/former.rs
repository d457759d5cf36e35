//! The facts of earlier configurations that are still needed: how deleted resources are stopped, and which maintenance
//! has just ended.
//!
//! Every member keeps them, because any may become the DC or have to stop its resources alone.

use super::config::Configuration;
use super::status::{History, NodeState};
use super::{Context, Replica, Replicated};
use crate::resources::relations::{StopOrder, stop_order};
use crate::resources::settings::{Unmanaged, stop_timeout_ms};
use crate::resources::{base, primitives};
use crate::{NodeId, Start, kept};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const KEY: &str = "deleted";

#[derive(Default)]
pub(super) struct Former {
    deleted: Arc<Deleted>,
    /// The resources that were unmanaged before the last change. A view that brings no change clears it.
    pub unmanaged: Unmanaged,
}

/// The stop settings of deleted resources, to which the scheduler gives no order and the default timeout.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Deleted {
    /// The stop timeout of each deleted primitive; 0 if it had none.
    stop_timeouts_ms: BTreeMap<String, u64>,
    /// The stop order in the configurations that contained them.
    pub order: StopOrder,
}

impl Deleted {
    pub fn is_empty(&self) -> bool {
        self.stop_timeouts_ms.is_empty()
    }

    /// Takes a resource that has stopped everywhere out of the order, and keeps the order of the others.
    fn bypass(&mut self, id: &str) {
        let before = self.order.remove(id).unwrap_or_default();
        for earlier in self.order.values_mut() {
            if earlier.remove(id) {
                earlier.extend(before.iter().cloned());
            }
        }
    }

    pub fn has(&self, history: &str) -> bool {
        self.stop_timeouts_ms.contains_key(base(history))
    }

    pub fn stop_timeout_ms(&self, history: &str) -> u64 {
        self.stop_timeouts_ms.get(base(history)).copied().unwrap_or(0)
    }
}

impl Replica {
    /// Puts a configuration in force, and keeps the stop settings of the resources that it deletes.
    pub(super) fn replace_committed(&mut self, cx: &mut Context, next: Configuration) {
        let old = std::mem::replace(&mut self.committed, next).cib;
        self.former.unmanaged = Unmanaged::of(&old, cx.wall_s());

        let configured: BTreeSet<&str> = primitives(&self.committed.cib).map(|(id, _)| id).collect();
        let has_history = |id: &str| {
            // `;` follows `:` in ASCII, so the range covers the id and all its instances.
            let is_on = |state: &NodeState| {
                state.resources.range(id.to_owned()..format!("{id};")).any(|(name, _)| base(name) == id)
            };
            self.status.nodes.values().any(is_on)
        };
        let mut deleted = Deleted::clone(&self.former.deleted);
        deleted.stop_timeouts_ms.retain(|id, _| !configured.contains(id.as_str()) && has_history(id));
        if deleted.is_empty() {
            deleted.order.clear();
        }
        let earlier_deleted = self.former.deleted.stop_timeouts_ms.keys();
        for id in earlier_deleted.filter(|id| !configured.contains(id.as_str()) && !has_history(id)) {
            deleted.bypass(id);
        }
        let mut removed = primitives(&old).filter(|(id, _)| !configured.contains(id)).peekable();
        if removed.peek().is_some() {
            deleted
                .stop_timeouts_ms
                .extend(removed.map(|(id, e)| (id.to_owned(), stop_timeout_ms(&old, e).unwrap_or(0))));
            for (id, earlier) in stop_order(&old) {
                deleted.order.entry(id).or_default().extend(earlier);
            }
        }
        if deleted != *self.former.deleted {
            cx.remember(KEY, (!deleted.is_empty()).then(|| kept::write(&deleted)));
            self.former.deleted = Arc::new(deleted);
        }
    }

    pub(super) fn restore_deleted(&mut self, start: &Start) {
        self.former.deleted =
            Arc::new(start.remembered.get(KEY).and_then(|bytes| kept::read(bytes)).unwrap_or_default());
    }

    pub fn deleted(&self) -> &Arc<Deleted> {
        &self.former.deleted
    }
}

impl<'a> Replicated<'a> {
    /// The histories of stopped resources whose maintenance the last change has ended. The service may have been
    /// started there manually, and no monitor would find it.
    pub fn unverified_after_maintenance(&self) -> Vec<(NodeId, &'a String, &'a History)> {
        let (before, mut histories) = (&self.replica.former.unmanaged, Vec::new());
        if *before == Unmanaged::default() {
            return histories;
        }
        let (current, nodes) = (Unmanaged::of(self.cib(), self.wall_s()), &self.status().nodes);
        let migrates = |id: &str| {
            nodes
                .iter()
                .any(|(node, state)| state.arrives_from(id).is_some() || self.is_between_halves(*node, id))
        };
        for (node, state) in
            nodes.iter().filter(|(_, state)| state.member && state.expected && !state.detached)
        {
            let name = self.name(*node);
            for (id, history) in
                state.resources.iter().filter(|(id, _)| before.has(&name, id) && !current.has(&name, id))
            {
                if history.class != "stonith" && history.shows_stopped() && !migrates(id) {
                    histories.push((*node, id, &**history));
                }
            }
        }
        histories
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_outlasts_a_resource_in_its_middle() {
        let order =
            |pairs: &[(&str, &str)]| pairs.iter().map(|(a, b)| ((*a).into(), [(*b).into()].into())).collect();
        let mut deleted = Deleted { order: order(&[("ip", "fs"), ("fs", "db")]), ..Deleted::default() };
        deleted.bypass("fs");
        assert_eq!(deleted.order, order(&[("ip", "db")]));
    }
}

//! Decides which halves of live migrations are rendered. [`migration`](super::migration) explains why the scheduler must
//! not see all of them.

use super::migration::{MIGRATE_FROM_SLOT, MIGRATE_TO_SLOT};
use super::render::Reader;
use super::status::{History, NodeState, OpRecord, Status};
use crate::NodeId;
use crate::ocf::{LAST_SLOT, OcfCode, Task};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The histories of all nodes, as one reader should see them.
#[derive(Clone, Copy)]
pub(super) struct Halves<'a> {
    pub status: &'a Status,
    pub names: &'a BTreeMap<NodeId, String>,
    pub reader: Reader,
}

impl<'a> Halves<'a> {
    /// The history of a resource on this node, as the reader should see it.
    pub fn history(
        self,
        node: &str,
        state: &NodeState,
        resource: &str,
        history: &'a History,
    ) -> Cow<'a, History> {
        let mut shown = Cow::Borrowed(history);
        if history.ops.contains_key(MIGRATE_TO_SLOT) && history.departure().is_none() {
            self.unpair(shown.to_mut(), MIGRATE_TO_SLOT);
        }
        let arrives_from = state.arrives_from(resource);
        if let Some(migrate_from) = history.ops.get(MIGRATE_FROM_SLOT)
            && !migrate_from.is_pending()
            && (arrives_from.is_some() || self.is_lone_failure(migrate_from, resource, node))
        {
            self.unpair(shown.to_mut(), MIGRATE_FROM_SLOT);
        }
        let Some(source) = arrives_from else { return shown };
        let ops = &mut shown.to_mut().ops;
        // The scheduler does not search for a half on a node that has left.
        let has_left = !(state.member || state.detached || state.expected);
        if let Some(migrate_to) = self.departure(resource, source, node).filter(|_| !has_left) {
            // All records here precede the migration, even if the two nodes' clocks disagree.
            ops.values_mut().for_each(|op| backdate(op, migrate_to.last_rc_change));
        } else {
            ops.insert(LAST_SLOT.to_owned(), interrupted_record(resource, source, history));
        }
        shown
    }

    /// The `migrate_to` of a migration between these nodes, if the source is online and has run nothing since.
    fn departure(self, resource: &str, source: &str, target: &str) -> Option<&'a OpRecord> {
        let (id, _) = self.names.iter().find(|(_, name)| *name == source)?;
        let state = self.status.nodes.get(id).filter(|state| state.member || state.detached)?;
        state.departure_of(resource).filter(|migrate_to| migrate_to.has_migration_target(target))
    }

    /// Whether this `migrate_from` has failed, and its source no longer shows the other half.
    fn is_lone_failure(self, migrate_from: &OpRecord, resource: &str, target: &str) -> bool {
        let Some((source, _)) = &migrate_from.migration else { return false };
        migrate_from.has_failed() && self.departure(resource, source, target).is_none()
    }

    /// Keeps the scheduler from pairing this record with the other node's. A failure still counts, and tools still see
    /// the record.
    fn unpair(self, history: &mut History, slot: &str) {
        match history.ops.get_mut(slot) {
            Some(op) if op.has_failed() || self.reader == Reader::Tools => op.migration = None,
            _ => {
                history.ops.remove(slot);
            }
        }
    }
}

/// Moves the time of the record, and of the one that it replaced, back to at most `time`.
fn backdate(op: &mut OpRecord, time: i64) {
    op.last_rc_change = op.last_rc_change.min(time);
    if let Some(previous) = &mut op.previous {
        backdate(previous, time);
    }
}

/// A record like that of a failed probe, so that the resource is stopped on the target before it is started anywhere.
fn interrupted_record(resource: &str, source: &str, history: &History) -> OpRecord {
    let results = history.ops.values().map(|op| op.previous.as_deref().unwrap_or(op));
    let last = results.max_by_key(|op| op.call_id).cloned().unwrap_or_default();
    let dc_uuid = last.transition_key.rsplit(':').next().unwrap_or_default();
    // Action 0 of transition 0, which expects the resource to be stopped.
    let transition_key = format!("0:0:{}:{dc_uuid}", OcfCode::NotRunning);
    OpRecord {
        key: format!("{resource}_monitor_0"),
        task: Task::Monitor,
        transition_key,
        call_id: last.call_id.saturating_add(1),
        rc: OcfCode::Error,
        last_rc_change: last.last_rc_change,
        digest: last.digest,
        exit_reason: format!("a migration from {source} was cut short"),
        ..OpRecord::default()
    }
}

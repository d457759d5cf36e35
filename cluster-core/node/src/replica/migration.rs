//! Tracks live migrations. Each is recorded in two histories, and either half may be lost or overwritten without the
//! other.
//!
//! The scheduler pairs the halves by the nodes' names and by their clocks, to the second. That fails in two ways. It
//! may pair halves of different migrations, and then restarts a healthy resource in every transition. And if the source
//! is fenced or has run later operations, it forgets that the resource has arrived at the target, so that it runs
//! twice.
//!
//! So the target sets an attribute before the source begins, to show that the resource may be there. And the scheduler
//! is shown only the halves that are still relevant.

use super::Replicated;
use super::render::Reader;
use super::status::{History, NodeState, OpRecord, Status};
use crate::NodeId;
use crate::ocf::{LAST_SLOT, OcfCode, Task};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The prefix of an attribute on the target, from `migrate_to` until an operation there settles the state. The value is
/// the source.
pub(crate) const ARRIVING: &str = "#arriving-";

const MIGRATE_TO_SLOT: &str = "migrate_to_0";
const MIGRATE_FROM_SLOT: &str = "migrate_from_0";

impl Replicated<'_> {
    /// Whether this `migrate_to` may still be running: it is pending on a member, or on a lost node that is not fenced
    /// yet.
    pub fn sends(&self, source: &NodeState, to: &OpRecord) -> bool {
        to.is_pending() && (source.member || (source.expected && self.options().fencing_enabled()))
    }

    /// Whether the source is still sending, or is lost and not fenced yet. The resource may then appear on the target
    /// after a stop or probe.
    pub fn may_yet_arrive(&self, target: &NodeState, resource: &str) -> bool {
        let source = target.arrives_from(resource).and_then(|name| self.id_of(name));
        source.and_then(|id| self.state_of(id)).is_some_and(|source| {
            let to = source.resources.get(resource).and_then(|history| history.ops.get(MIGRATE_TO_SLOT));
            to.is_some_and(|to| self.sends(source, to))
        })
    }

    /// Whether a migration to this node is running, or has left a source for which `remembers` is true. Without the
    /// target's history, the scheduler would assume that the resource is still on the source.
    pub fn is_migrating_to(&self, node: NodeId, resource: &str, remembers: impl Fn(NodeId) -> bool) -> bool {
        let nodes = &self.status().nodes;
        let arrives = || nodes.get(&node).is_some_and(|state| state.arrives_from(resource).is_some());
        let is_incoming = |(id, state): (&NodeId, &NodeState)| {
            let to = state.resources.get(resource).and_then(|history| history.departure());
            let to = to.filter(|to| {
                to.migration.as_ref().is_some_and(|(_, destination)| *destination == self.name(node))
            });
            state.member
                && to.is_some_and(|to| to.is_pending() || (!to.has_failed() && remembers(*id) && arrives()))
        };
        nodes.iter().any(is_incoming)
    }

    /// Whether the resource has left this node or is migrating to it, and no later operation has run for it there.
    pub fn is_between_halves(&self, node: NodeId, resource: &str) -> bool {
        let state = self.state_of(node);
        state.is_some_and(|state| {
            let to = state.resources.get(resource).and_then(|history| history.departure());
            state.arrives_from(resource).is_some() || to.is_some_and(|to| !to.has_failed())
        })
    }

    /// Whether the node's history has a migration away from it, however old.
    pub fn has_migrated_from(&self, node: NodeId, resource: &str) -> bool {
        let history = self.state_of(node).and_then(|state| state.resources.get(resource));
        history.is_some_and(|history| history.ops.contains_key(MIGRATE_TO_SLOT))
    }
}

impl NodeState {
    /// Clears the attributes after a clean shutdown. Arrivals are kept, because in maintenance those resources were not
    /// stopped.
    pub(crate) fn forget_attributes(&mut self) {
        self.attributes.retain(|name, _| name.starts_with(ARRIVING));
    }

    pub(crate) fn arrives_from(&self, resource: &str) -> Option<&str> {
        // Names that begin with `#` sort before `$`, so the other attributes need not be searched.
        let mut internal = self.attributes.iter().take_while(|(name, _)| name.as_str() < "$");
        internal
            .find(|(name, _)| name.strip_prefix(ARRIVING) == Some(resource))
            .map(|(_, source)| source.as_str())
    }
}

impl History {
    /// The `migrate_to` record, if no later operation has run for the resource on this node.
    pub(crate) fn departure(&self) -> Option<&OpRecord> {
        let to = self.ops.get(MIGRATE_TO_SLOT)?;
        let is_later = |op: &OpRecord| match (op.is_pending(), &op.previous) {
            (true, previous) => previous.as_ref().is_some_and(|op| op.call_id > to.call_id),
            (false, _) => op.call_id > to.call_id,
        };
        let is_over =
            [LAST_SLOT, MIGRATE_FROM_SLOT].iter().filter_map(|slot| self.ops.get(*slot)).any(is_later);
        (to.is_pending() || !is_over).then_some(to)
    }
}

/// Decides which halves of migrations a reader sees.
#[derive(Clone, Copy)]
pub(super) struct Halves<'a> {
    pub status: &'a Status,
    pub names: &'a BTreeMap<NodeId, String>,
    pub reader: Reader,
}

impl<'a> Halves<'a> {
    fn departure(self, resource: &str, source: &str, target: &str) -> Option<&'a OpRecord> {
        let (id, _) = self.names.iter().find(|(_, name)| *name == source)?;
        let state = self.status.nodes.get(id).filter(|state| state.member || state.detached)?;
        let to = state.resources.get(resource)?.departure()?;
        to.migration.as_ref().is_some_and(|(_, destination)| destination == target).then_some(to)
    }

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
        if let Some(from) = history.ops.get(MIGRATE_FROM_SLOT).filter(|from| !from.is_pending()) {
            let is_alone = |(source, _): &(String, String)| self.departure(resource, source, node).is_none();
            if arrives_from.is_some() || (from.has_failed() && from.migration.as_ref().is_some_and(is_alone))
            {
                self.unpair(shown.to_mut(), MIGRATE_FROM_SLOT);
            }
        }
        let Some(source) = arrives_from else { return shown };
        let ops = &mut shown.to_mut().ops;
        // The scheduler does not search for a half on a node that has left.
        let has_left = !(state.member || state.detached || state.expected);
        if let Some(to) = self.departure(resource, source, node).filter(|_| !has_left) {
            // All records here precede the migration, even if the two nodes' clocks disagree.
            ops.values_mut().for_each(|op| no_later_than(op, to.last_rc_change));
        } else {
            let left = interrupted_record(resource, source, history);
            ops.insert(LAST_SLOT.to_owned(), left);
        }
        shown
    }

    /// Keeps the scheduler from pairing this record with the other node's. A failure still counts, and tools still see
    /// the record.
    fn unpair(self, history: &mut History, slot: &str) {
        match history.ops.get_mut(slot) {
            Some(op) if op.has_failed() || self.reader == Reader::Tools => op.migration = None,
            _ => drop(history.ops.remove(slot)),
        }
    }
}

/// Moves the time of the record, and of the one that it replaced, back to at most `time`.
fn no_later_than(op: &mut OpRecord, time: i64) {
    op.last_rc_change = op.last_rc_change.min(time);
    if let Some(previous) = &mut op.previous {
        no_later_than(previous, time);
    }
}

/// A record like that of a failed probe (which expects exit code 7), so that the resource is stopped on the target
/// before it is started anywhere.
fn interrupted_record(resource: &str, source: &str, history: &History) -> OpRecord {
    let known = history.ops.values().map(|op| op.previous.as_deref().unwrap_or(op));
    let last = known.max_by_key(|op| op.call_id).cloned().unwrap_or_default();
    OpRecord {
        key: format!("{resource}_monitor_0"),
        task: Task::Monitor,
        transition_key: format!("0:0:7:{}", last.transition_key.rsplit(':').next().unwrap_or_default()),
        call_id: last.call_id + 1,
        rc: OcfCode::Error,
        last_rc_change: last.last_rc_change,
        digest: last.digest,
        exit_reason: format!("a migration from {source} was cut short"),
        ..OpRecord::default()
    }
}

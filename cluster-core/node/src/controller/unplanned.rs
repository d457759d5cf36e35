//! Holds a family back while one of its operations is in flight that the transition does not contain.
//!
//! The scheduler sees a resource with a pending stop, demote, promote or migration in its earlier state, and usually
//! schedules the same operation again. If it does not, as when a move is reverted, it could start the second member of
//! a group while the first stops. The operation's result then triggers a new transition.

use super::{Controller, OpKey, Reads};
use crate::bugs::planted;
use crate::ocf::Task;
use crate::resources::families::{Ties, Vertex};
use rhapsody_transition::{Action, Transition};
use std::collections::BTreeSet;

/// What waits for the operations in flight that change a role or migrate, and that a transition does not repeat.
#[derive(Default)]
pub(super) struct Unplanned {
    /// A migration may hang on a dead peer, so it blocks only its own resource.
    migrating: BTreeSet<String>,
    /// The resources that any other operation needs, or that need it.
    lines: BTreeSet<Vertex>,
    /// Such an operation is of a deleted resource, so nothing says what it was tied to.
    blocks_all: bool,
}

impl Unplanned {
    pub fn is_empty(&self) -> bool {
        self.migrating.is_empty() && self.lines.is_empty() && !self.blocks_all
    }
}

impl Controller {
    pub(super) fn unplanned_operations(&self, cx: &Reads, transition: &Transition) -> Unplanned {
        let is_planned = |(node, key): &OpKey| {
            transition
                .actions
                .iter()
                .any(|action| action.key == *key && cx.action_node(action) == Some(*node))
        };
        let in_flight = self.term.in_flight.iter().filter(|(key, op)| match op.task {
            Task::Stop | Task::Demote | Task::Promote | Task::MigrateFrom => !is_planned(key),
            // A migration with the same key may have another target.
            Task::MigrateTo => true,
            _ => false,
        });
        let mut unplanned = Unplanned::default();
        for (_, op) in in_flight.filter(|_| !planted!(OverlooksEarlierOperations)) {
            let families = self.families(cx);
            match families.vertex_of(&op.resource) {
                _ if op.task.is_migration() => _ = unplanned.migrating.insert(op.resource.clone()),
                Some(vertex) => unplanned.lines.extend(families.line_of(vertex, Ties::All)),
                None => unplanned.blocks_all = true,
            }
        }
        unplanned
    }

    /// Whether the action must wait for an unplanned operation. Without quorum, a stop waits only for a migration.
    pub(super) fn awaits_unplanned(&self, cx: &Reads, action: &Action, resource: &str) -> bool {
        let Some(unplanned) = self.phase.running().map(|running| &running.unplanned) else { return false };
        let task = Task::of(action);
        if unplanned.is_empty() || matches!(task, Task::Monitor | Task::Cancel) {
            return false;
        }
        let is_in_line = || match self.families(cx).vertex_of(resource) {
            Some(vertex) => unplanned.lines.contains(&vertex),
            None => !unplanned.lines.is_empty(),
        };
        unplanned.migrating.contains(resource)
            || ((cx.may_decide() || matches!(task, Task::Start | Task::Promote))
                && (unplanned.blocks_all || is_in_line()))
    }
}

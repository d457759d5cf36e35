//! Holds a transition back while an operation that it does not contain is in flight.
//!
//! The scheduler sees a resource with a pending stop, demote, promote or migration in its earlier state, and usually
//! schedules the same operation again. If it does not, as when a move is reverted, it could start the second member of
//! a group while the first stops. The operation's result then triggers a new transition.

use super::{Controller, InFlightOp, OpKey, Phase, Reads};
use crate::ocf::Task;
use rhapsody_transition::{Action, Transition};

impl Controller {
    /// The operations in flight that change a role or migrate, and that `transition` does not repeat.
    pub(super) fn unplanned_operations(&self, cx: &Reads, transition: &Transition) -> Vec<InFlightOp> {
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
        in_flight.map(|(_, op)| op.clone()).collect()
    }

    /// Whether the action must wait for an unplanned operation. A migration may hang on a dead peer, so it blocks only
    /// its own resource. Without quorum, stops never wait.
    pub(super) fn awaits_unplanned(&self, cx: &Reads, action: &Action, resource: &str) -> bool {
        let blocks_action = |op: &InFlightOp| {
            if op.task.is_migration() {
                op.resource == resource
            } else {
                cx.may_decide() || matches!(Task::of(action), Task::Start | Task::Promote)
            }
        };
        !matches!(Task::of(action), Task::Monitor | Task::Cancel)
            && matches!(&self.phase, Phase::Running { unplanned, .. } if unplanned.iter().any(blocks_action))
    }
}

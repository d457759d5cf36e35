//! The operations that the DC has requested, and whose results it awaits. They outlive their transition.

use super::aborts::DRAIN_MS;
use super::{Context, Controller, Reads};
use crate::NodeId;
use crate::membership::ViewInstalled;
use crate::ocf::Task;
use crate::replica::entry::Outcome;
use crate::replica::status::OpRecord;
use crate::transition::op_key;
use crate::transition::runner::Occupancy;
use rhapsody_protocol::EventData;

/// Added to an operation's timeout, for the network and the node's queue.
pub(super) const GRACE_MS: u64 = 10_000;
/// When an operation of an earlier view is first checked for being lost. Its own timeout is not in the status.
const ADOPTED_TIMEOUT_MS: u64 = 60_000;

/// The node of an operation, and its [`op_key`].
pub(super) type OpKey = (NodeId, String);

#[derive(Debug, Clone)]
pub(super) struct InFlightOp {
    pub transition_key: String,
    /// When the operation counts as lost.
    pub deadline: u64,
    pub resource: String,
    pub task: Task,
    /// It was started in an earlier view.
    pub adopted: bool,
    /// 0 if it was adopted.
    pub requested_at: u64,
    /// It counts against the limit of the stops.
    pub is_release: bool,
    /// Until when its family waits for its result; `None` before the first change since its request.
    pub drains_until: Option<u64>,
}

impl InFlightOp {
    /// Whether the operation changes the state of its resource.
    pub fn changes_state(&self) -> bool {
        self.task.changes_state()
    }

    /// Counts the operation against the limits of its node, and of the cluster.
    pub fn occupy(&self, node: NodeId, occupancy: &mut Occupancy) {
        for taken in [occupancy.nodes.entry(node).or_default(), &mut occupancy.cluster] {
            taken.operations += 1;
            taken.releases += u32::from(self.is_release);
            taken.migrations += u32::from(self.task.is_migration());
        }
    }
}

impl Controller {
    pub(super) fn occupancy(&self) -> Occupancy {
        let mut occupancy = Occupancy::default();
        self.term.in_flight.iter().for_each(|((node, _), op)| op.occupy(*node, &mut occupancy));
        occupancy
    }

    /// The operations in flight on a node.
    pub(super) fn in_flight_on(&self, node: NodeId) -> impl Iterator<Item = &InFlightOp> {
        let from_node = self.term.in_flight.range((node, String::new())..);
        from_node.take_while(move |((op_node, _), _)| *op_node == node).map(|(_, op)| op)
    }

    /// Takes over the operations that the status shows as pending on the members of a new view.
    pub(super) fn adopt_operations(&mut self, cx: &Reads, installed: &ViewInstalled) {
        for (id, state) in &cx.status().nodes {
            if !cx.is_member(*id) || installed.at_rest.contains(id) {
                continue;
            }
            for (resource, op) in state.pending() {
                self.adopt_operation(cx, *id, resource, op);
            }
        }
    }

    /// Awaits a pending operation that this DC has not requested in this view.
    pub(super) fn adopt_operation(&mut self, cx: &Reads, node: NodeId, resource: &str, op: &OpRecord) {
        self.term.in_flight.entry((node, op.key.clone())).or_insert_with(|| InFlightOp {
            transition_key: op.transition_key.clone(),
            deadline: cx.now.mono_ms + ADOPTED_TIMEOUT_MS,
            resource: resource.to_owned(),
            task: op.task.clone(),
            adopted: true,
            requested_at: 0,
            is_release: matches!(op.task, Task::Stop | Task::Demote),
            drains_until: Some(cx.now.mono_ms + DRAIN_MS),
        });
    }

    /// Removes the operation that has ended with `outcome`. Returns true if it was in flight under the outcome's key.
    pub(super) fn remove_in_flight(&mut self, outcome: &Outcome) -> bool {
        let (record, in_flight) = (&outcome.record, &mut self.term.in_flight);
        let key = (outcome.node, op_key(&record.task, &record.key));
        let is_same_request =
            in_flight.get(&key).is_some_and(|op| op.transition_key == record.transition_key);
        if is_same_request {
            in_flight.remove(&key);
        } else {
            // The result was resent from the history, where a reload is recorded under another key.
            in_flight
                .retain(|(node, _), op| *node != outcome.node || op.transition_key != record.transition_key);
        }
        is_same_request
    }

    /// Declares overdue operations lost, unless they are still pending on their node. A node enforces the timeout
    /// itself and replaces a stalled executor, so a second request would only run the operation twice.
    pub(super) fn expire_operations(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let overdue = self.term.in_flight.iter().filter(|(_, op)| now >= op.deadline);
        let overdue: Vec<OpKey> = overdue.map(|(key, _)| key.clone()).collect();
        for key in overdue {
            let (node, operation) = (key.0, &key.1);
            let mut pending = cx.state_of(node).into_iter().flat_map(|state| state.pending());
            if let Some(op) = self.term.in_flight.get_mut(&key)
                && pending.any(|(_, record)| record.key == *operation)
            {
                op.deadline = now + GRACE_MS;
                continue;
            }
            self.term.in_flight.remove(&key);
            let text = format!("{} does not answer for {operation}", cx.name(node));
            cx.event(text.clone(), EventData::OperationLost { node: cx.name(node) });
            self.abort_transition(cx, &text);
        }
    }
}

//! Orders a transition after the operations that an earlier one has left in flight.
//!
//! The scheduler orders new actions after a pending operation only in some cases. It does not for `Serialize`
//! constraints, for ordered clones, or after a reload or migration. So the DC holds an action back while an earlier
//! operation runs on a resource that is ordered before or after the action's resource, however indirectly.
//!
//! For an operation that was adopted from an earlier view, this applies only to the cases that the scheduler misses.
//! Otherwise a slow start would delay the recovery from the loss of a node.

use super::{Controller, InFlightOp, OpKey, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::ocf::Task;
use crate::resources::base;
use crate::resources::families::{Ties, Vertex};
use crate::transition::op_key;
use rhapsody_transition::Action;
use std::collections::{BTreeMap, BTreeSet};

/// What was under way when a transition began, by the top-level resources that have to wait for it.
#[derive(Default)]
pub(super) struct Related {
    /// The operations that are awaited until their end.
    earlier: BTreeMap<Vertex, Vec<EarlierOp>>,
    /// The operations that are awaited for a moment after an abort. Their results bring a new transition.
    draining: BTreeMap<Vertex, Vec<EarlierOp>>,
    /// The operations on resources that are no longer configured, by the nodes that they concern. The probes there wait
    /// for them: such a resource may have been renamed, and a probe of the new name would miss it while it starts.
    removed: BTreeMap<NodeId, Vec<EarlierOp>>,
    /// The primitives that are [owed](super::owed) a notification.
    pub notified: BTreeSet<String>,
    /// The resources that wait for those notifications.
    behind_notified: BTreeSet<Vertex>,
}

#[derive(Clone)]
struct EarlierOp {
    key: OpKey,
    /// Distinguishes it from a later operation with the same key.
    transition_key: String,
}

impl Controller {
    /// Finds what a transition that is about to begin has to wait for.
    pub(super) fn related(&self, cx: &Reads) -> Related {
        let mut related = Related { notified: self.owed.resources(), ..Related::default() };
        for vertex in related.notified.iter().filter_map(|id| self.families(cx).vertex_of(id)) {
            related.behind_notified.extend(self.families(cx).line_of(vertex, Ties::Orders));
        }
        for (key, op) in self.term.in_flight.iter().filter(|_| !planted!(OverlooksEarlierOperations)) {
            let families = self.families(cx);
            let earlier = EarlierOp { key: key.clone(), transition_key: op.transition_key.clone() };
            let Some(vertex) = families.vertex_of(&op.resource) else {
                // Without quorum, no adopted operation is awaited.
                let is_awaited = op.changes_state() && (!op.adopted || cx.may_decide());
                let nodes = cx.status().nodes.keys().filter(|node| **node == key.0 || op.task.is_migration());
                for node in nodes.filter(|_| is_awaited) {
                    related.removed.entry(*node).or_default().push(earlier.clone());
                }
                continue;
            };
            let hold = |held: &mut BTreeMap<Vertex, Vec<EarlierOp>>, line: BTreeSet<Vertex>| {
                line.into_iter().for_each(|vertex| held.entry(vertex).or_default().push(earlier.clone()));
            };
            if op.drains_until.is_some_and(|until| cx.now.mono_ms < until) {
                hold(&mut related.draining, families.line_of(vertex, Ties::All));
            }
            if op.changes_state() {
                let line = families.line_of(vertex, Ties::Orders);
                let is_missed =
                    || families.has_serialized(&line) || cx.is_reload_or_viable_migration(key.0, op);
                if !op.adopted || (cx.may_decide() && is_missed()) {
                    hold(&mut related.earlier, line);
                }
            }
        }
        related
    }

    /// Whether the action must wait for an earlier transition's operation on a related resource.
    pub(super) fn awaits_related(&self, cx: &Reads, action: &Action, node: NodeId, resource: &str) -> bool {
        let Some(related) = self.phase.running().map(|running| &running.related) else { return false };
        let in_flight = |earlier: &EarlierOp| {
            self.term.in_flight.get(&earlier.key).filter(|op| op.transition_key == earlier.transition_key)
        };
        let task = Task::of(action);
        // An action that is in flight already must not wait for itself.
        let awaits = |awaited: Option<&Vec<EarlierOp>>| {
            awaited.into_iter().flatten().any(|earlier| in_flight(earlier).is_some())
                && !self.term.in_flight.contains_key(&(node, op_key(&task, &action.key)))
        };
        if action.is_probe() {
            return awaits(related.removed.get(&node));
        }
        if related.earlier.is_empty() && related.draining.is_empty() && related.notified.is_empty() {
            return false;
        }
        let Some(vertex) = self.families(cx).vertex_of(resource) else {
            return related.notified.contains(base(resource));
        };
        let mut draining = related.draining.get(&vertex).into_iter().flatten().filter_map(in_flight);
        related.behind_notified.contains(&vertex)
            || draining.any(|op| op.drains_until.is_some_and(|until| cx.now.mono_ms < until))
            // Monitors and cancellations change no state, so their order does not matter.
            || (!matches!(task, Task::Monitor | Task::Cancel) && awaits(related.earlier.get(&vertex)))
    }
}

impl Reads<'_> {
    /// Whether the operation is a reload, or a migration of which both nodes are members. Any other migration may hang
    /// until its timeout, and is not worth waiting for.
    fn is_reload_or_viable_migration(&self, node: NodeId, op: &InFlightOp) -> bool {
        let has_both_ends = || {
            let history = self.state_of(node)?.resources.get(&op.resource)?;
            let (source, target) = history.ops.get(&op.task.slot(0))?.migration.as_ref()?;
            Some(self.is_member(self.id_of(source)?) && self.is_member(self.id_of(target)?))
        };
        op.task.is_reload() || has_both_ends() == Some(true)
    }
}

#[cfg(test)]
mod tests {
    use crate::OpStatus;
    use crate::testing::{SingleNode, action};

    #[test]
    fn only_related_resources_wait_for_a_slow_operation() {
        let [a, b, c, d, e] =
            ["a", "b", "c", "d", "e"].map(|id| format!("<primitive id='{id}' class='lsb' type='x'/>"));
        for (id, waits) in [("b", true), ("c", true), ("d", true), ("e", false)] {
            let mut single = SingleNode::new(&format!(
                "<resources><group id='g'>{a}{b}</group>{c}{d}{e}</resources><constraints>\
                 <rsc_order id='o' first='d' then='c'/>\
                 <rsc_order id='p' first='c' then='g' kind='Serialize'/></constraints>"
            ));
            single.run_transition(vec![action(1, "start", "a", "")]);
            let slow = single.executing.pop().unwrap();
            single.run_transition(vec![action(1, "start", "a", ""), action(2, "start", id, "")]);
            assert_eq!(single.executing.is_empty(), waits, "{id}");
            single.finish(slow.id, OpStatus::Done, 0);
            assert_eq!(single.finish_last(0).resource.id, id);
        }
    }

    #[test]
    fn serialized_operations_and_reloads_are_awaited_across_views() {
        for (kind, task, waits) in
            [("Serialize", "start", true), ("Optional", "reload-agent", true), ("Optional", "start", false)]
        {
            let mut single = SingleNode::new(&format!(
                "<resources><primitive id='a'/><primitive id='b'/></resources>\
                 <constraints><rsc_order id='o' first='b' then='a' kind='{kind}'/></constraints>"
            ));
            single.run_transition(vec![action(1, task, "a", "")]);
            let slow = single.executing.pop().unwrap();
            let mut single = single.crash(&[slow.id]);
            single.advance(100_000);
            single.run_transition(vec![action(1, "start", "b", "")]);
            assert_eq!(single.executing.is_empty(), waits, "{kind} {task}");
        }
    }

    #[test]
    fn resource_renamed_during_start_is_probed_afterwards() {
        let mut single = SingleNode::new("<resources><primitive id='new' class='lsb' type='x'/></resources>");
        single.run_transition(vec![action(1, "start", "old", "")]);
        let slow = single.executing.pop().unwrap();
        single.run_transition(vec![action(1, "monitor", "new", "")]);
        assert!(single.executing.is_empty());
        single.finish(slow.id, OpStatus::Done, 0);
        single.run_transition(vec![action(1, "monitor", "new", "")]);
        assert_eq!(single.finish_last(0).resource.id, "new");
    }
}

//! Orders a transition after the operations that an earlier one has left in flight.
//!
//! The scheduler orders new actions after a pending operation only in some cases. It does not for `Serialize`
//! constraints, for ordered clones, or after a reload or migration. So the DC holds an action back while an earlier
//! operation runs on any resource that is ordered with the action's resource, however indirectly.
//!
//! For an operation that was adopted from an earlier view, this applies only to the cases that the scheduler misses.
//! Otherwise a slow start would delay the recovery from the loss of a node.

use super::{Controller, InFlightOp, OpKey, Phase, Reads};
use crate::NodeId;
use crate::ocf::Task;
use crate::resources::base;
use crate::resources::relations::{families, serialized};
use crate::transition::op_key;
use rhapsody_transition::Action;
use std::collections::{BTreeMap, BTreeSet};

/// The operations that a transition has to wait for. A family is a set of resources that are ordered with each other.
#[derive(Default)]
pub(super) struct Related {
    /// The family of each resource id. Related resources have the same number.
    families: BTreeMap<String, usize>,
    /// The operations that were in flight when the transition began, by family.
    earlier: BTreeMap<usize, Vec<EarlierOp>>,
    /// The operations on resources that are no longer configured. All probes wait for them: such a resource may have
    /// been renamed, and a probe of the new name would miss it while it starts.
    removed: Vec<EarlierOp>,
}

struct EarlierOp {
    key: OpKey,
    /// Distinguishes it from a later operation with the same key.
    transition_key: String,
}

impl Controller {
    /// Groups the operations in flight by the family of their resources, for a transition that is about to begin.
    pub(super) fn related(&self, cx: &Reads) -> Related {
        let in_flight = self.term.in_flight.iter();
        let mut in_flight = in_flight.filter(|(_, op)| op.changes_state()).peekable();
        let mut related = Related::default();
        if in_flight.peek().is_none() {
            return related;
        }
        related.families = families(cx.cib());
        let serialized: BTreeSet<usize> =
            serialized(cx.cib()).filter_map(|id| related.families.get(id).copied()).collect();
        for (key, op) in in_flight {
            let family = related.families.get(base(&op.resource)).copied();
            let holds_up_family =
                |family: usize| serialized.contains(&family) || cx.is_reload_or_viable_migration(key.0, op);
            // Without quorum, no adopted operation is awaited. With it, one on a deleted resource always is.
            let is_awaited = !op.adopted || (cx.may_decide() && family.is_none_or(holds_up_family));
            if is_awaited {
                let operations = match family {
                    Some(family) => related.earlier.entry(family).or_default(),
                    None => &mut related.removed,
                };
                operations.push(EarlierOp { key: key.clone(), transition_key: op.transition_key.clone() });
            }
        }
        related
    }

    /// Whether the action must wait for an earlier transition's operation on a related resource.
    pub(super) fn awaits_related(&self, action: &Action, node: NodeId, resource: &str) -> bool {
        let Phase::Running { related, .. } = &self.phase else { return false };
        let task = Task::of(action);
        let awaited = match task {
            Task::Monitor if action.interval_ms() == 0 => Some(&related.removed),
            // These change no state, so their order does not matter.
            Task::Monitor | Task::Cancel => None,
            _ => related.families.get(base(resource)).and_then(|family| related.earlier.get(family)),
        };
        let is_in_flight = |earlier: &EarlierOp| {
            self.term
                .in_flight
                .get(&earlier.key)
                .is_some_and(|op| op.transition_key == earlier.transition_key)
        };
        // An action that is in flight already must not wait for itself.
        awaited.into_iter().flatten().any(is_in_flight)
            && !self.term.in_flight.contains_key(&(node, op_key(&task, &action.key)))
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

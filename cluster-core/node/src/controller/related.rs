//! Orders a transition after the operations that an earlier one has left in flight.
//!
//! The scheduler keeps only some orderings with pending operations: not `Serialize`, not that of an ordered clone, and
//! none with a reload or migration. So a resource waits for operations on any resource that it is ordered with, however
//! indirectly. Operations of an earlier view are exempt, so that recovery waits only for what it needs.

use super::{Controller, Phase, Reads};
use crate::ocf::Task;
use crate::resources::base;
use crate::transition::op_key;
use crate::{Cib, NodeId};
use rhapsody_transition::Action;
use std::collections::BTreeMap;

type OpKey = (NodeId, String);

#[derive(Default)]
pub(super) struct Related {
    /// By id; the same number for those that are related.
    families: BTreeMap<String, usize>,
    /// What was under way when the transition began, with its transition key, by family.
    earlier: BTreeMap<usize, Vec<(OpKey, String)>>,
    /// Likewise, for deleted resources. One may have been renamed, and a probe would miss it while it starts.
    removed: Vec<(OpKey, String)>,
}

impl Controller {
    pub(super) fn related(&self, cx: &Reads) -> Related {
        let in_flight = self.term.in_flight.iter();
        let mut in_flight = in_flight.filter(|(_, op)| !op.adopted && op.changes(&op.resource)).peekable();
        let mut related = Related::default();
        if in_flight.peek().is_some() {
            related.families = families(cx.cib());
        }
        for (key, op) in in_flight {
            let earlier = match related.families.get(base(&op.resource)) {
                Some(family) => related.earlier.entry(*family).or_default(),
                None => &mut related.removed,
            };
            earlier.push((key.clone(), op.transition_key.clone()));
        }
        related
    }

    pub(super) fn awaits_related(&self, action: &Action, node: NodeId, resource: &str) -> bool {
        let Phase::Running { related, .. } = &self.phase else { return false };
        let earlier = related.families.get(base(resource)).and_then(|family| related.earlier.get(family));
        let is_in_flight = |(key, order): &(_, String)| {
            self.term.in_flight.get(key).is_some_and(|op| op.transition_key == *order)
        };
        let awaited = match Task::of(action) {
            Task::Monitor if action.interval_ms() == 0 => Some(&related.removed),
            Task::Monitor | Task::Cancel => None,
            _ => earlier,
        };
        awaited.into_iter().flatten().any(is_in_flight)
            && !self.term.in_flight.contains_key(&(node, op_key(&Task::of(action), &action.key)))
    }
}

/// Whatever one group, clone or order names is one family.
fn families(cib: &Cib) -> BTreeMap<String, usize> {
    let orders = cib.constraints().into_iter().flat_map(|all| cib.children_named(all, "rsc_order"));
    let tags = cib.configuration().and_then(|all| cib.child(all, "tags"));
    let wholes = [cib.resources(), tags].into_iter().flatten().flat_map(|all| cib.children(all));
    // Each number points to a later one of its family, or to itself.
    let (mut numbers, mut next) = (BTreeMap::<String, usize>::new(), Vec::new());
    for (number, tie) in wholes.chain(orders).enumerate() {
        next.push(number);
        for e in cib.descendants(tie) {
            let names: &[&str] = match cib.name(e) {
                "rsc_order" => &["first", "then"],
                "primitive" | "group" | "clone" | "master" | "resource_ref" | "tag" | "obj_ref" => &["id"],
                _ => &[],
            };
            for id in names.iter().filter_map(|name| cib.attr(e, name)) {
                let mut at = *numbers.entry(id.to_owned()).or_insert(number);
                while at != number {
                    at = std::mem::replace(&mut next[at], number);
                }
            }
        }
    }
    for at in (0..next.len()).rev() {
        next[at] = next[next[at]];
    }
    numbers.values_mut().for_each(|number| *number = next[*number]);
    numbers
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
            let mut one = SingleNode::new(&format!(
                "<resources><group id='g'>{a}{b}</group>{c}{d}{e}</resources><constraints>\
                 <rsc_order id='o' first='d' then='c'/><rsc_order id='p' first='c' then='g' kind='Serialize'/></constraints>"
            ));
            one.plan(vec![action(1, "start", "a", "")]);
            let slow = one.executes.pop().unwrap();
            one.plan(vec![action(1, "start", "a", ""), action(2, "start", id, "")]);
            assert_eq!(one.executes.is_empty(), waits, "{id}");
            one.ended(slow.id, OpStatus::Done, 0);
            assert_eq!(one.ends(0).resource.id, id);
        }
    }

    #[test]
    fn resource_renamed_during_start_is_probed_afterwards() {
        let mut one = SingleNode::new("<resources><primitive id='new' class='lsb' type='x'/></resources>");
        one.plan(vec![action(1, "start", "old", "")]);
        let slow = one.executes.pop().unwrap();
        one.plan(vec![action(1, "monitor", "new", "")]);
        assert!(one.executes.is_empty());
        one.ended(slow.id, OpStatus::Done, 0);
        one.plan(vec![action(1, "monitor", "new", "")]);
        assert_eq!(one.ends(0).resource.id, "new");
    }
}

//! The scheduler keeps an order among the actions of one plan. With what an earlier plan has begun it keeps only some:
//! not `Serialize`, nor that of an ordered clone, nor any with a reload or a migration. So resources that are ordered
//! with one that is being worked on, however remotely, wait for its end, as all do with Pacemaker.
//!
//! Not for what is from an earlier view: a node may be lost, and its recovery waits only for what it needs.

use super::fire::flight_key;
use crate::cleanup::base;
use crate::{Cib, Node, NodeId};
use rhapsody_transition::Action;
use std::collections::BTreeMap;

type FlightKey = (NodeId, String);

#[derive(Default)]
pub(super) struct Related {
    /// By id; the same number for those that are related.
    families: BTreeMap<String, usize>,
    /// What was under way when the plan began, with its transition key, by family.
    earlier: BTreeMap<usize, Vec<(FlightKey, String)>>,
    /// Likewise, of resources that are not configured any more. One may have a new name, and a probe by that name
    /// would not find what is only half started.
    removed: Vec<(FlightKey, String)>,
}

impl Node {
    /// For the plan that begins.
    pub(super) fn related(&self) -> Related {
        let flights = self.dc.iter().flat_map(|dc| &dc.flights);
        let mut flights =
            flights.filter(|(_, flight)| !flight.adopted && flight.changes(&flight.resource)).peekable();
        let mut related = Related::default();
        if flights.peek().is_some() {
            related.families = families(&self.replica.held.cib);
        }
        for (key, flight) in flights {
            let earlier = match related.families.get(base(&flight.resource)) {
                Some(family) => related.earlier.entry(*family).or_default(),
                None => &mut related.removed,
            };
            earlier.push((key.clone(), flight.transition_key.clone()));
        }
        related
    }

    pub(super) fn awaits_related(&self, action: &Action, node: NodeId, resource: &str) -> bool {
        let Some(dc) = &self.dc else { return false };
        let earlier =
            dc.related.families.get(base(resource)).and_then(|family| dc.related.earlier.get(family));
        let flies = |(key, order): &(_, String)| {
            dc.flights.get(key).is_some_and(|flight| flight.transition_key == *order)
        };
        let awaited = match action.task.as_str() {
            "monitor" if action.interval_ms() == 0 => Some(&dc.related.removed),
            "monitor" | "cancel" => None,
            _ => earlier,
        };
        awaited.into_iter().flatten().any(flies)
            && !dc.flights.contains_key(&(node, flight_key(&action.task, &action.key)))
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
    use crate::testing::{One, action};

    #[test]
    fn only_what_is_related_to_a_slow_operation_awaits_it() {
        let [a, b, c, d, e] =
            ["a", "b", "c", "d", "e"].map(|id| format!("<primitive id='{id}' class='lsb' type='x'/>"));
        for (id, waits) in [("b", true), ("c", true), ("d", true), ("e", false)] {
            let mut one = One::new(&format!(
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
    fn what_is_renamed_while_it_starts_is_looked_for_afterwards() {
        let mut one = One::new("<resources><primitive id='new' class='lsb' type='x'/></resources>");
        one.plan(vec![action(1, "start", "old", "")]);
        let slow = one.executes.pop().unwrap();
        one.plan(vec![action(1, "monitor", "new", "")]);
        assert!(one.executes.is_empty());
        one.ended(slow.id, OpStatus::Done, 0);
        one.plan(vec![action(1, "monitor", "new", "")]);
        assert_eq!(one.ends(0).resource.id, "new");
    }
}

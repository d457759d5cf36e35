//! Finds the resources that the configuration orders relative to each other.

use super::{primitives, top_level};
use crate::Cib;
use rhapsody_cib::constraints::{self, Action, Order, OrderKind};
use rhapsody_cib::{Element, boolean, nvpair};
use std::collections::{BTreeMap, BTreeSet};

/// The resources whose operations exclude each other without depending on each other: by `Serialize`, or in an ordered
/// clone.
pub(crate) fn serialized(cib: &Cib) -> impl Iterator<Item = &str> {
    let serializing_orders = constraints::orders(cib).filter(|order| {
        let mut kinds = order.sets().map(|set| set.order_kind()).chain([order.order_kind()]);
        kinds.any(|kind| kind.value() == Some(OrderKind::Serialize))
    });
    let in_orders =
        serializing_orders.flat_map(|order| order.first().resource().into_iter().chain(order.set_members()));
    let by_default = cib.section("rsc_defaults").and_then(|defaults| is_ordered(cib, defaults));
    let ordered_clones = top_level(cib).filter(move |e| {
        matches!(cib.name(*e), "clone" | "master") && is_ordered(cib, *e).or(by_default) == Some(true)
    });
    in_orders.chain(ordered_clones.filter_map(|clone| cib.attr(clone, "id")))
}

/// For each primitive, the primitives that are stopped directly before it.
pub(crate) type StopOrder = BTreeMap<String, BTreeSet<String>>;

/// The stop order that the groups and the order constraints imply.
pub(crate) fn stop_order(cib: &Cib) -> StopOrder {
    let primitives_by_id = primitives_by_id(cib);
    let primitives_of = |id: &str| primitives_by_id.get(id).into_iter().flatten().map(|id| (*id).to_owned());
    let mut order = StopOrder::new();
    for (earlier, later) in stop_pairs(cib) {
        for later in primitives_of(later) {
            order.entry(later).or_default().extend(primitives_of(earlier));
        }
    }
    order
}

/// Pairs of ids, of which the first is stopped before the second.
fn stop_pairs(cib: &Cib) -> Vec<(&str, &str)> {
    let mut pairs = Vec::new();
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    for group in elements.filter(|e| cib.name(*e) == "group" && is_ordered(cib, *e) != Some(false)) {
        // A group stops from its last member to its first.
        pairs.extend(child_ids(cib, group, "primitive").windows(2).map(|members| (members[1], members[0])));
    }
    for order in
        constraints::orders(cib).filter(|order| order.order_kind().value() != Some(OrderKind::Serialize))
    {
        let is_symmetrical = order.symmetrical().value() != Some(false);
        for (first, then) in steps(order) {
            if first.is_stop && then.is_stop {
                pairs.push((first.id, then.id));
            } else if !first.is_stop && !then.is_stop && is_symmetrical {
                pairs.push((then.id, first.id));
            }
        }
    }
    pairs
}

/// One side of an order constraint.
#[derive(Clone, Copy)]
struct Step<'a> {
    id: &'a str,
    /// The action is `stop` or `demote`.
    is_stop: bool,
}

/// The constraint as pairs of a `first` and a `then` step.
fn steps(order: Order<'_>) -> Vec<(Step<'_>, Step<'_>)> {
    let step = |id, action| Step { id, is_stop: matches!(action, Some(Action::Stop | Action::Demote)) };
    if let Some((first, then)) = order.first().resource().zip(order.then().resource()) {
        let action = order.first().action().value();
        return vec![(step(first, action), step(then, order.then().action().value().or(action)))];
    }
    let (mut pairs, mut previous) = (Vec::new(), Vec::new());
    for set in order.sets() {
        let set_steps: Vec<Step> = set.members().map(|id| step(id, set.action().value())).collect();
        // Each member of a sequential set is a stage of its own. Any other set is a single stage.
        let stage_len = if set.is_sequential() { 1 } else { usize::MAX };
        for stage in set_steps.chunks(stage_len) {
            pairs.extend(previous.iter().flat_map(|first| stage.iter().map(|then| (*first, *then))));
            previous = stage.to_vec();
        }
    }
    pairs
}

/// The primitives that each id of a resource, template or tag stands for.
pub(crate) fn primitives_by_id(cib: &Cib) -> BTreeMap<&str, Vec<&str>> {
    let mut by_id = BTreeMap::<&str, Vec<&str>>::new();
    for (id, primitive) in primitives(cib) {
        let with_ancestors = std::iter::successors(Some(primitive), |e| cib.parent(*e));
        for owner in with_ancestors.filter_map(|e| cib.attr(e, "id")).chain(cib.attr(primitive, "template")) {
            by_id.entry(owner).or_default().push(id);
        }
    }
    for tag in cib.section("tags").into_iter().flat_map(|tags| cib.children(tags)) {
        let Some(tag_id) = cib.attr(tag, "id") else { continue };
        let references = child_ids(cib, tag, "obj_ref");
        let tagged = references.into_iter().filter_map(|id| by_id.get(id)).flatten().copied().collect();
        by_id.insert(tag_id, tagged);
    }
    by_id
}

fn child_ids<'a>(cib: &'a Cib, parent: Element, kind: &str) -> Vec<&'a str> {
    cib.children_named(parent, kind).filter_map(|child| cib.attr(child, "id")).collect()
}

/// The meta attribute `ordered`, if it is set.
fn is_ordered(cib: &Cib, owner: Element) -> Option<bool> {
    nvpair::value(cib, owner, "meta_attributes", "ordered").and_then(boolean::parse)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stop order with this `<rsc_order>`, as `EARLIER<LATER` pairs. The group `g` has `a` and `b`, and the tag `t`
    /// has `d`.
    fn stop_order_with(attributes: &str, content: &str) -> String {
        let xml = format!(
            "<cib><configuration><resources><group id='g'><primitive id='a'/><primitive id='b'/></group>\
             <primitive id='c'/><primitive id='d'/></resources>\
             <tags><tag id='t'><obj_ref id='d'/></tag></tags>\
             <constraints><rsc_order {attributes}>{content}</rsc_order></constraints></configuration></cib>"
        );
        let mut pairs = Vec::new();
        for (later, predecessors) in stop_order(&Cib::parse(&xml).unwrap()) {
            pairs.extend(predecessors.iter().map(|earlier| format!("{earlier}<{later}")));
        }
        pairs.join(" ")
    }

    #[test]
    fn groups_and_plain_constraints_give_a_stop_order() {
        for (attributes, expected) in [
            ("first='c' then='g'", "b<a a<c b<c"),
            ("first='c' then='t' first-action='promote' then-action='start'", "b<a d<c"),
            ("first='c' then='d' first-action='stop' symmetrical='false'", "b<a c<d"),
            ("first='c' then='d' symmetrical='false'", "b<a"),
            ("first='c' then='d' kind='Serialize'", "b<a"),
        ] {
            assert_eq!(stop_order_with(attributes, ""), expected, "{attributes}");
        }
    }

    #[test]
    fn resource_sets_give_a_stop_order() {
        let sets = "<resource_set sequential='false'>\
                    <resource_ref id='c'/><resource_ref id='d'/></resource_set>\
                    <resource_set><resource_ref id='a'/></resource_set>";
        assert_eq!(stop_order_with("", sets), "b<a a<c a<d");
    }
}

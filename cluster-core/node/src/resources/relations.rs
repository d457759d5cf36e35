//! Finds the resources that the configuration orders relative to each other.

use super::primitives;
use crate::Cib;
use rhapsody_cib::{Element, boolean, nvpair};
use std::collections::{BTreeMap, BTreeSet};

/// Numbers the families of related resources. All ids that one group, clone, tag or order constraint names are in one
/// family.
pub(crate) fn families(cib: &Cib) -> BTreeMap<String, usize> {
    let tags = cib.configuration().and_then(|all| cib.child(all, "tags"));
    let parents = [cib.resources(), tags].into_iter().flatten().flat_map(|all| cib.children(all));
    // A union-find: in `next`, each number points to a later one of its family, or to itself.
    let (mut numbers, mut next) = (BTreeMap::<String, usize>::new(), Vec::new());
    for (number, relation) in parents.chain(orders(cib)).enumerate() {
        next.push(number);
        for e in cib.descendants(relation) {
            let names: &[&str] = match cib.name(e) {
                "rsc_order" => &["first", "then"],
                "primitive" | "group" | "clone" | "master" | "resource_ref" | "tag" | "obj_ref" => &["id"],
                _ => &[],
            };
            for id in names.iter().filter_map(|name| cib.attr(e, name)) {
                let mut index = *numbers.entry(id.to_owned()).or_insert(number);
                while index != number {
                    index = std::mem::replace(&mut next[index], number);
                }
            }
        }
    }
    for index in (0..next.len()).rev() {
        next[index] = next[next[index]];
    }
    numbers.values_mut().for_each(|number| *number = next[*number]);
    numbers
}

/// The resources whose operations exclude each other without depending on each other: by `Serialize`, or in an ordered
/// clone.
pub(crate) fn serialized(cib: &Cib) -> impl Iterator<Item = &str> {
    let orders =
        orders(cib).filter(|order| cib.descendants(*order).any(|e| cib.attr(e, "kind") == Some("Serialize")));
    let named = orders
        .flat_map(|order| cib.descendants(order))
        .filter_map(|e| cib.attr(e, "first").or(cib.attr(e, "id")));
    let by_default = cib.section("rsc_defaults").and_then(|defaults| is_ordered(cib, defaults));
    let clones = cib.resources().into_iter().flat_map(|all| cib.children(all));
    let clones = clones.filter(move |e| {
        matches!(cib.name(*e), "clone" | "master") && is_ordered(cib, *e).or(by_default) == Some(true)
    });
    named.chain(clones.filter_map(|e| cib.attr(e, "id")))
}

/// For each primitive, the primitives that are stopped directly before it.
pub(crate) type StopOrder = BTreeMap<String, BTreeSet<String>>;

pub(crate) fn stop_order(cib: &Cib) -> StopOrder {
    let mut pairs = Vec::new();
    let groups = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
    for group in groups.filter(|e| cib.name(*e) == "group" && is_ordered(cib, *e) != Some(false)) {
        pairs.extend(ids(cib, group, "primitive").windows(2).map(|two| (two[1], two[0])));
    }
    for order in orders(cib).filter(|e| cib.attr(*e, "kind") != Some("Serialize")) {
        let is_symmetrical = cib.attr(order, "symmetrical").and_then(boolean::parse) != Some(false);
        for (first, then) in steps(cib, order) {
            match (first.is_stop, then.is_stop) {
                (true, true) => pairs.push((first.id, then.id)),
                (false, false) if is_symmetrical => pairs.push((then.id, first.id)),
                _ => {}
            }
        }
    }
    let members = members(cib);
    let primitives_of = |id: &str| members.get(id).into_iter().flatten().map(|id| (*id).to_owned());
    let mut order = StopOrder::new();
    for (earlier, later) in pairs {
        primitives_of(later).for_each(|later| order.entry(later).or_default().extend(primitives_of(earlier)));
    }
    order
}

/// One side of an order constraint.
#[derive(Clone, Copy)]
struct Step<'a> {
    id: &'a str,
    is_stop: bool,
}

/// The constraint as pairs of a `first` and a `then` step.
fn steps(cib: &Cib, order: Element) -> Vec<(Step<'_>, Step<'_>)> {
    let step = |id, action| Step { id, is_stop: matches!(action, Some("stop" | "demote")) };
    let attr = |name| cib.attr(order, name);
    if let Some((first, then)) = attr("first").zip(attr("then")) {
        let action = attr("first-action");
        return vec![(step(first, action), step(then, attr("then-action").or(action)))];
    }
    let (mut pairs, mut previous) = (Vec::new(), Vec::new());
    for set in cib.children_named(order, "resource_set") {
        let set_steps: Vec<Step> =
            ids(cib, set, "resource_ref").into_iter().map(|id| step(id, cib.attr(set, "action"))).collect();
        let is_sequential = cib.attr(set, "sequential").and_then(boolean::parse) != Some(false);
        for together in set_steps.chunks(if is_sequential { 1 } else { usize::MAX }) {
            pairs.extend(previous.iter().flat_map(|first| together.iter().map(|then| (*first, *then))));
            previous = together.to_vec();
        }
    }
    pairs
}

/// The primitives that each id of a resource, template or tag stands for.
fn members(cib: &Cib) -> BTreeMap<&str, Vec<&str>> {
    let mut members = BTreeMap::<_, Vec<_>>::new();
    for (id, primitive) in primitives(cib) {
        let lineage = std::iter::successors(Some(primitive), |e| cib.parent(*e));
        for whole in lineage.filter_map(|e| cib.attr(e, "id")).chain(cib.attr(primitive, "template")) {
            members.entry(whole).or_default().push(id);
        }
    }
    for tag in cib.section("tags").into_iter().flat_map(|all| cib.children(all)) {
        let tagged = ids(cib, tag, "obj_ref")
            .into_iter()
            .filter_map(|id| members.get(id))
            .flatten()
            .copied()
            .collect();
        members.extend(cib.attr(tag, "id").map(|id| (id, tagged)));
    }
    members
}

fn ids<'a>(cib: &'a Cib, parent: Element, kind: &'a str) -> Vec<&'a str> {
    cib.children_named(parent, kind).filter_map(|e| cib.attr(e, "id")).collect()
}

fn orders(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.constraints().into_iter().flat_map(|all| cib.children_named(all, "rsc_order"))
}

fn is_ordered(cib: &Cib, owner: Element) -> Option<bool> {
    nvpair::value(cib, owner, "meta_attributes", "ordered").and_then(boolean::parse)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_notation_gives_a_stop_order() {
        let set = "><resource_set sequential='false'><resource_ref id='c'/><resource_ref id='d'/></resource_set>\
                   <resource_set><resource_ref id='a'/></resource_set";
        for (order, expected) in [
            ("first='c' then='g'", "b<a a<c b<c"),
            ("first='c' then='t' first-action='promote' then-action='start'", "b<a d<c"),
            ("first='c' then='d' first-action='stop' symmetrical='false'", "b<a c<d"),
            ("first='c' then='d' symmetrical='false'", "b<a"),
            ("first='c' then='d' kind='Serialize'", "b<a"),
            (set, "b<a a<c a<d"),
        ] {
            let cib = Cib::parse(&format!(
                "<cib><configuration><resources><group id='g'><primitive id='a'/><primitive id='b'/></group>\
                 <primitive id='c'/><primitive id='d'/></resources><tags><tag id='t'><obj_ref id='d'/></tag></tags>\
                 <constraints><rsc_order {order}></rsc_order></constraints></configuration></cib>"
            ));
            let found = stop_order(&cib.unwrap());
            let pairs = found
                .iter()
                .flat_map(|(later, all)| all.iter().map(move |earlier| format!("{earlier}<{later}")));
            assert_eq!(pairs.collect::<Vec<_>>().join(" "), expected, "{order}");
        }
    }
}

//! Reads the orders and anti-colocations of a CIB as links between primitives.

use crate::cib::Cib;
use rhapsody_xml::Element;
use std::collections::BTreeSet;

/// An order or an anti-colocation between two primitives.
pub struct Link {
    pub first: String,
    pub then: String,
    /// Whether `then` waits for the promotion of `first`, and not for its start.
    pub needs_promoted: bool,
}

/// The mandatory, symmetrical orders before a start: those of constraints, between sets, and in groups.
pub fn orders(cib: &Cib) -> Vec<Link> {
    let mut links = Vec::new();
    for order in cib.elements("rsc_order").into_iter().filter(|&order| is_binding(cib, order)) {
        let needs_promoted = cib.attr(order, "first-action") == "promote";
        links.extend(expand(cib, cib.attr(order, "first"), cib.attr(order, "then"), needs_promoted));
        for sets in cib.elements_in(order, "resource_set").windows(2) {
            links.extend(between_sets(cib, sets[0], sets[1]));
        }
    }
    for group in cib.elements("group") {
        for members in cib.elements_in(group, "primitive").windows(2) {
            links.push(Link { first: cib.id(members[0]), then: cib.id(members[1]), needs_promoted: false });
        }
    }
    links
}

/// The colocations with the score `-INFINITY`.
pub fn anti_colocations(cib: &Cib) -> Vec<Link> {
    cib.elements("rsc_colocation")
        .into_iter()
        .filter(|&colocation| cib.attr(colocation, "score") == "-INFINITY")
        .flat_map(|colocation| {
            expand(cib, cib.attr(colocation, "rsc"), cib.attr(colocation, "with-rsc"), false)
        })
        .collect()
}

/// Returns `primitives` and all others that `links` connect to them, directly or indirectly.
pub fn connected<'a>(mut primitives: BTreeSet<&'a str>, links: &'a [Link]) -> BTreeSet<&'a str> {
    while let Some(link) = links
        .iter()
        .find(|link| primitives.contains(link.first.as_str()) != primitives.contains(link.then.as_str()))
    {
        primitives.extend([link.first.as_str(), link.then.as_str()]);
    }
    primitives
}

/// Whether an order is mandatory, symmetrical, and before a start. All three are the defaults.
fn is_binding(cib: &Cib, order: Element) -> bool {
    matches!(cib.attr(order, "kind"), "" | "Mandatory")
        && matches!(cib.attr(order, "then-action"), "" | "start")
        && cib.attr(order, "symmetrical") != "false"
}

fn between_sets(cib: &Cib, first_set: Element, then_set: Element) -> Vec<Link> {
    let needs_promoted = cib.attr(first_set, "action") == "promote";
    let mut links = Vec::new();
    for first in cib.doc.children(first_set) {
        for then in cib.doc.children(then_set) {
            links.extend(expand(cib, cib.attr(first, "id"), cib.attr(then, "id"), needs_promoted));
        }
    }
    links
}

/// Expands a relation between two resources into one link for each pair of their primitives.
fn expand(cib: &Cib, first_resource: &str, then_resource: &str, needs_promoted: bool) -> Vec<Link> {
    let mut links = Vec::new();
    for first in primitive_ids(cib, first_resource) {
        for then in primitive_ids(cib, then_resource) {
            links.push(Link { first: first.clone(), then, needs_promoted });
        }
    }
    links
}

fn primitive_ids(cib: &Cib, resource: &str) -> Vec<String> {
    let Some(resource) = cib.doc.by_id(resource) else { return Vec::new() };
    cib.elements_in(resource, "primitive").into_iter().map(|primitive| cib.id(primitive)).collect()
}

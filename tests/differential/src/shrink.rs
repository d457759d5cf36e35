//! Removes parts of a CIB for as long as it still shows a difference.

use crate::Result;
use crate::cib::Cib;
use rhapsody_xml::Element;

/// The elements that are tried for removal, the larger ones first.
const REMOVABLE_TAGS: [&str; 11] = [
    "clone",
    "group",
    "primitive",
    "node",
    "rsc_location",
    "rsc_ticket",
    "rsc_order",
    "rsc_colocation",
    "utilization",
    "nvpair",
    "op",
];

/// The attributes by which an element has an id or refers to one.
const ID_ATTRIBUTES: [&str; 7] = ["id", "rsc", "with-rsc", "first", "then", "node", "operation_key"];

/// Returns a CIB for which `still_differs` holds, and from which no single element can be removed.
pub fn shrink(mut cib: Cib, still_differs: impl Fn(&Cib) -> Result<bool>) -> Result<Cib> {
    let mut has_shrunk = true;
    while has_shrunk {
        has_shrunk = false;
        for tag in REMOVABLE_TAGS {
            for position in (0..cib.elements(tag).len()).rev() {
                // A removal can take other elements with it, so each one is looked up again.
                let smaller = cib.elements(tag).get(position).and_then(|&element| without(&cib, element));
                if let Some(smaller) = smaller
                    && still_differs(&smaller)?
                {
                    cib = smaller;
                    has_shrunk = true;
                }
            }
        }
    }
    Ok(cib)
}

/// Removes the element and all references to it. Returns `None` if the rest would not be a valid cluster.
fn without(cib: &Cib, element: Element) -> Option<Cib> {
    // Roles need a promotable clone, and a cluster without a fence device needs fencing disabled.
    if matches!(cib.attr(element, "name"), "promotable" | "stonith-enabled") {
        return None;
    }
    let mut cib = cib.clone();
    if cib.attr(element, "class") == "stonith" {
        cib.set_property("stonith-enabled", "false");
    }
    let root = cib.doc.root();
    let removed_ids = ids_to_remove(&cib, element)?;
    cib.remove_where(root, |cib, other| mentions_any(cib, other, &removed_ids));
    cib.remove_where(root, |cib, list| {
        matches!(cib.doc.name(list), "operations" | "resource_set") && !has_children(cib, list)
    });
    let is_valid = !cib.doc.descendants(root).any(|remaining| has_lost_all_resources(&cib, remaining));
    is_valid.then_some(cib)
}

/// Returns the ids in the subtree of `element`. For a monitor, it adds the key of the monitor's history.
fn ids_to_remove(cib: &Cib, element: Element) -> Option<Vec<String>> {
    let mut ids: Vec<String> =
        cib.doc.descendants(element).map(|inner| cib.id(inner)).filter(|id| !id.is_empty()).collect();
    if cib.doc.name(element) == "op" {
        let operations = cib.doc.parent(element)?;
        let primitive = cib.id(cib.doc.parent(operations)?);
        // Generated intervals are whole seconds, such as `10s`.
        let interval_ms = cib.attr(element, "interval").replace('s', "000");
        ids.push(format!("{primitive}_monitor_{interval_ms}"));
    }
    Some(ids)
}

fn mentions_any(cib: &Cib, element: Element, ids: &[String]) -> bool {
    let mut values = ID_ATTRIBUTES.iter().filter_map(|name| cib.doc.attr(element, name));
    values.any(|value| ids.iter().any(|id| id == value))
}

/// Whether `element` is a group or a clone without a primitive, or a constraint whose sets are all gone.
fn has_lost_all_resources(cib: &Cib, element: Element) -> bool {
    match cib.doc.name(element) {
        "group" | "clone" => cib.elements_in(element, "primitive").is_empty(),
        "rsc_order" | "rsc_colocation" => {
            !has_children(cib, element)
                && !cib.doc.has_attr(element, "rsc")
                && !cib.doc.has_attr(element, "first")
        }
        _ => false,
    }
}

fn has_children(cib: &Cib, element: Element) -> bool {
    cib.doc.children(element).next().is_some()
}

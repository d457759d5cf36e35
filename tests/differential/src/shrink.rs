//! Removes parts of a CIB for as long as it still shows a difference.

use crate::Result;
use crate::edit::Cib;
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

/// Returns a CIB for which `still_differs` holds, and from which no single element can be removed.
pub fn shrink(mut cib: Cib, still_differs: impl Fn(&Cib) -> Result<bool>) -> Result<Cib> {
    let mut has_shrunk = true;
    while std::mem::take(&mut has_shrunk) {
        for kind in REMOVABLE_TAGS {
            for position in (0..cib.all(kind).len()).rev() {
                let smaller = cib.all(kind).get(position).and_then(|&element| without(&cib, element));
                if let Some(smaller) = smaller
                    && still_differs(&smaller)?
                {
                    (cib, has_shrunk) = (smaller, true);
                }
            }
        }
    }
    Ok(cib)
}

/// Removes the element and all references to it. Returns `None` if the rest would not be a valid cluster.
fn without(cib: &Cib, element: Element) -> Option<Cib> {
    let (mut cib, root) = (cib.clone(), cib.0.root());
    if cib.attr(element, "name") == "promotable" || cib.attr(element, "name") == "stonith-enabled" {
        return None;
    }
    if cib.attr(element, "class") == "stonith" {
        cib.property("stonith-enabled", "false");
    }
    let mut removed_ids: Vec<String> =
        cib.0.descendants(element).map(|e| cib.id(e)).filter(|id| !id.is_empty()).collect();
    if cib.0.name(element) == "op" {
        let primitive = cib.id(cib.0.parent(cib.0.parent(element)?)?);
        // Also remove the monitor's history, whose key has the interval in milliseconds.
        removed_ids
            .push(format!("{primitive}_monitor_{}", cib.attr(element, "interval").replace('s', "000")));
    }
    cib.remove_where(root, |cib, e| {
        let references = ["id", "rsc", "with-rsc", "first", "then", "node", "operation_key"];
        references
            .iter()
            .filter_map(|name| cib.0.attr(e, name))
            .any(|id| removed_ids.iter().any(|removed| removed == id))
    });
    let is_empty = |cib: &Cib, e| cib.0.children(e).next().is_none();
    cib.remove_where(root, |cib, e| {
        ["operations", "resource_set"].contains(&cib.0.name(e)) && is_empty(cib, e)
    });
    let is_invalid = |e| match cib.0.name(e) {
        "group" | "clone" => cib.below(e, "primitive").is_empty(),
        "rsc_order" | "rsc_colocation" => {
            is_empty(&cib, e) && !cib.0.has_attr(e, "rsc") && !cib.0.has_attr(e, "first")
        }
        _ => false,
    };
    (!cib.0.descendants(root).any(is_invalid)).then_some(cib)
}

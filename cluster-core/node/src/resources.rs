//! Maps the names in the operation history to configured resources.
//!
//! A `history` parameter is such a name: a primitive's id, with an instance number for a unique clone (`web:3`).

pub(crate) mod relations;
mod selection;
pub(crate) mod settings;

pub(crate) use selection::Selection;

use crate::Cib;
use rhapsody_cib::{Element, boolean, nvpair};

/// The resource id without its instance number: `web` for `web:3`.
pub(crate) fn base(id: &str) -> &str {
    id.split_once(':').map_or(id, |(base, _)| base)
}

/// The children of `<resources>`.
fn top_level(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.resources().into_iter().flat_map(|section| cib.children(section))
}

/// All primitives, with their ids.
pub(crate) fn primitives(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.filter(|e| cib.name(*e) == "primitive").filter_map(|e| Some((cib.attr(e, "id")?, e)))
}

/// The primitive that a history belongs to.
pub(crate) fn primitive(cib: &Cib, history: &str) -> Option<Element> {
    primitives(cib).find(|(id, _)| *id == base(history)).map(|(_, element)| element)
}

/// Whether this history belongs to a configured resource.
pub(crate) fn is_configured(cib: &Cib, history: &str) -> bool {
    // Fast path: most resources are top-level primitives, so the list of all resources is not needed.
    top_level(cib).any(|e| cib.name(e) == "primitive" && cib.attr(e, "id") == Some(history))
        || Selection::everything(cib).matches_history(history)
}

/// Whether the scheduler would probe this instance of a unique clone (`web:3`). A name without a number always counts.
pub(crate) fn has_instance(cib: &Cib, history: &str) -> bool {
    let Some((id, number)) = history.split_once(':') else { return true };
    let contains_id = |top: &Element| cib.descendants(*top).any(|e| cib.attr(e, "id") == Some(id));
    let Some(clone) = top_level(cib).find(contains_id) else { return false };
    let meta = |name| nvpair::value(cib, clone, "meta_attributes", name);
    let meta_number = |name| meta(name)?.parse::<usize>().ok();
    // By default, a clone is unique if a node may run several instances, and has one instance for each node.
    let is_unique =
        meta("globally-unique").and_then(boolean::parse).unwrap_or(meta_number("clone-node-max") > Some(1));
    let clone_max = meta_number("clone-max")
        .unwrap_or_else(|| cib.nodes().map_or(0, |nodes| cib.children(nodes).count()));
    is_unique && number.parse().is_ok_and(|number: usize| number < clone_max)
}

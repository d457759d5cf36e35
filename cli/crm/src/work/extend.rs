//! Merges a definition into an existing node or set of options: new pairs are added, and existing ones are updated in
//! place.

use super::{Object, ids, name_of};
use crate::language::Kind;
use crate::nvpairs;
use rhapsody_cib::Cib;
use rhapsody_xml::{Document, Element};

/// Whether a second definition of an object of this kind adds to the first.
pub fn is_extensible(kind: Kind) -> bool {
    kind == Kind::Node || kind.is_options()
}

/// Merges `definition` into `existing`, whose kind must be [extensible](is_extensible).
pub fn extend(cib: &mut Cib, existing: Object, definition: &Document) -> Result<(), String> {
    let name = name_of(cib, existing).to_owned();
    if existing.kind == Kind::Node {
        extend_node(cib, existing.element, definition);
    } else if would_restrict_existing_options(cib, existing.element, definition) {
        let command = existing.kind.command();
        return Err(format!(
            "the rule would hold for all that is in {name}; make a set of its own: {command} <set>: rule ..."
        ));
    } else {
        merge_list(cib, existing.element, definition, definition.root());
    }
    ids::fill(cib, existing.element, &name);
    Ok(())
}

/// Whether `definition` adds a rule to a set whose options have been unconditional so far.
fn would_restrict_existing_options(cib: &Cib, set: Element, definition: &Document) -> bool {
    definition.child(definition.root(), "rule").is_some()
        && cib.child(set, "rule").is_none()
        && cib.children(set).next().is_some()
}

/// Merges each attribute list into the node's list of the same type and, if one is given, of the same id.
fn extend_node(cib: &mut Cib, node: Element, definition: &Document) {
    let root = definition.root();
    for list in definition.children(root) {
        let id = definition.attr(list, "id");
        let target = cib
            .children_named(node, definition.name(list))
            .find(|candidate| id.is_none() || cib.attr(*candidate, "id") == id);
        match target {
            Some(target) => merge_list(cib, target, definition, list),
            None => _ = cib.copy_before(node, None, definition, list),
        }
    }
    if let Some(description) = definition.attr(root, "description") {
        cib.set_attr(node, "description", description);
    }
}

/// For each entry of `list` in `definition`, updates the pair of the same name in `target`, or else appends the entry.
fn merge_list(cib: &mut Cib, target: Element, definition: &Document, list: Element) {
    for entry in definition.children(list) {
        let name = definition.attr(entry, "name").filter(|_| definition.name(entry) == "nvpair");
        let existing = name.and_then(|name| nvpairs::find(cib, target, name));
        match (existing, definition.attr(entry, "value")) {
            (Some(pair), Some(value)) => cib.set_attr(pair, "value", value),
            _ => _ = cib.copy_before(target, None, definition, entry),
        }
    }
}

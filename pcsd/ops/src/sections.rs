//! Finds the sections of the configuration, and creates missing ones in the right position.

use rhapsody_xml::{Document, Element};

/// The order of the sections in the schema.
const ORDER: &[&str] = &[
    "crm_config",
    "rsc_defaults",
    "op_defaults",
    "nodes",
    "resources",
    "constraints",
    "fencing-topology",
    "acls",
    "tags",
    "alerts",
];
/// The sections that every CIB must have. Other tools always write them in this order.
const MANDATORY: &[&str] = &["crm_config", "nodes", "resources", "constraints"];

/// Returns a section if it exists.
pub fn get(doc: &Document, name: &str) -> Option<Element> {
    doc.child(doc.child(doc.root(), "configuration")?, name)
}

/// Returns a section, and creates it if it is missing. A mandatory section is inserted at its place in the schema's
/// order, and an optional one is appended.
pub fn make(doc: &mut Document, name: &str) -> Element {
    let root = doc.root();
    let configuration =
        doc.child(root, "configuration").unwrap_or_else(|| doc.insert(root, 0, "configuration"));
    if let Some(section) = doc.child(configuration, name) {
        return section;
    }
    if !MANDATORY.contains(&name) {
        return doc.append(configuration, name);
    }
    let position =
        doc.children(configuration).take_while(|child| rank(doc.name(*child)) <= rank(name)).count();
    doc.insert(configuration, position, name)
}

/// The index of a section in [`ORDER`]. Unknown sections come last.
fn rank(name: &str) -> usize {
    ORDER.iter().position(|section| *section == name).unwrap_or(ORDER.len())
}

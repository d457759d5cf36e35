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
/// The mandatory sections. Other tools always write them in this order.
const MANDATORY: &[&str] = &["crm_config", "nodes", "resources", "constraints"];

/// Returns a section if it exists.
pub fn get(doc: &Document, name: &str) -> Option<Element> {
    doc.child(doc.child(doc.root(), "configuration")?, name)
}

/// Returns a section, and creates it if it is missing.
pub fn make(doc: &mut Document, name: &str) -> Element {
    let root = doc.root();
    let configuration = match doc.child(root, "configuration") {
        Some(found) => found,
        None => doc.insert(root, 0, "configuration"),
    };
    if let Some(section) = doc.child(configuration, name) {
        return section;
    }
    if !MANDATORY.contains(&name) {
        return doc.append(configuration, name);
    }
    let rank = |name: &str| ORDER.iter().position(|known| *known == name).unwrap_or(ORDER.len());
    let children: Vec<Element> = doc.children(configuration).collect();
    let position =
        children.iter().position(|child| rank(doc.name(*child)) > rank(name)).unwrap_or(children.len());
    doc.insert(configuration, position, name)
}

//! `cluster node rename-cib`: updates the constraints, fencing levels and rules that name a renamed node.

use crate::sections;
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An attribute whose value is the name of a node.
struct NodeReference {
    section: &'static str,
    element: &'static str,
    attribute: &'static str,
}

const NODE_REFERENCES: [NodeReference; 2] = [
    NodeReference { section: "constraints", element: "rsc_location", attribute: "node" },
    NodeReference { section: "fencing-topology", element: "fencing-level", attribute: "target" },
];

/// The old and the new name of a node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub old_name: String,
    pub new_name: String,
    /// Has no effect, because no check of this operation can be forced.
    pub force_flags: ForceFlags,
}

/// Replaces the node's name, and reports each changed element.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let (old, new) = (request.old_name.as_str(), request.new_name.as_str());
    if new.is_empty() || old.is_empty() {
        return work.stop(messages::option_cannot_be_empty("node name"));
    }
    let doc = &mut work.cib;
    let configuration = doc.child(doc.root(), "configuration").ok_or(Stop)?;
    let mut notices = Vec::new();
    for reference in &NODE_REFERENCES {
        notices.extend(rename_in_attribute(doc, reference, old, new));
    }
    notices.extend(rename_in_rules(doc, configuration, old, new));
    if notices.is_empty() {
        notices.push(messages::cib_node_rename_no_change());
    }
    work.report_all(notices.into_iter().map(Report::info));
    Ok(())
}

/// Renames the node in one kind of reference. Returns a notice for each changed element.
fn rename_in_attribute(doc: &mut Document, reference: &NodeReference, old: &str, new: &str) -> Vec<Message> {
    let Some(section) = sections::get(doc, reference.section) else { return Vec::new() };
    let referring: Vec<Element> = doc
        .children_named(section, reference.element)
        .filter(|element| doc.attr(*element, reference.attribute) == Some(old))
        .collect();
    let mut notices = Vec::new();
    for element in referring {
        doc.set_attr(element, reference.attribute, new);
        let id = doc.attr(element, "id").unwrap_or_default();
        notices.push(messages::cib_node_rename_element_updated(reference.element, id, old, new));
    }
    notices
}

/// Renames the node in expressions on `#uname`. Returns a notice for each, which names its rule.
fn rename_in_rules(doc: &mut Document, configuration: Element, old: &str, new: &str) -> Vec<Message> {
    let names_old_node = |element: &Element| {
        doc.name(*element) == "expression"
            && doc.attr(*element, "attribute") == Some("#uname")
            && doc.attr(*element, "value") == Some(old)
    };
    let expressions: Vec<Element> = doc.descendants(configuration).filter(names_old_node).collect();
    let mut notices = Vec::new();
    for expression in expressions {
        doc.set_attr(expression, "value", new);
        let rule_id = doc.parent(expression).and_then(|rule| doc.attr(rule, "id")).unwrap_or_default();
        notices.push(messages::cib_node_rename_element_updated("rule", rule_id, old, new));
    }
    notices
}

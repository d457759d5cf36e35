//! Writes the nodes and their attributes as XML.

use super::resources::resource_xml;
use super::{add, bool_text, set_attributes, set_optional};
use crate::show::Show;
use crate::types::{Health, Node, NodeAttributes, NodeKind, Status};
use rhapsody_xml::{Document, Element};

/// Appends `<nodes>`. With `--group-by-node`, each node contains its active resources.
pub(super) fn nodes_xml(doc: &mut Document, parent: Element, status: &Status, show: &Show) {
    let list = doc.append(parent, "nodes");
    // A resource that is listed under its node always has its description.
    let show_on_node = Show { description: true, ..show.clone() };
    for node in &status.nodes {
        let element = node_xml(doc, list, node);
        if show.by_node {
            for rsc in status.primitives_on(node) {
                resource_xml(doc, element, rsc, &show_on_node);
            }
        }
    }
}

pub(crate) fn node_xml(doc: &mut Document, parent: Element, node: &Node) -> Element {
    let health = match node.health {
        Health::Green => "green",
        Health::Yellow => "yellow",
        Health::Red => "red",
    };
    let kind = match node.kind {
        NodeKind::Member => "member",
        NodeKind::Remote | NodeKind::Guest => "remote",
    };
    let identity_and_state = [
        ("name", node.name.as_str()),
        ("id", &node.id),
        ("online", bool_text(node.online)),
        ("standby", bool_text(node.standby)),
        ("standby_onfail", bool_text(node.standby_onfail)),
        ("maintenance", bool_text(node.maintenance)),
        ("pending", bool_text(node.pending)),
        ("unclean", bool_text(node.unclean)),
        ("health", health),
    ];
    let element = add(doc, parent, "node", &identity_and_state);
    set_optional(doc, element, "feature_set", node.feature_set.as_deref());
    let membership = [
        ("shutdown", bool_text(node.shutdown)),
        ("expected_up", bool_text(node.expected_up)),
        ("is_dc", bool_text(node.is_dc)),
        ("resources_running", &node.resources.len().to_string()),
        ("type", kind),
    ];
    set_attributes(doc, element, &membership);
    set_optional(doc, element, "id_as_resource", node.id_as_resource.as_deref());
    element
}

/// Appends `<node_attributes>`, unless it would be empty.
pub(crate) fn attributes_xml(doc: &mut Document, parent: Element, nodes: &[NodeAttributes]) {
    if nodes.is_empty() {
        return;
    }
    let list = doc.append(parent, "node_attributes");
    for node in nodes {
        let node_element = add(doc, list, "node", &[("name", &node.node)]);
        for attribute in &node.attributes {
            let pair = [("name", attribute.name.as_str()), ("value", &attribute.value)];
            let element = add(doc, node_element, "attribute", &pair);
            if let Some(expected) = attribute.expected {
                doc.set_attr(element, "expected", &expected.to_string());
            }
        }
    }
}

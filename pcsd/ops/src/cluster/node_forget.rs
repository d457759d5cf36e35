//! Deletes the `node` and `node_state` elements of nodes that were removed from the cluster.

use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// The names of the removed nodes.
    pub node_list: Vec<String>,
}

/// Deletes the nodes' elements. Names that the CIB does not have are ignored.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let doc = &mut work.cib;
    if let Some(nodes) = sections::get(doc, "nodes") {
        remove_by_uname(doc, nodes, "node", &request.node_list);
    }
    if let Some(status) = doc.child(doc.root(), "status") {
        remove_by_uname(doc, status, "node_state", &request.node_list);
    }
    Ok(())
}

fn remove_by_uname(doc: &mut Document, section: Element, element_name: &str, node_names: &[String]) {
    let is_listed = |element: &Element| {
        doc.attr(*element, "uname").is_some_and(|uname| node_names.iter().any(|name| name == uname))
    };
    let listed: Vec<Element> = doc.children_named(section, element_name).filter(is_listed).collect();
    for element in listed {
        doc.remove(element);
    }
}

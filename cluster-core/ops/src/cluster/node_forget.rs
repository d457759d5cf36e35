//! Deletes the `node` and `node_state` elements of nodes that were removed from the cluster.

use crate::work::{Stop, Work};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub node_list: Vec<String>,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let doc = &mut work.cib;
    let sections = [
        doc.child(doc.root(), "configuration").and_then(|section| doc.child(section, "nodes")),
        doc.child(doc.root(), "status"),
    ];
    for (section, kind) in sections.into_iter().zip(["node", "node_state"]) {
        let Some(section) = section else { continue };
        let is_removed = |doc: &rhapsody_cib::Cib, node: &Element| {
            doc.attr(*node, "uname")
                .is_some_and(|name| request.node_list.iter().any(|removed| removed == name))
        };
        let removed: Vec<Element> =
            doc.children_named(section, kind).filter(|e| is_removed(doc, e)).collect();
        for element in removed {
            doc.remove(element);
        }
    }
    Ok(())
}

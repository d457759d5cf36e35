//! `node attribute`, `node utilization` and `resource utilization`: read and set attributes.

use crate::dto::nvset::{self as dto, Nvset};
use crate::resource::{create::Attributes, tree};
use crate::work::{Nothing, Stop, Work};
use crate::{ids, nvset, sections, values};
use rhapsody_cib::nvpair;
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A `node` element of the CIB.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "CibNode")]
pub struct Node {
    pub id: String,
    /// The name of the node.
    pub uname: String,
    pub description: Option<String>,
    pub score: Option<String>,
    /// Such as `member` or `remote`.
    #[serde(rename = "type")]
    pub kind: Option<String>,
    pub instance_attributes: Vec<Nvset>,
    pub utilization: Vec<Nvset>,
}

/// The `nodes` section of the CIB.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Nodes {
    pub nodes: Vec<Node>,
}

/// Reads all nodes, with their attributes and utilization.
pub fn config(work: &mut Work<'_>, _request: Nothing) -> Result<Nodes, Stop> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "nodes") else { return Ok(Nodes::default()) };
    let text = |node: Element, name: &str| doc.attr(node, name).map(str::to_owned);
    let nodes = doc
        .children_named(section, "node")
        .map(|node| Node {
            id: text(node, "id").unwrap_or_default(),
            uname: text(node, "uname").unwrap_or_default(),
            description: text(node, "description"),
            score: text(node, "score"),
            kind: text(node, "type"),
            instance_attributes: dto::all(doc, node, "instance_attributes"),
            utilization: dto::all(doc, node, "utilization"),
        })
        .collect();
    Ok(Nodes { nodes })
}

/// Sets attributes or utilization values of one node or resource.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// The name of the node, or the id of the resource.
    pub name: String,
    /// An empty value removes the attribute.
    pub attributes: Attributes,
    /// Allows removing a node attribute that is not set.
    pub force: bool,
}

/// `node attribute NODE name=value`. Unless forced, an attribute to remove must exist.
pub fn set(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let sets_a_value = request.attributes.values().any(|value| !value.is_empty());
    let mut node = super::find(work, super::configured_name(&work.cib, &request.name));
    if node.is_none() && sets_a_value {
        node = super::add_remote_node_element(&mut work.cib, &request.name);
    }
    let Some(node) = node else {
        let attribute = request.attributes.keys().next().map(String::as_str).unwrap_or_default();
        return work.stop(messages::node_not_found_for_attribute(&request.name, attribute));
    };
    for (name, value) in &request.attributes {
        let exists = nvset::value(&work.cib, node, "instance_attributes", name).is_some();
        if value.is_empty() && !exists && !request.force {
            return work.stop(messages::attribute_does_not_exist(name, &request.name));
        }
        super::standby::set(work, node, name, value);
    }
    work.count_changes(request.attributes.len());
    Ok(())
}

/// Refuses the first utilization value that is not an integer.
fn check_numbers(work: &mut Work<'_>, attributes: &Attributes) -> Result<(), Stop> {
    for (name, value) in attributes {
        if !value.is_empty() && !values::is_integer(value) {
            return work.stop(messages::invalid_utilization(name, value));
        }
    }
    Ok(())
}

/// `node utilization NODE name=number`.
pub fn utilization(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let Some(node) = super::find(work, super::configured_name(&work.cib, &request.name)) else {
        return work.stop(messages::node_not_found_for_utilization(&request.name));
    };
    check_numbers(work, &request.attributes)?;
    update_utilization(work, node, &request.attributes, "nodes-");
    Ok(())
}

/// `resource utilization RESOURCE name=number`.
pub fn resource(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resource = tree::find(&work.cib, &request.name);
    let Some(primitive) = resource.filter(|resource| work.cib.name(*resource) == "primitive") else {
        return work.stop(messages::id_not_found_for_utilization(&request.name));
    };
    check_numbers(work, &request.attributes)?;
    update_utilization(work, primitive, &request.attributes, "");
    Ok(())
}

/// Updates the owner's first `utilization` block. The id of a new block begins with `id_prefix`.
fn update_utilization(work: &mut Work<'_>, owner: Element, attributes: &Attributes, id_prefix: &str) {
    work.touch();
    let doc = &mut work.cib;
    let block = match doc.child(owner, "utilization") {
        Some(block) => block,
        None if attributes.values().all(String::is_empty) => return,
        None => {
            let id = format!("{id_prefix}{}-utilization", doc.attr(owner, "id").unwrap_or_default());
            let id = ids::free(doc, &id);
            let block = doc.append(owner, "utilization");
            doc.set_attr(block, "id", &id);
            block
        }
    };
    let mut pairs: Vec<_> = attributes.iter().collect();
    pairs.sort();
    for (name, value) in pairs {
        nvpair::set_or_remove(doc, block, name, value);
    }
}

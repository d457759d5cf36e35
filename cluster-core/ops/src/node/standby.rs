//! `node standby`, `unstandby`, `maintenance` and `unmaintenance`: set one attribute on some or all nodes.

use crate::resource::tree;
use crate::work::{Stop, Work};
use crate::{ids, nvset, sections};
use rhapsody_api::messages;
use rhapsody_cib::nvpair;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StandbyList {
    pub standby: bool,
    pub node_names: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StandbyAll {
    pub standby: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceList {
    pub maintenance: bool,
    pub node_names: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceAll {
    pub maintenance: bool,
}

pub fn standby_list(work: &mut Work<'_>, request: StandbyList) -> Result<(), Stop> {
    set_flag(work, &request.node_names, "standby", request.standby)
}

pub fn standby_all(work: &mut Work<'_>, request: StandbyAll) -> Result<(), Stop> {
    let names = all_node_names(work);
    set_flag(work, &names, "standby", request.standby)
}

pub fn maintenance_list(work: &mut Work<'_>, request: MaintenanceList) -> Result<(), Stop> {
    set_flag(work, &request.node_names, "maintenance", request.maintenance)
}

pub fn maintenance_all(work: &mut Work<'_>, request: MaintenanceAll) -> Result<(), Stop> {
    let names = all_node_names(work);
    set_flag(work, &names, "maintenance", request.maintenance)
}

/// Every node of the CIB, and remote and guest nodes.
fn all_node_names(work: &Work<'_>) -> Vec<String> {
    let doc = &work.cib;
    let section = sections::get(doc, "nodes");
    let nodes =
        section.map(|section| doc.children_named(section, "node").collect::<Vec<_>>()).unwrap_or_default();
    let mut names: Vec<String> =
        nodes.into_iter().filter_map(|node| doc.attr(node, "uname")).map(str::to_owned).collect();
    names.extend(remote_node_names(work));
    names
}

/// The names of remote and guest nodes, which resources define.
fn remote_node_names(work: &Work<'_>) -> Vec<String> {
    let doc = &work.cib;
    tree::primitives(doc)
        .into_iter()
        .filter_map(|primitive| match tree::agent_of(doc, primitive).as_str() {
            "ocf:pacemaker:remote" => doc.attr(primitive, "id"),
            _ => nvset::value(doc, primitive, "meta_attributes", "remote-node"),
        })
        .map(str::to_owned)
        .collect()
}

/// Sets `attribute` to `on` on the named nodes, or removes it.
fn set_flag(work: &mut Work<'_>, names: &[String], attribute: &str, on: bool) -> Result<(), Stop> {
    let mut names: Vec<&String> = names.iter().collect();
    names.sort();
    names.dedup();
    let mut nodes: Vec<Element> = Vec::new();
    for name in names {
        let is_remote = remote_node_names(work).contains(name);
        match super::find(work, name) {
            Some(node) => nodes.push(node),
            // A remote node without a `node` element has no attribute to clear.
            None if is_remote && !on => {}
            None if is_remote => nodes.extend(add_remote_node_element(work, name)),
            None => work.error(messages::node_not_found(name)),
        }
    }
    work.check()?;
    for node in nodes {
        let value = if on { "on" } else { "" };
        set(work, node, attribute, value);
        // Clear the reason and the end time that pcsd recorded for an earlier standby or maintenance.
        set(work, node, &format!("rhapsody-{attribute}"), "");
    }
    Ok(())
}

/// Creates the `node` element of a remote or guest node. Returns `None` for any other name.
pub(super) fn add_remote_node_element(work: &mut Work<'_>, name: &str) -> Option<Element> {
    if !remote_node_names(work).iter().any(|remote| remote == name) {
        return None;
    }
    let section = sections::make(&mut work.cib, "nodes");
    let node = work.cib.append(section, "node");
    work.cib.set_attr(node, "id", name);
    work.cib.set_attr(node, "type", "remote");
    work.cib.set_attr(node, "uname", name);
    Some(node)
}

/// Sets one attribute of a node, in the block that Pacemaker's own tools use.
pub fn set(work: &mut Work<'_>, node: Element, name: &str, value: &str) {
    let doc = &mut work.cib;
    let block_with_name = doc
        .children_named(node, "instance_attributes")
        .find(|block| nvpair::get(doc, *block, name).is_some());
    let block = block_with_name.or_else(|| doc.child(node, "instance_attributes"));
    match block {
        Some(block) => {
            nvpair::set_or_remove(doc, block, name, value);
        }
        None if value.is_empty() => {}
        None => {
            let id = ids::free(doc, &format!("nodes-{}", doc.attr(node, "id").unwrap_or_default()));
            let block = doc.append(node, "instance_attributes");
            doc.set_attr(block, "id", &id);
            nvpair::add(doc, block, name, name, value);
        }
    }
}

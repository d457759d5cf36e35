//! `cluster rename` and `cluster node rename-corosync`: change names in corosync.conf.

use super::config::named_nodes;
use super::setup::check_name;
use super::setup_nodes::name_problem;
use crate::conf::ConfWork;
use crate::work::{ForceFlags, Stop};
use rhapsody_api::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    pub new_name: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    pub old_name: String,
    pub new_name: String,
    /// Accepted because pcs sends it. It has no effect.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Sets `totem.cluster_name`.
pub fn cluster(work: &mut ConfWork<'_>, request: Cluster) -> Result<(), Stop> {
    check_name(&request.new_name, request.force_flags.force(), &mut work.reports);
    work.reports.check()?;
    work.conf.set("totem", "cluster_name", &request.new_name);
    Ok(())
}

/// Changes the `name` of a node in the node list. Its id and addresses stay.
pub fn node(work: &mut ConfWork<'_>, request: Node) -> Result<(), Stop> {
    let Node { old_name, new_name, .. } = request;
    let nodes = named_nodes(work)?;
    if !nodes.iter().any(|node| node.name == old_name) {
        work.reports.error(messages::node_not_found(&old_name));
    }
    if let Some(message) = name_problem("node name", &new_name) {
        work.reports.error(message);
    } else if nodes.iter().any(|node| node.name == new_name) {
        work.reports.error(messages::node_names_already_exist(&[&new_name]));
    }
    work.reports.check()?;
    for list in work.conf.root_mut().sections_mut("nodelist") {
        for node in list.sections_mut("node").filter(|node| node.get("name") == Some(&old_name)) {
            node.set("name", &new_name);
        }
    }
    Ok(())
}

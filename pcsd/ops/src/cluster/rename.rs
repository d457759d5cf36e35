//! `cluster rename` and `cluster node rename-corosync`: change names in corosync.conf.

use super::config::named_nodes;
use super::setup::check_cluster_name;
use super::setup_nodes::name_problem;
use crate::conf::ConfWork;
use crate::work::{ForceFlags, Stop};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The new name of the cluster.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    pub new_name: String,
    /// `FORCE` allows a name that GFS2 would reject.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The old and the new name of a node.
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
    check_cluster_name(&request.new_name, request.force_flags.force(), &mut work.reports);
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

#[cfg(test)]
mod tests {
    use crate::cluster::nodes::tests::run_and_summarize;
    use serde_json::json;

    #[test]
    fn a_node_keeps_its_id_and_needs_a_free_name() {
        let rename = |old: &str, new: &str| {
            run_and_summarize("cluster.rename_node_corosync", json!({"old_name": old, "new_name": new}))
        };
        assert_eq!(rename("n3", "n2"), "n1=1 n2=3 two_node=true");
        assert_eq!(rename("n3", "n1"), "NODE_NAMES_ALREADY_EXIST");
        assert_eq!(rename("n9", "n2"), "NODE_NOT_FOUND");
        assert_eq!(rename("n3", ""), "INVALID_OPTION_VALUE");
    }

    #[test]
    fn the_cluster_keeps_its_nodes_and_needs_a_name_that_gfs2_accepts() {
        let rename = |new: &str| run_and_summarize("cluster.rename", json!({"new_name": new}));
        assert_eq!(rename("d"), "n1=1 n3=3 two_node=true");
        assert_eq!(rename("d e"), "COROSYNC_CLUSTER_NAME_INVALID_FOR_GFS2");
    }
}

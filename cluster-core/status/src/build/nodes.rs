//! Nodes as status shows them.

use crate::types::{Health, Node, NodeKind};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{self, HealthStrategy, NodeIdx};
use rhapsody_xml::{Document, xpath};

const DC_VERSION_XPATH: &str = "//crm_config/cluster_property_set/nvpair[@name='dc-version']";

pub fn nodes(doc: &Document, cluster: &Cluster) -> Vec<Node> {
    // Rhapsody's nodes do not write `#feature-set`, because they all have the same feature set.
    let version = xpath::select(doc, DC_VERSION_XPATH).unwrap_or_default();
    let is_rhapsody =
        version.first().and_then(|e| doc.attr(*e, "value")).is_some_and(|v| v.ends_with("-rhapsody"));
    // Pacemaker has written `#feature-set` since feature set 3.15.1, so a node without it is older.
    let default_feature_set = if is_rhapsody { rhapsody_cib::CRM_FEATURE_SET } else { "<3.15.1" };
    cluster.config.node_indices().map(|index| node(cluster, index, default_feature_set)).collect()
}

fn node(cluster: &Cluster, index: NodeIdx, default_feature_set: &str) -> Node {
    let Cluster { config, observed, .. } = cluster;
    let (entry, node) = (&config[index], &observed[index]);
    let kind = match entry.kind {
        config::NodeKind::Member => NodeKind::Member,
        config::NodeKind::Remote => NodeKind::Remote,
        config::NodeKind::Guest => NodeKind::Guest,
    };
    // The feature set of a joining or leaving node is not known.
    let is_full_member = node.online && !node.pending && !node.shutdown;
    let feature_set = (kind == NodeKind::Member && is_full_member)
        .then(|| node.attr("#feature-set").map_or_else(|| default_feature_set.to_owned(), str::to_owned));
    Node {
        name: entry.name.to_string(),
        id: entry.id.to_string(),
        kind,
        online: node.online,
        standby: node.standby,
        standby_onfail: node.standby_on_fail,
        maintenance: node.maintenance && (node.online || kind != NodeKind::Guest),
        pending: node.pending,
        unclean: node.is_unclean(),
        health: match node.worst_health {
            // Without a node health strategy, the health attributes have no effect.
            _ if config.settings.health == HealthStrategy::None => Health::Green,
            ..0 => Health::Red,
            0 => Health::Yellow,
            1.. => Health::Green,
        },
        feature_set,
        shutdown: node.shutdown,
        expected_up: node.expected_up && !node.shutdown,
        is_dc: observed.dc == Some(index),
        resources: node.active.iter().map(|&rsc| config[rsc].id.to_string()).collect(),
        id_as_resource: entry.container.map(|rsc| config[rsc].id.to_string()),
        host: entry
            .container
            .and_then(|rsc| observed[rsc].active.first())
            .map(|&host| config[host].name.to_string()),
    }
}

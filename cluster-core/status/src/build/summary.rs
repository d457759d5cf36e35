//! Builds the cluster summary: the DC, the last change, the counts and the options.

use crate::types::{Dc, LastChange, Summary};
use rhapsody_cib::Cib;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, NodeKind};
use std::collections::BTreeSet;

pub fn summary(cib: &Cib, cluster: &Cluster, now: i64) -> Summary {
    let root = cib.root();
    let attr = |name: &str| cib.attr(root, name).unwrap_or_default().to_owned();
    let options = &cluster.config.settings;
    let counts = cluster.instance_counts();
    Summary {
        stack: cib.property("cluster-infrastructure").map(str::to_owned),
        dc: dc(cib, cluster),
        quorate: cluster.observed.quorate,
        last_update: now,
        last_change: LastChange {
            time: attr("cib-last-written"),
            user: attr("update-user"),
            client: cib.client().unwrap_or_default().to_owned(),
            origin: attr("update-origin"),
        },
        nodes_configured: cluster.config.nodes.len(),
        resources_configured: counts.all,
        resources_disabled: counts.disabled,
        resources_blocked: counts.blocked,
        stonith_enabled: options.fencing,
        symmetric_cluster: options.symmetric,
        no_quorum_policy: match options.no_quorum {
            NoQuorum::Stop => "stop",
            NoQuorum::Freeze => "freeze",
            NoQuorum::Ignore => "ignore",
            NoQuorum::Demote => "demote",
            NoQuorum::Fence => "suicide",
        },
        maintenance_mode: options.maintenance,
        stop_all_resources: options.stop_all,
        stonith_timeout_ms: options.fencing_timeout_ms,
        priority_fencing_delay_ms: options.priority_fencing_delay_ms,
    }
}

fn dc(cib: &Cib, cluster: &Cluster) -> Option<Dc> {
    // This is the last known DC, which may be offline.
    let id = cib.attr(cib.root(), "dc-uuid").filter(|id| !id.is_empty())?;
    let node = cluster.config.nodes.iter().find(|node| node.id == id)?;
    let feature_sets: BTreeSet<&str> = cluster
        .config
        .node_indices()
        .filter(|&index| cluster.config[index].kind == NodeKind::Member)
        .map(|index| &cluster.observed[index])
        .filter(|state| state.online && !state.pending && !state.shutdown)
        .map(|state| state.attr("#feature-set").unwrap_or_default())
        .collect();
    Some(Dc {
        name: node.name.to_string(),
        id: node.id.to_string(),
        version: cib.property("dc-version").map(str::to_owned),
        mixed_version: feature_sets.len() > 1,
    })
}

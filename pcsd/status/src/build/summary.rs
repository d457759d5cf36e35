//! Builds the cluster summary: the DC, the last change, the counts and the options.

use super::nodes::{FEATURE_SET_ATTRIBUTE, is_full_member};
use crate::types::{Dc, LastChange, Summary};
use rhapsody_cib::Cib;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, NodeKind};
use std::collections::BTreeSet;

pub fn summary(cib: &Cib, cluster: &Cluster, now: i64) -> Summary {
    let settings = &cluster.config.settings;
    let counts = cluster.instance_counts();
    Summary {
        stack: cib.property("cluster-infrastructure").map(str::to_owned),
        dc: dc(cib, cluster),
        quorate: cluster.observed.quorate,
        last_update: now,
        last_change: last_change(cib),
        nodes_configured: cluster.config.nodes.len(),
        resources_configured: counts.all,
        resources_disabled: counts.disabled,
        resources_blocked: counts.blocked,
        stonith_enabled: settings.fencing,
        symmetric_cluster: settings.symmetric,
        no_quorum_policy: match settings.no_quorum {
            NoQuorum::Stop => "stop",
            NoQuorum::Freeze => "freeze",
            NoQuorum::Ignore => "ignore",
            NoQuorum::Demote => "demote",
            // The status reports this policy under its former name.
            NoQuorum::Fence => "suicide",
        },
        maintenance_mode: settings.maintenance,
        stop_all_resources: settings.stop_all,
        stonith_timeout_ms: settings.fencing_timeout_ms,
        priority_fencing_delay_ms: settings.priority_fencing_delay_ms,
    }
}

fn last_change(cib: &Cib) -> LastChange {
    let attr = |name: &str| cib.attr(cib.root(), name).unwrap_or_default().to_owned();
    LastChange {
        time: attr("cib-last-written"),
        user: attr("update-user"),
        client: cib.client().unwrap_or_default().to_owned(),
        origin: attr("update-origin"),
    }
}

/// The last known DC, which may be offline.
fn dc(cib: &Cib, cluster: &Cluster) -> Option<Dc> {
    let id = cib.attr(cib.root(), "dc-uuid").filter(|id| !id.is_empty())?;
    let node = cluster.config.nodes.iter().find(|node| node.id == id)?;
    Some(Dc {
        name: node.name.to_string(),
        id: node.id.to_string(),
        version: cib.property("dc-version").map(str::to_owned),
        mixed_version: has_mixed_feature_sets(cluster),
    })
}

fn has_mixed_feature_sets(cluster: &Cluster) -> bool {
    let feature_sets: BTreeSet<&str> = cluster
        .config
        .node_indices()
        .filter(|&index| cluster.config[index].kind == NodeKind::Member)
        .map(|index| &cluster.observed[index])
        .filter(|state| is_full_member(state))
        .map(|state| state.attr(FEATURE_SET_ATTRIBUTE).unwrap_or_default())
        .collect();
    feature_sets.len() > 1
}

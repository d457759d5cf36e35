//! What tells one cluster from another.

use rhapsody_requests::workstation::HostSummary;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A cluster as a host's corosync.conf describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub name: String,
    pub uuid: Option<String>,
    pub nodes: BTreeSet<String>,
    pub addresses: BTreeSet<String>,
    pub conf_version: u64,
}

impl Identity {
    /// `None` for a host in no cluster.
    pub fn of(summary: &HostSummary) -> Option<Identity> {
        Some(Identity {
            name: summary.cluster_name.clone()?,
            uuid: summary.cluster_uuid.clone(),
            nodes: summary.nodes.iter().cloned().collect(),
            addresses: summary.addresses.iter().cloned().collect(),
            conf_version: summary.conf_version,
        })
    }

    /// Whether two hosts are in one cluster.
    pub fn is_same(&self, other: &Identity) -> bool {
        // A cluster of cloned machines has the UUID of its original.
        let are_apart = !self.addresses.is_empty()
            && !other.addresses.is_empty()
            && self.addresses.is_disjoint(&other.addresses);
        let uuids = self.uuid.as_ref().zip(other.uuid.as_ref());
        !are_apart && uuids.map_or(self.name == other.name, |(one, other)| one == other)
    }

    /// Whether a host that was in this cluster, and now shows `later`, has stayed in it.
    pub fn goes_on_as(&self, later: &Identity) -> bool {
        let has_same_uuid = self.uuid == later.uuid;
        let has_same_nodes = self.nodes == later.nodes && self.addresses == later.addresses;
        // The host itself is in both, so only a second node shows that they are related.
        let keeps_a_peer = self.nodes.intersection(&later.nodes).count() >= self.nodes.len().min(2);
        match (has_same_uuid, self.name == later.name) {
            (true, true) => self.uuid.is_some() || keeps_a_peer || later.nodes.is_subset(&self.nodes),
            (true, false) => has_same_nodes || (self.uuid.is_some() && keeps_a_peer),
            (false, has_same_name) => has_same_name && has_same_nodes,
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Parses `NAME UUID NODE...`, in which `-` is no UUID.
    pub fn summary(text: &str) -> HostSummary {
        let words: Vec<&str> = text.split(' ').collect();
        let (uuid, nodes) = (Some(words[1]).filter(|uuid| *uuid != "-"), &words[2..]);
        let fields = serde_json::json!({"cluster_name": words[0], "cluster_uuid": uuid, "nodes": nodes, "addresses": nodes});
        serde_json::from_value(fields).unwrap()
    }

    fn cluster(text: &str) -> Identity {
        Identity::of(&summary(text)).unwrap()
    }

    #[test]
    fn clusters_are_told_apart_by_uuid_name_and_addresses() {
        let web = cluster("web 1 a b");
        for (other, is_same) in [
            ("renamed 1 b c", true),
            ("web -", true),
            ("web 2 a b", false),
            ("web 1 c", false),
            ("db -", false),
        ] {
            assert_eq!([web.is_same(&cluster(other)), cluster(other).is_same(&web)], [is_same; 2], "{other}");
        }
    }

    #[test]
    fn a_rename_or_a_new_uuid_alone_makes_no_other_cluster() {
        for (before, after, goes_on) in [
            ("web 1 a b", "shop 1 a b c", true),
            ("web 1 a b", "web 2 a b", true),
            ("web 1 a b", "web 1 a c", true),
            ("web - a b", "web 1 a b", true),
            ("web - a b", "shop - a b", true),
            ("web - a b", "web - a b c", true),
            ("web - a b", "web - a c", false),
            ("web 1 a b", "shop 2 a b", false),
            ("web 1 a b", "web 2 a", false),
            ("web 1 a b", "copy 1 a c", false),
        ] {
            assert_eq!(cluster(before).goes_on_as(&cluster(after)), goes_on, "{before}, {after}");
        }
    }
}

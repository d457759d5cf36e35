//! The text of `qdevice status`. The labels are those of corosync-qnetd-tool, which scripts match.

use super::cluster::{Client, Decision};
use super::{ClusterId, Server};
use crate::message::Health;
use crate::{Algorithm, NodeId, TieBreaker};
use std::collections::BTreeSet;

/// A line with an indented label, padded so that the values form a column.
fn row(depth: usize, label: &str, value: impl std::fmt::Display) -> String {
    format!("{:31} {value}\n", format!("{}{label}:", "    ".repeat(depth)))
}

impl Server {
    /// Lists the connected clusters and clients. `address` is the witness's own, and `only` selects one cluster by
    /// name.
    pub fn status(&self, address: &str, verbose: bool, only: Option<&str>) -> String {
        let clusters = || self.clusters.iter().filter(|(_, cluster)| !cluster.clients().is_empty());
        let mut text = row(0, "QNetd address", address);
        text += &row(0, "TLS", "Supported (client certificate required)");
        text += &row(
            0,
            "Connected clients",
            clusters().map(|(_, cluster)| cluster.clients().len()).sum::<usize>(),
        );
        text += &row(0, "Connected clusters", clusters().count());
        if self.clusters.values().any(|cluster| cluster.disk.is_unwritable) {
            text += &row(0, "Disk", "Full or read-only");
        }
        for (id, cluster) in clusters().filter(|(id, _)| only.is_none_or(|name| name == id.name)) {
            let Some(first) = cluster.clients().values().next() else { continue };
            text += &format!("Cluster {:?}:\n", id.name);
            let is_lms = first.algorithm == Algorithm::LastManStanding;
            text += &row(1, "Algorithm", if is_lms { "LMS" } else { "Fifty-Fifty split" });
            let tie_breaker = match first.tie_breaker {
                TieBreaker::Lowest => "Node with lowest node ID".to_owned(),
                TieBreaker::Highest => "Node with highest node ID".to_owned(),
                TieBreaker::Node(node) => format!("Node with node ID {node}"),
            };
            text += &row(1, "Tie-breaker", tie_breaker);
            if first.extended {
                let (admin_epoch, epoch) = cluster.memory().revision.version;
                text += &row(1, "Oldest accepted CIB", format!("{admin_epoch}.{epoch}"));
            }
            for (node, client) in cluster.clients() {
                text += &format!("    Node ID {node}:\n{}", self.client_status(id, client, verbose));
            }
        }
        text
    }

    fn client_status(&self, cluster: &ClusterId, client: &Client, verbose: bool) -> String {
        let join_ids =
            |nodes: &BTreeSet<NodeId>| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
        let address = self.connections.get(&client.connection).map_or("", |connection| &connection.address);
        let mut text =
            row(2, "Client address", address) + &row(2, "Configured node list", join_ids(&client.configured));
        if let Some(partition) = &client.partition {
            text += &row(2, "Membership node list", join_ids(&partition.members));
        }
        if client.health != Health::Undefined {
            text += &row(2, "Heuristics", format!("{:?}", client.health));
        }
        if verbose {
            text += &row(2, "HB interval", format!("{}ms", client.heartbeat_ms));
            text += &row(2, "Ring ID", format!("{:x}.{:x}", client.ring.1, client.ring.0));
            text += &row(
                2,
                "TLS active",
                if cluster.authenticated { "Yes (client certificate verified)" } else { "No" },
            );
        }
        let vote = match client.decision {
            Some(Decision::Granted(_)) => "ACK (ACK)",
            Some(Decision::Refused) => "NACK (NACK)",
            Some(Decision::Stale(_)) => "NACK (its configuration is outdated)",
            None => "Undecided",
        };
        text + &row(2, "Vote", vote)
    }
}

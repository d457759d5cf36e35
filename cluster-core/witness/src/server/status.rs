//! The text of `qdevice status`. The labels are those of corosync-qnetd-tool, which scripts match.

use super::client::{Client, Decision};
use super::cluster::Cluster;
use super::{ClusterId, Server};
use crate::message::Health;
use crate::{Algorithm, NodeId, TieBreaker};
use std::collections::BTreeSet;
use std::fmt::Display;

/// The width of a label with its indentation, so that the values form a column.
const LABEL_WIDTH: usize = 31;
// The indentation of the rows about the witness, a cluster and a client.
const WITNESS_INDENT: &str = "";
const CLUSTER_INDENT: &str = "    ";
const CLIENT_INDENT: &str = "        ";

impl Server {
    /// Lists the connected clusters and clients. `address` is the witness's own, and `only` selects one cluster by
    /// name.
    pub fn status(&self, address: &str, verbose: bool, only: Option<&str>) -> String {
        let connected: Vec<(&ClusterId, &Cluster)> =
            self.clusters.iter().filter(|(_, cluster)| !cluster.clients().is_empty()).collect();
        let client_count: usize = connected.iter().map(|(_, cluster)| cluster.clients().len()).sum();
        let mut text = row(WITNESS_INDENT, "QNetd address", address);
        text += &row(WITNESS_INDENT, "TLS", "Supported (client certificate required)");
        text += &row(WITNESS_INDENT, "Connected clients", client_count);
        text += &row(WITNESS_INDENT, "Connected clusters", connected.len());
        if self.clusters.values().any(|cluster| cluster.disk.is_unwritable) {
            text += &row(WITNESS_INDENT, "Disk", "Full or read-only");
        }
        for (id, cluster) in connected {
            if only.is_none_or(|name| name == id.name) {
                text += &self.cluster_status(id, cluster, verbose);
            }
        }
        text
    }

    fn cluster_status(&self, id: &ClusterId, cluster: &Cluster, verbose: bool) -> String {
        // All clients of a cluster have the same algorithm and tie breaker.
        let Some(first) = cluster.clients().values().next() else { return String::new() };
        let algorithm = match first.algorithm {
            Algorithm::FiftyFiftySplit => "Fifty-Fifty split",
            Algorithm::LastManStanding => "LMS",
        };
        let tie_breaker = match first.tie_breaker {
            TieBreaker::Lowest => "Node with lowest node ID".to_owned(),
            TieBreaker::Highest => "Node with highest node ID".to_owned(),
            TieBreaker::Node(node) => format!("Node with node ID {node}"),
        };
        let mut text = format!("Cluster {:?}:\n", id.name);
        text += &row(CLUSTER_INDENT, "Algorithm", algorithm);
        text += &row(CLUSTER_INDENT, "Tie-breaker", tie_breaker);
        if first.extended {
            let (admin_epoch, epoch) = cluster.memory().revision.version;
            text += &row(CLUSTER_INDENT, "Oldest accepted CIB", format!("{admin_epoch}.{epoch}"));
        }
        for (node, client) in cluster.clients() {
            text += &format!("{CLUSTER_INDENT}Node ID {node}:\n");
            text += &self.client_status(id, client, verbose);
        }
        text
    }

    fn client_status(&self, cluster: &ClusterId, client: &Client, verbose: bool) -> String {
        let address = self.connections.get(&client.connection).map_or("", |connection| &connection.address);
        let mut text = row(CLIENT_INDENT, "Client address", address);
        text += &row(CLIENT_INDENT, "Configured node list", join_ids(&client.configured));
        if let Some(partition) = &client.partition {
            text += &row(CLIENT_INDENT, "Membership node list", join_ids(&partition.members));
        }
        if client.health != Health::Undefined {
            text += &row(CLIENT_INDENT, "Heuristics", format!("{:?}", client.health));
        }
        if verbose {
            let (view, proposer) = client.ring;
            let tls = if cluster.authenticated { "Yes (client certificate verified)" } else { "No" };
            text += &row(CLIENT_INDENT, "HB interval", format!("{}ms", client.heartbeat_ms));
            text += &row(CLIENT_INDENT, "Ring ID", format!("{proposer:x}.{view:x}"));
            text += &row(CLIENT_INDENT, "TLS active", tls);
        }
        let vote = match client.decision {
            Some(Decision::Granted(_)) => "ACK (ACK)",
            Some(Decision::Refused) => "NACK (NACK)",
            Some(Decision::Stale(_)) => "NACK (its configuration is outdated)",
            None => "Undecided",
        };
        text + &row(CLIENT_INDENT, "Vote", vote)
    }
}

fn row(indent: &str, label: &str, value: impl Display) -> String {
    let label = format!("{indent}{label}:");
    format!("{label:LABEL_WIDTH$} {value}\n")
}

fn join_ids(nodes: &BTreeSet<NodeId>) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}

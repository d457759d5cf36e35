//! Sends the known hosts to all nodes, so that any of them can manage the cluster.

use crate::cluster_files;
use crate::commands::Ctx;
use crate::known_hosts::HostsFile;
use crate::peers::{self, PeerRequest};
use rhapsody_api::{Report, messages};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The timeout for a node to send or store its known hosts.
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);
const REJECTED: &str = "the node rejected them";

/// Why a node has not stored the file.
enum NotStored {
    /// The node has a newer file.
    Outdated,
    Failed(String),
}

/// Sends the file to all nodes. If a node has a newer one, the files of all nodes are merged and sent again. Failures
/// are reported as warnings.
pub async fn distribute(ctx: &Ctx, file: HostsFile) {
    // The list includes this node, which accepts its own file as unchanged.
    let nodes = cluster_files::node_names(&ctx.app);
    let Some(cluster) = cluster_files::cluster_name(&ctx.app).filter(|_| !nodes.is_empty()) else {
        return;
    };
    let mut is_outdated = false;
    for (node, problem) in send(ctx, &cluster, &nodes, &file).await {
        match problem {
            NotStored::Outdated => is_outdated = true,
            NotStored::Failed(reason) => warn_not_stored(ctx, &node, &reason),
        }
    }
    if !is_outdated {
        return;
    }

    let merged = merge_with_nodes(ctx, &cluster, &nodes, file).await;
    if let Err(error) = ctx.app.known_hosts.accept(merged.clone(), true) {
        ctx.warning(messages::unable_to_save_known_hosts(error));
    }
    for (node, problem) in send(ctx, &cluster, &nodes, &merged).await {
        match problem {
            NotStored::Outdated => warn_not_stored(ctx, &node, REJECTED),
            NotStored::Failed(reason) => warn_not_stored(ctx, &node, &reason),
        }
    }
}

/// Sends the file, and returns the nodes that have not stored it.
async fn send(ctx: &Ctx, cluster: &str, nodes: &[String], file: &HostsFile) -> Vec<(String, NotStored)> {
    let configs = json!({
        "cluster_name": cluster,
        "force": false,
        "configs": {"known-hosts": {"type": "file", "text": file.text()}},
    });
    let request = PeerRequest::post("remote/set_configs", &ctx.user, &[("configs", &configs.to_string())])
        .with_timeout(ctx.timeout_at_least(SYNC_TIMEOUT));
    let mut problems = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let stored = match response {
            Ok(text) => parse_set_configs(&text),
            Err(error) => Err(NotStored::Failed(error.to_string())),
        };
        if let Err(problem) = stored {
            problems.push((node, problem));
        }
    }
    problems
}

/// Extracts the result for the known hosts from a response of `set_configs`.
fn parse_set_configs(response: &str) -> Result<(), NotStored> {
    let response: Value = serde_json::from_str(response).unwrap_or_default();
    match response["result"]["known-hosts"].as_str() {
        Some("accepted") => Ok(()),
        Some("rejected") => Err(NotStored::Outdated),
        _ => Err(NotStored::Failed(REJECTED.to_owned())),
    }
}

/// Adds the hosts that other nodes know, and gives the file a version above all of theirs. Entries of `file` win.
async fn merge_with_nodes(ctx: &Ctx, cluster: &str, nodes: &[String], mut file: HostsFile) -> HostsFile {
    let request = PeerRequest::post("remote/get_configs", &ctx.user, &[("cluster_name", cluster)])
        .with_timeout(ctx.timeout_at_least(SYNC_TIMEOUT));
    let mut newest_version = file.data_version;
    let mut merged = BTreeMap::new();
    for (_, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let Ok(response) = response else { continue };
        let response: Value = serde_json::from_str(&response).unwrap_or_default();
        let text = response["configs"]["known-hosts"]["text"].as_str().unwrap_or_default();
        if let Ok(their_file) = HostsFile::parse(text) {
            newest_version = newest_version.max(their_file.data_version);
            merged.extend(their_file.known_hosts);
        }
    }
    merged.append(&mut file.known_hosts);
    file.known_hosts = merged;
    file.data_version = newest_version + 1;
    file
}

fn warn_not_stored(ctx: &Ctx, node: &str, reason: &str) {
    ctx.report(Report::warning(messages::unable_to_synchronize_known_hosts(reason)).on_node(node));
}

//! `/remote/cluster_status`: the cluster as this node sees it, with what each node reports of itself.

use super::{describe, merge, state};
use crate::cluster_files;
use crate::http::{Call, Reply};
use crate::peers::{self, PeerRequest};
use serde_json::{Value, json};
use std::time::Duration;

/// The timeout for each node. A monitoring client must get its response even while a node is down.
const NODE_TIMEOUT: Duration = Duration::from_secs(10);

pub async fn status(call: Call) -> Result<Reply, Reply> {
    let (mut response, status) = describe(&call, true).await?;
    let (local_name, names) = (cluster_files::own_name(&call.app), cluster_files::node_names(&call.app));
    let others: Vec<String> = names.iter().filter(|name| **name != local_name).cloned().collect();
    let request =
        PeerRequest::post("remote/status", &call.user, &[("version", "2")]).with_timeout(NODE_TIMEOUT);
    let responses = peers::send_all(&call.app, &others, &request).await;
    let local_node = response.as_object_mut().and_then(|fields| fields.shift_remove("node"));
    let node = |name: &String| {
        let text = responses.iter().find(|(node, _)| node == name).and_then(|(_, text)| text.as_ref().ok());
        let reported = text.and_then(|text| serde_json::from_str::<Value>(text).ok()?.get("node").cloned());
        let reported = if *name == local_name { local_node.clone() } else { reported };
        let mut node = reported.filter(Value::is_object).unwrap_or_else(|| {
            let in_cib = status.nodes.iter().find(|node| node.name == *name);
            let warnings = [json!({"message": "Its pcsd does not answer"})];
            json!({"status": in_cib.map_or("unknown", state), "error_list": [], "warning_list": warnings})
        });
        merge(&mut node, json!({"name": name, "status_version": "2"}));
        node
    };
    let nodes: Vec<Value> = names.iter().map(node).collect();
    let warnings: Vec<Value> =
        status.warnings.iter().map(|warning| json!({"message": warning.text})).collect();
    let is_healthy = warnings.is_empty()
        && status.failures.is_empty()
        && nodes.iter().all(|node| node["status"] == "online" || node["status"] == "standby");
    let summary = match (status.summary.quorate, is_healthy) {
        (false, _) => "error",
        (true, false) => "warning",
        (true, true) => "ok",
    };
    let cluster = json!({
        "quorate": status.summary.quorate, "status": summary, "status_version": "2",
        "node_list": nodes, "error_list": [], "warning_list": warnings,
    });
    merge(&mut response, cluster);
    Ok(Reply::v0(&response))
}

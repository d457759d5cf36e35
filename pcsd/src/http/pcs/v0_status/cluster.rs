//! `/remote/cluster_status`: the cluster as this node sees it, with what each node reports of itself.

use super::resources::Operations;
use super::{describe, merge, node_state};
use crate::http::{Call, Reply};
use crate::local::cluster_files;
use crate::peers::{self, PeerRequest, Responses};
use rhapsody_status::Status;
use serde_json::{Value, json};
use std::time::Duration;

/// The timeout for each node. A monitoring client must get its response even while a node is down.
const NODE_TIMEOUT: Duration = Duration::from_secs(10);

pub async fn status(call: Call) -> Result<Reply, Reply> {
    let (mut response, status) = describe(&call, Operations::Included).await?;
    let (local_name, names) = (cluster_files::own_name(&call.app), cluster_files::node_names(&call.app));
    let others: Vec<String> = names.iter().filter(|name| **name != local_name).cloned().collect();
    let request =
        PeerRequest::post("remote/status", &call.user, &[("version", "2")]).with_timeout(NODE_TIMEOUT);
    let responses = peers::send_all(&call.app, &others, &request).await;
    let local_node = response.as_object_mut().and_then(|fields| fields.shift_remove("node"));
    let mut nodes = Vec::new();
    for name in &names {
        let reported = if *name == local_name { local_node.clone() } else { reported_node(&responses, name) };
        let mut node = reported.filter(Value::is_object).unwrap_or_else(|| unreachable_node(&status, name));
        merge(&mut node, json!({"name": name, "status_version": "2"}));
        nodes.push(node);
    }
    let warnings: Vec<Value> =
        status.warnings.iter().map(|warning| json!({"message": warning.text})).collect();
    let cluster = json!({
        "quorate": status.summary.quorate, "status": cluster_state(&status, &nodes), "status_version": "2",
        "node_list": nodes, "error_list": [], "warning_list": warnings,
    });
    merge(&mut response, cluster);
    Ok(Reply::v0(&response))
}

/// The field `node` of a peer's response to `/remote/status`.
fn reported_node(responses: &Responses<String>, name: &str) -> Option<Value> {
    let (_, response) = responses.iter().find(|(node, _)| node == name)?;
    let response: Value = serde_json::from_str(response.as_ref().ok()?).ok()?;
    response.get("node").cloned()
}

/// The entry of a node whose pcsd did not respond. Its state comes from the CIB.
fn unreachable_node(status: &Status, name: &str) -> Value {
    let in_cib = status.nodes.iter().find(|node| node.name == name);
    json!({
        "status": in_cib.map_or("unknown", node_state),
        "error_list": [],
        "warning_list": [{"message": "Its pcsd does not answer"}],
    })
}

fn cluster_state(status: &Status, nodes: &[Value]) -> &'static str {
    let is_up = |node: &Value| node["status"] == "online" || node["status"] == "standby";
    if !status.summary.quorate {
        "error"
    } else if status.warnings.is_empty() && status.failures.is_empty() && nodes.iter().all(is_up) {
        "ok"
    } else {
        "warning"
    }
}

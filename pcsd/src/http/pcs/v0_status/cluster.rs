//! `/remote/cluster_status`: the cluster as this node sees it, with what each node reports of itself.

use super::{describe, merge, state};
use crate::cluster_files;
use crate::http::{Call, Reply};
use crate::peers::{self, Ask};
use serde_json::{Value, json};
use std::time::Duration;

/// The timeout for each node. A monitoring client must get its response even while a node is down.
const NODE_TIME: Duration = Duration::from_secs(10);

pub async fn status(call: Call) -> Result<Reply, Reply> {
    let (mut answer, status) = describe(&call, true).await?;
    let (own, names) = (cluster_files::own_name(&call.app), cluster_files::node_names(&call.app));
    let others: Vec<String> = names.iter().filter(|name| **name != own).cloned().collect();
    let ask = Ask::post("remote/status", &call.user, &[("version", "2")]).within(NODE_TIME);
    let answers = peers::ask_all(&call.app, &others, &ask).await;
    let own_node = answer.as_object_mut().and_then(|fields| fields.shift_remove("node"));
    let node = |name: &String| {
        let text = answers.iter().find(|(node, _)| node == name).and_then(|(_, text)| text.as_ref().ok());
        let reported = text.and_then(|text| serde_json::from_str::<Value>(text).ok()?.get("node").cloned());
        let reported = if *name == own { own_node.clone() } else { reported };
        let mut node = reported.filter(Value::is_object).unwrap_or_else(|| {
            let seen = status.nodes.iter().find(|node| node.name == *name);
            let warnings = [json!({"message": "Its pcsd does not answer"})];
            json!({"status": seen.map_or("unknown", state), "error_list": [], "warning_list": warnings})
        });
        merge(&mut node, json!({"name": name, "status_version": "2"}));
        node
    };
    let nodes: Vec<Value> = names.iter().map(node).collect();
    let warnings: Vec<Value> =
        status.warnings.iter().map(|warning| json!({"message": warning.text})).collect();
    let is_well = warnings.is_empty()
        && status.failures.is_empty()
        && nodes.iter().all(|node| node["status"] == "online" || node["status"] == "standby");
    let summary = match (status.summary.quorate, is_well) {
        (false, _) => "error",
        (true, false) => "warning",
        (true, true) => "ok",
    };
    let cluster = json!({
        "quorate": status.summary.quorate, "status": summary, "status_version": "2",
        "node_list": nodes, "error_list": [], "warning_list": warnings,
    });
    merge(&mut answer, cluster);
    Ok(Reply::v0(&answer))
}

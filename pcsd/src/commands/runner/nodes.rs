//! What a procedure on files asks the nodes before it makes its plan.

use crate::commands::access::hosts::unreachable_report;
use crate::commands::services::all_succeeded;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::{Ctx, Done, Stop};
use rhapsody_conf::Conf;
use rhapsody_procedures::files::Nodes;
use rhapsody_reports::{Report, messages};
use serde_json::{Value, json};
use std::time::Duration;

/// The report code for a node whose file differs from the one that the change was based on.
const DIFFERS: &str = "COROSYNC_CONFIG_DIFFERS";
/// The timeout for a request that does not involve the running cluster.
pub const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Finds out which nodes respond and which run the cluster. Fails if one does not respond, unless `skip_offline`.
pub async fn query(ctx: &Ctx, names: &[String], skip_offline: bool) -> Done<Nodes> {
    let request = PeerRequest::post("remote/status", &ctx.user, &[("version", "2"), ("brief", "1")])
        .with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let mut nodes = Nodes::default();
    let mut any_unreachable = false;
    for (node, response) in peers::send_all(&ctx.app, names, &request).await {
        match response {
            Ok(text) => {
                let status: Value = serde_json::from_str(&text).unwrap_or_default();
                if status["node"]["corosync"] == Value::Bool(true) {
                    nodes.running.push(node.clone());
                }
                if status["node"]["corosync_enabled"] == Value::Bool(true) {
                    nodes.enabled.push(node.clone());
                }
                nodes.reached.push(node);
            }
            Err(error) => {
                ctx.report(skippable(unreachable_report(&node, &request.path, &error), skip_offline));
                any_unreachable = true;
            }
        }
    }
    if any_unreachable && !skip_offline { Err(Stop) } else { Ok(nodes) }
}

/// Makes an error one that `--skip-offline` turns into a warning. A node with a different file is never skipped.
pub fn skippable(report: Report, skip_offline: bool) -> Report {
    if report.message.code == DIFFERS {
        return report;
    }
    if !skip_offline {
        return report.forceable("SKIP_OFFLINE_NODES");
    }
    Report { context: report.context, ..Report::warning(report.message) }
}

/// The corosync.conf of each node that responds with a valid one.
pub async fn read_confs(ctx: &Ctx, nodes: &[String]) -> Vec<(String, Conf)> {
    let request = PeerRequest::get("remote/get_corosync_conf", &ctx.user)
        .with_timeout(ctx.timeout_at_least(QUERY_TIMEOUT));
    let responses = peers::send_all(&ctx.app, nodes, &request).await.into_iter();
    responses.filter_map(|(node, response)| Some((node, Conf::parse(&response.ok()?).ok()?))).collect()
}

/// Those of the addresses that the node does not have. A node that does not respond lacks none; other steps report it.
pub async fn missing_addresses(ctx: &Ctx, node: &str, addresses: &[&str]) -> Vec<String> {
    let request = PeerRequest::post("remote/check_host", &ctx.user, &[("addresses", &addresses.join(" "))])
        .with_timeout(ctx.request_timeout(QUERY_TIMEOUT));
    let response = peers::send_all(&ctx.app, &[node.to_owned()], &request).await.pop();
    let host: Value =
        response.and_then(|(_, text)| serde_json::from_str(&text.ok()?).ok()).unwrap_or_default();
    host["addresses_elsewhere"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .map(str::to_owned)
        .collect()
}

/// The text of sbd's configuration on each node that has one.
pub async fn read_sbd_files(ctx: &Ctx, nodes: &[String]) -> Vec<(String, String)> {
    let responses =
        peers::send_all(&ctx.app, nodes, &PeerRequest::get("remote/get_sbd_config", &ctx.user)).await;
    responses.into_iter().filter_map(|(node, text)| Some((node, text.ok()?))).collect()
}

/// Each node's response to `check_sbd`. `devices_of` returns its watchdog, which may be empty, and its disks.
pub async fn check_sbd(
    ctx: &Ctx,
    nodes: &[String],
    devices_of: impl Fn(&str) -> (String, Vec<String>),
) -> Done<Vec<(String, String)>> {
    const PATH: &str = "remote/check_sbd";
    let request_for = |node: &str| {
        let (watchdog, disks) = devices_of(node);
        PeerRequest::post(
            PATH,
            &ctx.user,
            &[("watchdog", &watchdog), ("device_list", &json!(disks).to_string())],
        )
    };
    all_succeeded(ctx, PATH, peers::send_each(&ctx.app, nodes, request_for).await)
}

/// Checks that all nodes respond and are stopped.
pub async fn require_stopped(ctx: &Ctx, nodes: &[String]) -> Done<Nodes> {
    let request = PeerRequest::get("remote/check_host", &ctx.user)
        .with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let response = response.and_then(|text| {
            serde_json::from_str::<Value>(&text)
                .map_err(|_| PeerError::Refused("unexpected response".to_owned()))
        });
        match response {
            Ok(host) if is_running(&host) => {
                all_ok = false;
                ctx.report(Report::error(messages::cluster_is_running()).on_node(node));
            }
            Ok(_) => {}
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error));
            }
        }
    }
    let seen = Nodes { reached: nodes.to_vec(), ..Default::default() };
    if all_ok { Ok(seen) } else { Err(Stop) }
}

/// Whether a response to `check_host` shows a running cluster.
fn is_running(host: &Value) -> bool {
    ["corosync", "pacemaker"].iter().any(|service| host["services"][service]["running"] == Value::Bool(true))
}

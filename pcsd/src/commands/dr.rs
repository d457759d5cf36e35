//! `dr`: a second cluster that takes over when this one is lost. Each node records the other site in pcs's file. The
//! two clusters are operated manually; these commands only show them together.

use super::access::hosts::{unreachable_report, warn_unreachable};
use crate::local::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::replication::node_files::Target;
use crate::run::{Ctx, Done, Stop};
use crate::status;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_conf::Conf;
use rhapsody_host::state::StateFile;
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::dr::{Role, SetSite, Site, SiteStatus, Sites, Statuses};
use rhapsody_requests::state::StatusOf;
use serde_json::{Value, json};

/// The `type` of the disaster recovery file in pcs's `put_file` and `remove_file`.
const FILE_TYPE: &str = "pcs_disaster_recovery_conf";

/// Reads this node's file. Returns `None` if no recovery site is configured.
fn load(ctx: &Ctx) -> Done<Option<Sites>> {
    let path = Target::DisasterRecovery.path(&ctx.app);
    let sites = StateFile::read_json(&path, u32::MAX).into_result();
    sites.map_err(|damage| ctx.stop(messages::dr_config_unreadable(path.display(), damage.reason())))
}

/// Like [`load`], but fails if no recovery site is configured.
fn load_required(ctx: &Ctx) -> Done<Sites> {
    load(ctx)?.ok_or_else(|| ctx.stop(messages::dr_config_does_not_exist()))
}

pub async fn config(ctx: &Ctx, _: Nothing) -> Done<Sites> {
    load_required(ctx)
}

/// Makes the cluster of `params.node` the recovery site of this one, and records that on the nodes of both.
pub async fn set_recovery_site(ctx: &Ctx, params: SetSite) -> Done {
    if load(ctx)?.is_some() {
        return Err(ctx.stop(messages::dr_config_already_exist()));
    }
    let local_nodes = ctx.nodes()?;
    if local_nodes.contains(&params.node) {
        return Err(ctx.stop(messages::node_in_local_cluster(&params.node)));
    }
    let remote_nodes = nodes_of(ctx, &params.node).await?;
    let known_hosts = ctx.app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    let all_nodes = local_nodes.iter().chain(&remote_nodes).map(String::as_str);
    let unknown: Vec<&str> = all_nodes.filter(|name| !known_hosts.contains_key(*name)).collect();
    if !unknown.is_empty() {
        return Err(ctx.stop(messages::host_not_found_of_sites(&unknown)));
    }
    // Write to the other site first, so that this one stays unchanged if that fails.
    let all_ok = write_file(ctx, &remote_nodes, &Sites::seen_by(Role::Recovery, &local_nodes)).await
        && write_file(ctx, &local_nodes, &Sites::seen_by(Role::Primary, &remote_nodes)).await;
    if all_ok { Ok(()) } else { Err(Stop) }
}

/// Returns the node names of the cluster that `host` is in.
async fn nodes_of(ctx: &Ctx, host: &str) -> Done<Vec<String>> {
    let request = PeerRequest::get("remote/get_corosync_conf", &ctx.user)
        .with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    for (node, response) in peers::send_all(&ctx.app, &[host.to_owned()], &request).await {
        let text = response.map_err(|error| ctx.fail(unreachable_report(&node, &request.path, &error)))?;
        let nodes = Conf::parse(&text).map(|conf| conf.settings().nodes).unwrap_or_default();
        let names: Vec<String> =
            nodes.into_iter().map(|node| node.name).filter(|name| !name.is_empty()).collect();
        if !names.is_empty() {
            return Ok(names);
        }
    }
    Err(ctx.stop(messages::unable_to_read_corosync_config_of(host)))
}

/// Writes the disaster recovery file on the nodes. Returns whether all of them have it.
async fn write_file(ctx: &Ctx, nodes: &[String], sites: &Sites) -> bool {
    let data = BASE64_STANDARD.encode(json!(sites).to_string());
    let file = json!({"dr": {"type": FILE_TYPE, "data": data, "rewrite_existing": true}});
    let request = PeerRequest::post("remote/put_file", &ctx.user, &[("data_json", &file.to_string())]);
    let success_message = messages::file_distribution_success_dr_sent;
    send_to_all(ctx, nodes, &request, success_message, &["written", "rewritten", "same_content"]).await
}

/// Sends the same request to all nodes. Returns whether each responded with one of the success codes.
async fn send_to_all(
    ctx: &Ctx,
    nodes: &[String],
    request: &PeerRequest,
    success_message: fn() -> Message,
    success_codes: &[&str],
) -> bool {
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, request).await {
        let report = match response {
            Ok(text) => file_report(&text, success_message, success_codes).on_node(node),
            Err(error) => unreachable_report(&node, &request.path, &error),
        };
        all_ok &= !report.is_error();
        ctx.report(report);
    }
    all_ok
}

/// Converts a node's response to `put_file` or `remove_file` into a report.
fn file_report(response: &str, success_message: fn() -> Message, success_codes: &[&str]) -> Report {
    let response: Value = serde_json::from_str(response).unwrap_or_default();
    let result = &response["files"]["dr"];
    if success_codes.contains(&result["code"].as_str().unwrap_or_default()) {
        return Report::info(success_message());
    }
    let reason = result["message"].as_str().unwrap_or("unexpected response");
    Report::error(messages::file_distribution_error_dr(reason))
}

/// Returns the status of both sites. A site that does not respond has no text.
pub async fn status(ctx: &Ctx, params: StatusOf) -> Done<Statuses> {
    let sites = load_required(ctx)?;
    // An error is reported, but the other site's status is still wanted.
    // The other sites respond with pcs's text, so this one does too.
    let options = status::Options { full: params.full, hide_inactive: params.hide_inactive, as_pcs: true };
    let local_text =
        status::text(&ctx.app, &ctx.user, options).await.map_err(|error| ctx.refused(&error)).ok();
    let options =
        json!({"hide_inactive_resources": params.hide_inactive, "verbose": params.full}).to_string();
    let request = PeerRequest::post("remote/cluster_status_plaintext", &ctx.user, &[("data_json", &options)]);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut remote = Vec::new();
    for site in &sites.remote_sites {
        remote.push(SiteStatus { role: site.role, text: remote_status(ctx, site, &request).await });
    }
    Ok(Statuses { local: SiteStatus { role: sites.local.role, text: local_text }, remote })
}

/// Returns the status from the first node of the site that has one, and warns of each node that has none.
async fn remote_status(ctx: &Ctx, site: &Site, request: &PeerRequest) -> Option<String> {
    let nodes: Vec<String> = site.nodes.iter().map(|node| node.name.clone()).collect();
    let mut text = None;
    for (node, response) in peers::send_all(&ctx.app, &nodes, request).await {
        match response.map(|response| serde_json::from_str::<Value>(&response).unwrap_or_default()) {
            Ok(response) if response["status"] == "success" => {
                text = text.or_else(|| response["data"].as_str().map(str::to_owned));
            }
            Ok(response) => {
                let reason = response["status_msg"].as_str().unwrap_or("it has no status").to_owned();
                warn_unreachable(ctx, &node, &request.path, &PeerError::Refused(reason));
            }
            Err(error) => warn_unreachable(ctx, &node, &request.path, &error),
        }
    }
    text
}

/// Removes the disaster recovery configuration from the nodes of both sites.
pub async fn destroy(ctx: &Ctx, _: Nothing) -> Done {
    let sites = load_required(ctx)?;
    let mut nodes = sites.remote_nodes();
    nodes.extend(cluster_files::node_names(&ctx.app));
    let file = json!({"dr": {"type": FILE_TYPE}}).to_string();
    let request = PeerRequest::post("remote/remove_file", &ctx.user, &[("data_json", &file)]);
    let success_message = messages::file_distribution_success_dr_removed;
    let all_ok = send_to_all(ctx, &nodes, &request, success_message, &["deleted", "not_found"]).await;
    if all_ok { Ok(()) } else { Err(Stop) }
}

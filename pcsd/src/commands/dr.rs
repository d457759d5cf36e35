//! `dr`: a second cluster that takes over when this one is lost. Each node records the other site in pcs's file. The
//! two clusters are operated manually; these commands only show them together.

use super::hosts::{unreachable_report, warn_unreachable};
use super::{Ctx, Done, Stop, cluster};
use crate::cluster_files::{self, Target};
use crate::peers::{self, PeerError, PeerRequest};
use crate::status;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::Conf;
use rhapsody_host::files;
use rhapsody_rest::Nothing;
use rhapsody_rest::dr::{Role, SetSite, SiteStatus, Sites, Statuses};
use rhapsody_rest::state::StatusOf;
use serde_json::{Value, json};

/// Reads this node's file. Returns `None` if no recovery site is configured.
fn load(ctx: &Ctx) -> Result<Option<Sites>, Stop> {
    let path = Target::DisasterRecovery.path(&ctx.app);
    let unable = |reason: String| ctx.stop(messages::dr_config_unreadable(path.display(), reason));
    let bytes = files::read_optional(&path).map_err(|error| unable(error.to_string()))?;
    bytes.map(|bytes| serde_json::from_slice(&bytes).map_err(|error| unable(error.to_string()))).transpose()
}

fn configured(ctx: &Ctx) -> Result<Sites, Stop> {
    load(ctx)?.ok_or_else(|| ctx.stop(messages::dr_config_does_not_exist()))
}

pub async fn config(ctx: &Ctx, _: Nothing) -> Done<Sites> {
    configured(ctx)
}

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
    let all_ok = put(ctx, &remote_nodes, &Sites::seen_by(Role::Recovery, &local_nodes)).await
        && put(ctx, &local_nodes, &Sites::seen_by(Role::Primary, &remote_nodes)).await;
    if all_ok { Ok(()) } else { Err(Stop) }
}

/// Returns the node names of the cluster that `host` is in.
async fn nodes_of(ctx: &Ctx, host: &str) -> Result<Vec<String>, Stop> {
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
async fn put(ctx: &Ctx, nodes: &[String], sites: &Sites) -> bool {
    let data = BASE64_STANDARD.encode(json!(sites).to_string());
    let file = json!({"dr": {"type": "pcs_disaster_recovery_conf", "data": data, "rewrite_existing": true}});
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
    codes: &[&str],
) -> bool {
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, request).await {
        let response = response.map(|text| serde_json::from_str::<Value>(&text).unwrap_or_default());
        match response {
            Ok(response) if codes.contains(&response["files"]["dr"]["code"].as_str().unwrap_or_default()) => {
                ctx.report(Report::info(success_message()).on_node(node));
            }
            Ok(response) => {
                all_ok = false;
                let reason = response["files"]["dr"]["message"].as_str().unwrap_or("unexpected response");
                ctx.report(Report::error(messages::file_distribution_error_dr(reason)).on_node(node));
            }
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error));
            }
        }
    }
    all_ok
}

/// Returns the status of both sites. A site that does not respond has no text.
pub async fn status(ctx: &Ctx, params: StatusOf) -> Done<Statuses> {
    let sites = configured(ctx)?;
    let local = status::text(&ctx.app, &ctx.user, params.full, params.hide_inactive).await;
    let local = local.inspect_err(|error| {
        cluster::refused(ctx, error);
    });
    let options =
        json!({"hide_inactive_resources": params.hide_inactive, "verbose": params.full}).to_string();
    let request = PeerRequest::post("remote/cluster_status_plaintext", &ctx.user, &[("data_json", &options)]);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut remote = Vec::new();
    for site in &sites.remote_sites {
        let nodes: Vec<String> = site.nodes.iter().map(|node| node.name.clone()).collect();
        let mut text = None;
        for (node, response) in peers::send_all(&ctx.app, &nodes, &request).await {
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
        remote.push(SiteStatus { role: site.role, text });
    }
    Ok(Statuses { local: SiteStatus { role: sites.local.role, text: local.ok() }, remote })
}

/// Removes the disaster recovery configuration from the nodes of both sites.
pub async fn destroy(ctx: &Ctx, _: Nothing) -> Done {
    let sites = configured(ctx)?;
    let mut nodes = sites.remote_nodes();
    nodes.extend(cluster_files::node_names(&ctx.app));
    let file = json!({"dr": {"type": "pcs_disaster_recovery_conf"}}).to_string();
    let request = PeerRequest::post("remote/remove_file", &ctx.user, &[("data_json", &file)]);
    let success_message = messages::file_distribution_success_dr_removed;
    let all_ok = send_to_all(ctx, &nodes, &request, success_message, &["deleted", "not_found"]).await;
    if all_ok { Ok(()) } else { Err(Stop) }
}

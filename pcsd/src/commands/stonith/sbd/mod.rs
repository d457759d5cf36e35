//! `stonith sbd`: the state and configuration of each node.

mod plan;
pub mod safety;
pub mod setup;
pub mod stopping;
pub mod timeout_property;

use crate::commands::access::hosts::warn_unreachable;
use crate::local::daemons::{Daemon, sbd};
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done};
use indexmap::IndexMap;
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::{CheckSbd, SbdCheck, SbdConfig};
use rhapsody_requests::fencing::SbdState;
use serde_json::Value;

/// Returns each node's configuration file, or `None` for a node that does not provide one.
pub async fn config(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, Option<String>>> {
    query_nodes(ctx, PeerRequest::get("remote/get_sbd_config", &ctx.user)).await
}

/// Returns the state of the service on each node. It is unknown for a node that does not respond.
pub async fn status(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, SbdState>> {
    // Without a watchdog and disks, the route checks only the service.
    let request =
        PeerRequest::post("remote/check_sbd", &ctx.user, &[("watchdog", ""), ("device_list", "[]")]);
    let responses = query_nodes(ctx, request).await?;
    Ok(responses.into_iter().map(|(node, text)| (node, parse_state(&text.unwrap_or_default()))).collect())
}

/// Sends the request to all nodes. Each that fails gets a warning, and `None` as its response.
async fn query_nodes(ctx: &Ctx, request: PeerRequest) -> Done<IndexMap<String, Option<String>>> {
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut texts = IndexMap::new();
    for (node, response) in peers::send_all(&ctx.app, &ctx.nodes()?, &request).await {
        let text = response.inspect_err(|error| warn_unreachable(ctx, &node, &request.path, error)).ok();
        texts.insert(node, text);
    }
    Ok(texts)
}

fn parse_state(response: &str) -> SbdState {
    let response: Value = serde_json::from_str(response).unwrap_or_default();
    let flag = |name: &str| response["sbd"][name].as_bool();
    SbdState { installed: flag("installed"), enabled: flag("enabled"), running: flag("running") }
}

/// Returns this node's configuration file, if it has one.
pub async fn local_config(ctx: &Ctx, _: Nothing) -> Done<Option<String>> {
    let text = sbd::config(&ctx.app.paths);
    text.map_err(|error| ctx.stop(messages::unable_to_get_sbd_config(error)))
}

/// As [`local_config`], but a missing file is an error.
pub async fn config_text(ctx: &Ctx, _: Nothing) -> Done<String> {
    let text = local_config(ctx, Nothing {}).await?;
    text.ok_or_else(|| ctx.stop(messages::unable_to_get_sbd_config("this node has none")))
}

/// Replaces this node's configuration file.
pub async fn set_config_text(ctx: &Ctx, request: SbdConfig) -> Done {
    sbd::write_config(&ctx.app.paths, &request.config)
        .map_err(|error| ctx.stop(messages::file_distribution_error("sbd configuration", &error.to_string())))
}

/// Checks the service on this node, and the watchdog and the disks that the request names.
pub async fn check(ctx: &Ctx, request: CheckSbd) -> Done<SbdCheck> {
    Ok(SbdCheck {
        sbd: Daemon::Sbd.state(&ctx.app).await,
        watchdog: request.watchdog.filter(|path| !path.is_empty()).map(sbd::check_watchdog),
        device_list: request.device_list.into_iter().flatten().map(sbd::check_disk).collect(),
    })
}

//! `stonith sbd`: the state and configuration of each node.

mod plan;
pub mod safety;
pub mod setup;

use super::hosts::warn_unreachable;
use super::{Ctx, Done};
use crate::daemons::{Daemon, sbd};
use crate::peers::{self, PeerRequest};
use indexmap::IndexMap;
use rhapsody_api::messages;
use rhapsody_rest::Nothing;
use rhapsody_rest::daemons::{CheckSbd, SbdCheck, SbdConfig};
use rhapsody_rest::fencing::SbdState;
use serde_json::Value;

pub async fn config(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, Option<String>>> {
    let request = PeerRequest::get("remote/get_sbd_config", &ctx.user)
        .with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut texts = IndexMap::new();
    for (node, response) in peers::send_all(&ctx.app, &ctx.nodes()?, &request).await {
        let text = response.inspect_err(|error| warn_unreachable(ctx, &node, &request.path, error)).ok();
        texts.insert(node, text);
    }
    Ok(texts)
}

pub async fn status(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, SbdState>> {
    let request =
        PeerRequest::post("remote/check_sbd", &ctx.user, &[("watchdog", ""), ("device_list", "[]")]);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut states = IndexMap::new();
    for (node, response) in peers::send_all(&ctx.app, &ctx.nodes()?, &request).await {
        let response = response.inspect_err(|error| warn_unreachable(ctx, &node, &request.path, error));
        let response = response.unwrap_or_default();
        let response: Value = serde_json::from_str(&response).unwrap_or_default();
        let state = |name: &str| response["sbd"][name].as_bool();
        let state =
            SbdState { installed: state("installed"), enabled: state("enabled"), running: state("running") };
        states.insert(node, state);
    }
    Ok(states)
}

pub async fn local_config(ctx: &Ctx, _: Nothing) -> Done<Option<String>> {
    let text = sbd::config(&ctx.app.paths);
    text.map_err(|error| ctx.stop(messages::unable_to_get_sbd_config(error)))
}

pub async fn config_text(ctx: &Ctx, _: Nothing) -> Done<String> {
    let text = local_config(ctx, Nothing {}).await?;
    text.ok_or_else(|| ctx.stop(messages::unable_to_get_sbd_config("this node has none")))
}

pub async fn set_config_text(ctx: &Ctx, request: SbdConfig) -> Done {
    sbd::write_config(&ctx.app.paths, &request.config)
        .map_err(|error| ctx.stop(messages::file_distribution_error("sbd configuration", &error.to_string())))
}

pub async fn check(ctx: &Ctx, request: CheckSbd) -> Done<SbdCheck> {
    Ok(SbdCheck {
        sbd: Daemon::Sbd.state(&ctx.app).await,
        watchdog: request.watchdog.filter(|path| !path.is_empty()).map(sbd::check_watchdog),
        device_list: request.device_list.into_iter().flatten().map(sbd::check_disk).collect(),
    })
}

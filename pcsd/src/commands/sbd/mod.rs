//! `stonith sbd`: the state and configuration of each node.

mod plan;
pub mod safety;
pub mod setup;

use super::hosts::warn_unreachable;
use super::{Ctx, Done};
use crate::daemons::{Daemon, sbd};
use crate::peers::{self, Ask};
use indexmap::IndexMap;
use rhapsody_api::messages;
use rhapsody_rest::Nothing;
use rhapsody_rest::daemons::{CheckSbd, SbdCheck, SbdConfig};
use rhapsody_rest::fencing::SbdState;
use serde_json::Value;

pub async fn config(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, Option<String>>> {
    let ask = Ask::get("remote/get_sbd_config", &ctx.user).within(ctx.request_time(peers::REQUEST_TIME));
    let mut texts = IndexMap::new();
    for (node, answer) in peers::ask_all(&ctx.app, &ctx.nodes()?, &ask).await {
        let text = answer.inspect_err(|error| warn_unreachable(ctx, &node, &ask.path, error)).ok();
        texts.insert(node, text);
    }
    Ok(texts)
}

pub async fn status(ctx: &Ctx, _: Nothing) -> Done<IndexMap<String, SbdState>> {
    let ask = Ask::post("remote/check_sbd", &ctx.user, &[("watchdog", ""), ("device_list", "[]")]);
    let ask = ask.within(ctx.request_time(peers::REQUEST_TIME));
    let mut states = IndexMap::new();
    for (node, answer) in peers::ask_all(&ctx.app, &ctx.nodes()?, &ask).await {
        let answer = answer.inspect_err(|error| warn_unreachable(ctx, &node, &ask.path, error));
        let answer = answer.unwrap_or_default();
        let answer: Value = serde_json::from_str(&answer).unwrap_or_default();
        let state = |name: &str| answer["sbd"][name].as_bool();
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

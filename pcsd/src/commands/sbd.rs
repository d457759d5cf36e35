//! `stonith sbd config`, `status`, `disable`: each node is asked about its own.

use super::hosts::{unreachable_report, warn_unreachable};
use super::{Ctx, Done, Stop};
use crate::peers::{self, Ask};
use crate::sbd;
use indexmap::IndexMap;
use rhapsody_api::{Report, messages};
use rhapsody_rest::Nothing;
use rhapsody_rest::fencing::{DisableSbd, SbdState};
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

pub async fn disable(ctx: &Ctx, params: DisableSbd) -> Done {
    let skip = params.ignore_offline_nodes || params.force_flags.skip_offline();
    let ask = Ask::get("remote/sbd_disable", &ctx.user).within(ctx.request_time(peers::REQUEST_TIME));
    let mut well = true;
    for (node, answer) in peers::ask_all(&ctx.app, &ctx.nodes()?, &ask).await {
        match answer {
            Ok(_) => {
                ctx.report(Report::info(messages::service_action_succeeded_sbd_disabled()).on_node(node));
            }
            Err(error) if skip => warn_unreachable(ctx, &node, &ask.path, &error),
            Err(error) => {
                well = false;
                ctx.report(unreachable_report(&node, &ask.path, &error).forceable("SKIP_OFFLINE_NODES"));
            }
        }
    }
    if well { Ok(()) } else { Err(Stop) }
}

//! `stonith sbd config`, `status`, `disable`: each node is asked about its own.

use super::hosts::{Nothing, unreachable_report, warn_unreachable};
use super::{Ctx, Done, Stop};
use crate::peers::{self, Ask};
use crate::sbd;
use rhapsody_api::{Report, messages};
use serde::Deserialize;
use serde_json::{Map, Value, json};

pub async fn config(ctx: &Ctx, _: Nothing) -> Done {
    let ask = Ask::get("remote/get_sbd_config", &ctx.user).within(ctx.request_time(peers::REQUEST_TIME));
    let mut texts = Map::new();
    for (node, answer) in peers::ask_all(&ctx.app, &ctx.nodes()?, &ask).await {
        let text = answer.inspect_err(|error| warn_unreachable(ctx, &node, &ask.path, error)).ok();
        texts.insert(node, json!(text));
    }
    Ok(Value::Object(texts))
}

pub async fn status(ctx: &Ctx, _: Nothing) -> Done {
    let ask = Ask::post("remote/check_sbd", &ctx.user, &[("watchdog", ""), ("device_list", "[]")]);
    let ask = ask.within(ctx.request_time(peers::REQUEST_TIME));
    let mut states = Map::new();
    for (node, answer) in peers::ask_all(&ctx.app, &ctx.nodes()?, &ask).await {
        let answer = answer.inspect_err(|error| warn_unreachable(ctx, &node, &ask.path, error));
        let answer = answer.unwrap_or_default();
        let answer: Value = serde_json::from_str(&answer).unwrap_or_default();
        let state = |name: &str| answer["sbd"][name].as_bool();
        let state = json!({
            "installed": state("installed"), "enabled": state("enabled"), "running": state("running"),
        });
        states.insert(node, state);
    }
    Ok(Value::Object(states))
}

pub async fn local_config(ctx: &Ctx, _: Nothing) -> Done {
    let text = sbd::config(&ctx.app.paths);
    text.map(|text| json!(text)).map_err(|error| ctx.stop(messages::unable_to_get_sbd_config(error)))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disable {
    #[serde(default)]
    ignore_offline_nodes: bool,
    #[serde(default)]
    force_flags: Vec<String>,
}

pub async fn disable(ctx: &Ctx, params: Disable) -> Done {
    let skip =
        params.ignore_offline_nodes || params.force_flags.iter().any(|flag| flag == "SKIP_OFFLINE_NODES");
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
    if well { Ok(Value::Null) } else { Err(Stop) }
}

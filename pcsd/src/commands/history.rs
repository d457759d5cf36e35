//! `stonith history`: the cluster itself remembers.

use super::hosts::Nothing;
use super::{Ctx, Done, Stop, cluster};
use rhapsody_api::core::Request;
use rhapsody_api::messages;
use serde::Deserialize;
use serde_json::{Value, json};

pub async fn show(ctx: &Ctx, _: Nothing) -> Done {
    let events = ctx.app.engine.fence_history().await.map_err(|error| cluster::refused(ctx, &error))?;
    Ok(json!(events))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cleanup {
    #[serde(default)]
    node: Option<String>,
}

pub async fn cleanup(ctx: &Ctx, params: Cleanup) -> Done {
    let cleaned = messages::fence_history_cleaned_up(params.node.as_deref());
    let request = Request::CleanFenceHistory { node: params.node };
    let done = ctx.app.engine.request(request, ctx.request_time(super::core::TIME)).await;
    done.map_err(|error| cluster::refused(ctx, &error))?;
    ctx.info(cleaned);
    Ok::<Value, Stop>(Value::Null)
}

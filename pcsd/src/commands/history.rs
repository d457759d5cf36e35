//! `stonith history`: the cluster itself remembers.

use super::{Ctx, Done, cluster};
use rhapsody_api::core::{FenceEvent, Request};
use rhapsody_api::messages;
use rhapsody_rest::Nothing;
use rhapsody_rest::fencing::CleanHistory;

pub async fn show(ctx: &Ctx, _: Nothing) -> Done<Vec<FenceEvent>> {
    ctx.app.engine.fence_history().await.map_err(|error| cluster::refused(ctx, &error))
}

pub async fn cleanup(ctx: &Ctx, params: CleanHistory) -> Done {
    cluster::check_acls(ctx).await?;
    let cleaned = messages::fence_history_cleaned_up(params.node.as_deref());
    let request = Request::CleanFenceHistory { node: params.node };
    let done = ctx.app.engine.request(request, ctx.request_time(super::core::TIME)).await;
    done.map_err(|error| cluster::refused(ctx, &error))?;
    ctx.info(cleaned);
    Ok(())
}

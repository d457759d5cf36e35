//! `stonith history`. The core keeps the history for the whole cluster.

use crate::commands::cluster;
use crate::detectors::warnings::fence_loops;
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, acl, secrets};
use rhapsody_reports::core::FenceEvent;
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;
use rhapsody_requests::fencing::CleanHistory;

pub async fn show(ctx: &Ctx, _: Nothing) -> Done<Vec<FenceEvent>> {
    let mut history = ctx.app.engine().fence_history().await.map_err(|error| ctx.refused(&error))?;
    if history.iter().any(|event| event.reason.is_none())
        && let Ok(snapshot) = ctx.app.engine().snapshot().await
        && let Ok(mut cib) = Cib::parse(&snapshot.cib)
        // The reasons come from the journal, which ACLs do not filter.
        && (ctx.user.is_superuser() || !acl::enabled(&cib))
    {
        fence_loops::add_reasons(&ctx.app, &mut history, &secrets::hide(&mut cib));
    }
    Ok(history)
}

/// Removes the entries of one node, or of all.
pub async fn cleanup(ctx: &Ctx, mut params: CleanHistory) -> Done {
    params.node.iter_mut().for_each(|node| cluster::respell(ctx, node));
    cluster::check_acls(ctx).await?;
    let cleaned = messages::fence_history_cleaned_up(params.node.as_deref());
    ctx.app.engine().clean_fence_history(params.node).await.map_err(|error| ctx.refused(&error))?;
    ctx.info(cleaned);
    Ok(())
}

//! Checkpoints: the earlier configurations that this node has stored. The cluster does not have to run.

use crate::acl_filter;
use crate::commands::{Ctx, Done, Stop, cib};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_rest::Nothing;
use rhapsody_rest::files::{CheckpointOf, Checkpoints};

pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Checkpoints> {
    let found = ctx.app.engine().checkpoints();
    let found = found.map_err(|error| ctx.stop(messages::checkpoints_unreadable(error)))?;
    Ok(Checkpoints { checkpoints: found })
}

/// Returns the CIB of a checkpoint, filtered for the user.
pub async fn get(ctx: &Ctx, params: CheckpointOf) -> Done<String> {
    let number = params.number;
    let found = ctx
        .app
        .engine()
        .checkpoint(number)
        .map_err(|error| ctx.stop(messages::checkpoint_unreadable(number, error)))?;
    let xml = found.ok_or_else(|| ctx.stop(messages::checkpoint_not_found(number)))?;
    if ctx.user.is_superuser() {
        return Ok(xml);
    }
    let old = Cib::parse(&xml).map_err(|error| ctx.stop(messages::checkpoints_unreadable(error)))?;
    let now = newest(ctx).await?;
    let seen = acl_filter::of_earlier(&ctx.app, &ctx.user, &now, old);
    Ok(seen.ok_or_else(|| cib::nothing_seen(ctx))?.to_xml())
}

/// Returns the configuration whose ACLs apply: the live one, or the stored one if the cluster does not run.
pub async fn newest(ctx: &Ctx) -> Result<Cib, Stop> {
    if ctx.app.engine().is_running() {
        return cib::whole(ctx).await;
    }
    let newest = ctx
        .app
        .engine()
        .stored_cib()
        .map_err(|error| ctx.stop(messages::checkpoints_unreadable(error)))?
        .unwrap_or_default();
    Cib::parse(&newest).map_err(|error| ctx.stop(messages::checkpoints_unreadable(error)))
}

//! Requests of the low-level tools (`cibadmin`, `crm_attribute`, ...) of users who are not root: the
//! core speaks to root alone, so they come through here, where it is known who may what.

use super::{Ctx, Done, cib, cluster};
use crate::engine::EngineError;
use crate::permissions::{Access, Permission};
use rhapsody_api::core::{CoreError, Request, Response};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_rest::state::Asked;
use std::time::Duration;

pub const TIME: Duration = Duration::from_secs(600);

/// What it takes to ask for this; `None`: it is root's alone.
fn needs(request: &Request) -> Option<Permission> {
    Some(match request {
        Request::Snapshot
        | Request::Version
        | Request::Members
        | Request::Quorum
        | Request::FenceHistory
        | Request::GetAttribute { .. } => Permission::Read,
        // Whoever may change the ACLs may do everything else, too.
        Request::Apply { patch, .. } if patch.contains("/configuration/acls") || patch.contains("<acls") => {
            Permission::Full
        }
        Request::Apply { .. }
        | Request::Cleanup { .. }
        | Request::Refresh { .. }
        | Request::SetAttribute { .. }
        | Request::SetTicket { .. }
        | Request::Fence { .. }
        | Request::CleanFenceHistory { .. }
        | Request::ConfirmFenced { .. } => Permission::Write,
        _ => return None,
    })
}

pub async fn request(ctx: &Ctx, asked: Asked) -> Done<Response> {
    let Asked { mut request } = asked;
    let allowed =
        needs(&request).is_some_and(|needed| Access::Needs(needed).allows(&ctx.user, &ctx.app.paths));
    if !allowed {
        return Err(ctx.stop(messages::not_authorized_to_ask(&ctx.user.name)));
    }
    match &mut request {
        Request::Snapshot => {
            let cib = cib::current(ctx).await?.to_xml();
            return Ok(Response::Snapshot { cib });
        }
        Request::GetAttribute { .. } => {
            let count = |cib: Cib| {
                cib.status()
                    .map_or(0, |all| cib.descendants(all).filter(|e| cib.name(*e) == "nvpair").count())
            };
            let whole = cib::whole(ctx).await?;
            if crate::sight::of(&ctx.app, &ctx.user, whole.clone()).map(count) != Some(count(whole)) {
                return Err(
                    ctx.stop(messages::not_authorized_by_acls("they hide attributes of nodes".to_owned()))
                );
            }
        }
        Request::Apply { user, groups, .. } => {
            *user = Some(ctx.user.name.clone());
            *groups = ctx.user.groups(&ctx.app.paths);
        }
        Request::Cleanup { .. }
        | Request::Refresh { .. }
        | Request::SetAttribute { .. }
        | Request::SetTicket { .. }
        | Request::Fence { .. }
        | Request::CleanFenceHistory { .. }
        | Request::ConfirmFenced { .. } => cluster::check_acls(ctx).await?,
        _ => {}
    }
    match ctx.app.engine.request(request, TIME).await {
        Ok(response) => Ok(response),
        Err(EngineError::Core(error @ CoreError::Denied { .. })) => {
            Err(cluster::refused(ctx, &EngineError::Core(error)))
        }
        // The tool has its own words and exit codes for them.
        Err(EngineError::Core(error)) => Ok(Response::Error(error)),
        Err(error) => Err(cluster::refused(ctx, &error)),
    }
}

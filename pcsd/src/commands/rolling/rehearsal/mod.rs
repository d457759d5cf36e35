//! `cluster rehearse`: moves a service to a spare and back.
//!
//! Its constraints only prefer nodes, and they expire, so a leftover one keeps no service down.

mod moving;
pub(super) mod plan;
pub mod proofs;

pub(super) use moving::recover;

use super::view::View;
use super::{records, timeout};
use crate::commands::readiness::{self, planned};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done};
use rhapsody_api::messages;
use rhapsody_rest::readiness::Check;
use rhapsody_rest::rolling::{RehearsalRequest, Rehearse, RehearsedMove};

/// The moves that a rehearsal would make, and those that it would skip.
pub async fn list(ctx: &Ctx, request: RehearsalRequest) -> Done<Vec<RehearsedMove>> {
    planned::authorize(ctx).await?;
    if !request.dry_run {
        recover(ctx).await?;
    }
    let view = View::read(ctx).await?;
    require_no_other_work(ctx, &view)?;
    let resources = request.resources.iter().map(|id| top(ctx, &view, id)).collect::<Done<Vec<_>>>()?;
    readiness::check(ctx, Check { probe: true, ..Check::default() }).await?;
    let site = planned::site(ctx).await;
    simulate(ctx, move || Ok(plan::all(&view, &site, &resources))).await
}

/// Moves the service to the node and back. A failed move is returned as a result, not as an error.
pub async fn run(ctx: &Ctx, request: Rehearse) -> Done<Vec<RehearsedMove>> {
    planned::authorize(ctx).await?;
    let view = View::read(ctx).await?;
    let resource = top(ctx, &view, &request.resource)?;
    if view.node(&request.node).is_none() {
        return Err(ctx.stop(messages::node_not_found(&request.node)));
    }
    moving::there_and_back(ctx, &resource, &request.node, timeout(request.wait_timeout)).await
}

/// Refuses a rehearsal without quorum, in maintenance mode, or during other planned work.
fn require_no_other_work(ctx: &Ctx, view: &View) -> Done {
    let is_rebooting = records::reboot(&view.cib).is_some_and(|run| run.node().is_some());
    let reason = if !view.cluster.observed.quorate {
        Some("this partition has no quorum".to_owned())
    } else if view.cluster.config.settings.maintenance {
        Some("the cluster is in maintenance mode".to_owned())
    } else if is_rebooting {
        Some("a rolling reboot is not finished".to_owned())
    } else {
        view.work_in_progress("")
    };
    reason.map_or(Ok(()), |reason| Err(ctx.stop(messages::rehearsal_refused(reason))))
}

/// Returns the top-level resource of `id`. It must be running or promoted somewhere, so that it can be moved.
fn top(ctx: &Ctx, view: &View, id: &str) -> Done<String> {
    let resource = view.cluster.config.resource_or_instance(id);
    let top = view.top(resource.ok_or_else(|| ctx.stop(messages::id_not_found_of_kind("resource", id)))?);
    if view.places().iter().any(|place| place.resource == top) {
        return Ok(top.to_owned());
    }
    let reason = format!("'{id}' is not a running primitive or group, nor a clone with a promoted instance");
    Err(ctx.stop(messages::rehearsal_refused(reason)))
}

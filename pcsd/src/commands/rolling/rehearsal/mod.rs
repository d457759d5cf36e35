//! `cluster rehearse`: moves a service to a spare and back.
//!
//! Its constraints only prefer nodes, and they expire, so a leftover one keeps no service down.

pub(super) mod clients;
mod mover;
mod moving;
pub(super) mod plan;

pub(super) use moving::recover;

use super::view::{NO_NODE, View};
use super::{gate, records, timeout, validate_watch};
use crate::commands::readiness::{self, planned};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::messages;
use rhapsody_rest::readiness::Check;
use rhapsody_rest::rolling::{MoveResult, RehearsalRequest, Rehearse, RehearsedMove};

/// Lists the moves that a rehearsal would make, and those that it would skip. Unless it is a dry run, an interrupted
/// rehearsal is undone first.
pub async fn list(ctx: &Ctx, request: RehearsalRequest) -> Done<Vec<RehearsedMove>> {
    planned::authorize(ctx).await?;
    if !request.dry_run {
        recover(ctx, None).await?;
    }
    let view = View::read(ctx).await?;
    require_no_other_work(ctx, &view)?;
    let resources =
        request.resources.iter().map(|id| movable_resource(ctx, &view, id)).collect::<Done<Vec<_>>>()?;
    // Probe the nodes, so that the plan skips the starts that would fail.
    let findings = readiness::check(ctx, Check { probe: true, ..Check::default() }).await?.findings;
    let site = planned::site_for_rehearsal(ctx, request.force_flags.force()).await;
    let plan = move || {
        let mut moves = plan::all_moves(&view, &site, &resources);
        moves
            .iter_mut()
            .for_each(|planned| planned.report.risks = plan::risks(&view, &findings, &planned.report));
        Ok(moves)
    };
    let moves = simulate(ctx, plan).await?;
    let possible = moves.iter().filter(|planned| planned.report.result == MoveResult::Planned);
    let handovers: Vec<_> = possible.flat_map(|planned| planned.handovers.clone()).collect();
    gate::handover::warn_of_unsupported(ctx, &handovers);
    Ok(moves.into_iter().map(|planned| planned.report).collect())
}

/// Moves the service to the node and back. A failed move is returned as a result, not as an error.
pub async fn run(ctx: &Ctx, request: Rehearse) -> Done<Vec<RehearsedMove>> {
    planned::authorize(ctx).await?;
    let view = View::read(ctx).await?;
    let resource = movable_resource(ctx, &view, &request.resource)?;
    if view.node(&request.node).is_none() {
        return Err(ctx.stop(messages::node_not_found(&request.node)));
    }
    let options = mover::Options {
        timeout: timeout(request.wait_timeout),
        watch_s: validate_watch(ctx, request.watch_s)?,
        force: request.force_flags.force(),
    };
    moving::there_and_back(ctx, &resource, &request.node, options).await
}

fn refuse(ctx: &Ctx, reason: &str) -> Stop {
    ctx.stop(messages::rehearsal_refused(reason))
}

/// Refuses a rehearsal without quorum, in maintenance mode, or during other planned work.
fn require_no_other_work(ctx: &Ctx, view: &View) -> Done {
    if !view.cluster.observed.quorate {
        Err(refuse(ctx, "this partition has no quorum"))
    } else if view.cluster.config.settings.maintenance {
        Err(refuse(ctx, "the cluster is in maintenance mode"))
    } else if records::unfinished_reboot(&view.cib).is_some() {
        Err(refuse(ctx, "a rolling reboot is not finished"))
    } else if let Some(work) = view.work_in_progress(NO_NODE) {
        Err(refuse(ctx, &work))
    } else {
        Ok(())
    }
}

/// Returns the top-level resource of `id`. It must be running or promoted somewhere, so that it can be moved.
fn movable_resource(ctx: &Ctx, view: &View, id: &str) -> Done<String> {
    let Some(resource) = view.cluster.config.resource_or_instance(id) else {
        return Err(ctx.stop(messages::id_not_found_of_kind("resource", id)));
    };
    let top_level_id = view.top_level_id(resource);
    if view.placements().iter().any(|placement| placement.resource == top_level_id) {
        return Ok(top_level_id.to_owned());
    }
    let reason = format!("'{id}' is not a running primitive or group, nor a clone with a promoted instance");
    Err(refuse(ctx, &reason))
}

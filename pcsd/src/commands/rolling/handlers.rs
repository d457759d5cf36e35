//! The commands that begin or change a drain, a rolling reboot or a rehearsal. Each needs an unrestricted user.

use super::{own_name, waits};
use crate::commands::cluster::lifecycle;
use crate::commands::preview::Scenario;
use crate::commands::readiness::planned::authorize;
use crate::commands::{cib, remote_node};
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::Scope;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::{self as procedures, records};
use rhapsody_requests::cluster::Where;
use rhapsody_requests::rolling::{
    CommandEnded, NodeDrain, NodeReboot, NodeReturn, RebootRequest, RehearsalEnd, RehearsalRequest, Rehearse,
    RehearsedMove, RollingReboot,
};
use rhapsody_requests::wait::Wait;
use rhapsody_requests::{self as requests, Nothing};
use std::time::Instant;

pub async fn drain(ctx: &Ctx, params: NodeDrain) -> Done {
    authorize(ctx).await?;
    waits::publish(ctx, requests::NODE_DRAIN.name, params.node.as_deref());
    procedures::drain_node(ctx, params).await
}

pub async fn preview_drain(ctx: &Ctx, _: &Cib, params: NodeDrain) -> Done<Scenario> {
    authorize(ctx).await?;
    procedures::preview_drain(ctx, params).await.map(Scenario::new)
}

/// Starts the cluster on the node if needed, and returns the node.
pub async fn return_node(ctx: &Ctx, params: NodeReturn) -> Done {
    waits::publish(ctx, requests::NODE_RETURN.name, params.node.as_deref());
    let wait = procedures::timeout(params.wait_timeout);
    let (here, deadline) = (own_name(&ctx.app).await, Instant::now() + wait);
    let node = params.node.unwrap_or_else(|| here.clone());
    let force = params.force_flags.force();

    // The CIB cannot be read while the cluster is stopped on this node. The ACLs are then checked after the start.
    let view = background_ctx(&ctx.app).view().await;
    if view.is_ok() {
        authorize(ctx).await?;
        if !force {
            remote_node::secrets::before_return(ctx, &node).await?;
        }
    }
    // After a reboot the cluster is stopped, unless it is enabled at boot.
    let is_stopped = match view {
        Ok(view) => view.members().any(|member| member == node) && !view.is_online(&node),
        Err(_) => node == here,
    };
    if is_stopped && !force {
        // An empty list selects the local node.
        let nodes = if node == here { Vec::new() } else { vec![node.clone()] };
        lifecycle::start(ctx, Where { nodes, wait: Wait::For(wait), ..Where::default() }).await?;
    }

    authorize(ctx).await?;
    if !force {
        reconnect(ctx, &node).await?;
    }
    procedures::store_consent_to_return(ctx, &node, &params.force_flags.0).await?;
    ctx.reports.cancellation.defer(true);
    let returned = procedures::return_node(ctx, &node, force, deadline).await;
    ctx.reports.cancellation.defer(false);
    returned
}

/// The cluster gives up on a remote node that is away for long, until the failures of its connection are cleared. Those
/// of an unclean node must stay, because they are the reason to fence it.
async fn reconnect(ctx: &Ctx, node: &str) -> Done {
    let view = ctx.view().await?;
    let is_down = view.node(node).is_some_and(|state| !state.online && !state.is_unclean());
    if is_down && view.members().all(|member| member != node) {
        let scope = Scope { resource: Some(node.to_owned()), node: None, strict: true };
        ctx.app.engine().cleanup(scope, None, None).await.map_err(|error| ctx.refused(&error))?;
    }
    Ok(())
}

pub async fn reboot(ctx: &Ctx, request: RebootRequest) -> Done<Vec<NodeReboot>> {
    authorize(ctx).await?;
    if request.nodes.is_empty() {
        remote_node::name_as_left_out(
            ctx,
            "drain each one, disable its connection resource while it reboots, and return it",
        )
        .await;
    }
    procedures::start_reboot(ctx, request).await
}

/// Returns the last rolling reboot, even if it has ended.
pub async fn reboot_status(ctx: &Ctx, _: Nothing) -> Done<Option<RollingReboot>> {
    Ok(records::reboot(&cib::current(ctx).await?))
}

pub async fn resume_reboot(ctx: &Ctx, _: Nothing) -> Done {
    authorize(ctx).await?;
    procedures::resume_reboot(ctx).await
}

pub async fn cancel_reboot(ctx: &Ctx, _: Nothing) -> Done {
    authorize(ctx).await?;
    procedures::cancel_reboot(ctx).await
}

pub async fn end_reboot_command(ctx: &Ctx, request: CommandEnded) -> Done {
    authorize(ctx).await?;
    procedures::end_reboot_command(ctx, request).await
}

pub async fn plan_rehearsal(ctx: &Ctx, request: RehearsalRequest) -> Done<Vec<RehearsedMove>> {
    authorize(ctx).await?;
    procedures::plan_rehearsal(ctx, request).await
}

pub async fn rehearse(ctx: &Ctx, request: Rehearse) -> Done<Vec<RehearsedMove>> {
    authorize(ctx).await?;
    waits::publish(ctx, requests::CLUSTER_REHEARSE.name, Some(&request.node));
    procedures::rehearse(ctx, request).await
}

pub async fn end_rehearsal(ctx: &Ctx, request: RehearsalEnd) -> Done {
    authorize(ctx).await?;
    waits::publish(ctx, requests::CLUSTER_REHEARSAL_END.name, None);
    procedures::end_rehearsal(ctx, request).await
}

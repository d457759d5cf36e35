//! Handles nodes that fail during an engine switch. The switch fences them and finishes without them, and they catch up
//! later.

use super::census::Census;
use super::state::State;
use crate::local::cluster_files;
use crate::peers::PeerError;
use crate::run::{Ctx, Done};
use rhapsody_conf::Conf;
use rhapsody_readiness::Site;
use rhapsody_reports::core::{FenceAction, FenceEvent, FenceState};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::cluster::engine::EngineSwitch;

/// Adds the nodes that have become unreachable to `state.left_out` and `state.to_fence`, and returns whether there
/// were any.
///
/// It fails instead if:
/// - this node was itself left out earlier;
/// - an unreachable node is evidently up, so that only its pcsd is at fault;
/// - the request lacks `--skip-offline`;
/// - the remaining nodes have no quorum.
pub async fn leave_out(ctx: &Ctx, census: &Census, state: &mut State, request: &EngineSwitch) -> Done<bool> {
    let to = state.to;
    if state.left_out.contains(&cluster_files::own_name(&ctx.app)) {
        return Err(census.refuse(ctx, to, "the switch went on without this node; finish it on another one"));
    }
    let lost: Vec<_> = census.unreachable.iter().filter(|(node, _)| !state.left_out.contains(node)).collect();
    if lost.is_empty() {
        return Ok(false);
    }
    let online = online_members(ctx).await;
    if lost.iter().any(|(node, error)| online.contains(node) || shows_host_is_up(error)) {
        // This always fails, because some node is unreachable.
        return census.require_all(ctx, to).map(|()| false);
    }
    if !request.force_flags.skip_offline() {
        let reason = "a node was lost; repeat the command to fence it and continue without it";
        return Err(census.refuse(ctx, to, reason));
    }
    state.left_out.extend(lost.iter().map(|(node, _)| node.clone()));
    check_quorum(ctx, census, state, request.force_flags.force())?;
    for (node, _) in lost {
        state.to_fence.insert(node.clone(), rhapsody_host::unix_seconds() as i64);
        let text = format!("Node '{node}' does not respond, and will be fenced");
        ctx.warning(messages::engine_switch_caveat(to, text));
    }
    // A lost node may have stored the next state before it failed, while the others did not. Skip that serial number,
    // so that their states rank above its state when it returns.
    state.serial += 1;
    Ok(true)
}

/// Fails unless the nodes that continue the switch have quorum without those that are left out.
///
/// With `two_node` or a quorum device, the absent nodes may have quorum too. If all nodes of this side have rebooted,
/// the other may have continued the switch meanwhile, so that case needs `--force`.
fn check_quorum(ctx: &Ctx, census: &Census, state: &State, forced: bool) -> Done {
    let conf = census.facts.first().and_then(|(_, facts)| Conf::parse(&facts.corosync_conf).ok());
    let conf = conf.unwrap_or_default();
    let site = Site::new(0, Some(&conf));
    let names = conf.settings().nodes.into_iter().map(|node| node.name);
    let (absent, present): (Vec<_>, Vec<_>) = names.partition(|name| state.left_out.contains(name));
    // The new engine starts with no memory of earlier members.
    let has_quorum = |nodes: &[String]| rhapsody_readiness::has_quorum(&site, &[], nodes, true) == Some(true);
    if !has_quorum(&present) {
        return Err(census.refuse(ctx, state.to, "the nodes that respond have no quorum"));
    }
    if has_quorum(&absent) && !forced && census.facts.iter().all(|(_, facts)| facts.has_rebooted) {
        let reason = "the other half may have gone on while this one was down, and its changes would be lost";
        let report = Report::error(messages::engine_switch_refused(state.to, reason));
        return Err(ctx.fail(report.forceable("FORCE")));
    }
    Ok(())
}

/// Whether the error shows that the host is up. It is not fenced for a stopped, busy or misconfigured pcsd.
fn shows_host_is_up(error: &PeerError) -> bool {
    match error {
        // Only a running host can refuse a connection.
        PeerError::Unreachable(reason) => reason.to_lowercase().contains("refused"),
        // A host that has died also loses its connections.
        PeerError::ConnectionLost(_) => false,
        _ => true,
    }
}

/// The names of the online members. The list is empty if the engine does not respond, as between its stop and start.
async fn online_members(ctx: &Ctx) -> Vec<String> {
    let members = ctx.app.engine().members().await.map(|view| view.members).unwrap_or_default();
    members.into_iter().filter(|member| member.online).map(|member| member.name).collect()
}

/// Fences the nodes in `state.to_fence`, because they may still run resources of which the new engine knows nothing. A
/// node is skipped if it has been fenced since it was left out, or has rejoined.
///
/// Afterwards it cancels `wait_for_all` if the remaining nodes lack quorum, because they would otherwise wait for the
/// nodes that were left out.
pub async fn fence(ctx: &Ctx, state: &mut State) -> Done {
    let engine = ctx.app.engine();
    while let Some((node, since)) = state.to_fence.pop_first() {
        let history = engine.fence_history().await.map_err(|error| ctx.refused(&error))?;
        if !history.iter().any(|event| has_fenced(event, &node, since))
            && !online_members(ctx).await.contains(&node)
            && let Err(error) = engine.fence(node.clone(), FenceAction::Reboot).await
        {
            let reason = format!(
                "node '{node}' was not fenced ({error}); if it is off, run 'rhapsody stonith confirm {node}'"
            );
            return Err(ctx.stop(messages::engine_switch_refused(state.to, &reason)));
        }
    }
    if !state.left_out.is_empty() && !engine.quorum().await.map_err(|error| ctx.refused(&error))?.quorate {
        engine.cancel_wait_for_all().await.map_err(|error| ctx.refused(&error))?;
    }
    Ok(())
}

/// Whether the entry is a successful fencing of the node, and not an unfencing, at or after the time `since`.
fn has_fenced(event: &FenceEvent, node: &str, since: i64) -> bool {
    event.target == node
        && event.action != "on"
        && event.state == FenceState::Success
        && event.completed >= Some(since)
}

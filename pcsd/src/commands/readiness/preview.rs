//! The warnings and actions that dry runs derive from the failure predictions.

use super::{blocking, regressions, require_whole_view, site};
use crate::commands::preview::Scenario;
use crate::commands::{Ctx, Done, Sink, cib, lifecycle};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_readiness::{PredictedFailure, text};
use rhapsody_rest::cluster::Where;

/// Whether the user may see the whole CIB. Other users get the preview without these parts.
async fn may_see_all(ctx: &Ctx) -> bool {
    let silent = Ctx::new(ctx.app.clone(), ctx.user.clone(), ctx.options.clone(), Sink::default());
    require_whole_view(&silent).await.is_ok()
}

/// Warns of each failure that loses a service only after the change.
pub async fn warn_of_change(ctx: &Ctx, before: &Cib, after: &Cib) {
    if may_see_all(ctx).await {
        for sentence in regressions(&ctx.app, before.clone(), after.clone()).await {
            ctx.warning(messages::service_at_risk(format!("After this change: {sentence}")));
        }
    }
}

/// Predicts the loss of the nodes, where `kind` is `node` for a failure or `stop`. Also returns whether the cluster has
/// quorum at present.
async fn predict(ctx: &Ctx, kind: &str, nodes: &[String]) -> Option<(PredictedFailure, bool)> {
    let silent = Ctx::new(ctx.app.clone(), ctx.user.clone(), ctx.options.clone(), Sink::default());
    let (cib, site) = (cib::current(&silent).await.ok()?, site(&ctx.app).await);
    let (names, was_quorate): (Vec<String>, _) =
        (nodes.iter().map(|node| format!("{kind}:{node}")).collect(), cib.have_quorum());
    let predicted = blocking(move || rhapsody_readiness::check_combination(&cib, &site, &names)).await;
    Some((predicted.ok()?.ok()?.failures.pop()?, was_quorate))
}

fn warn_of_losses(ctx: &Ctx, failure: &PredictedFailure) {
    let causes: Vec<String> = failure.causes.iter().take(3).map(text::cause).collect();
    if !failure.lost.is_empty() {
        let text =
            format!("These services would stay down: {} ({})", failure.lost.join(", "), causes.join("; "));
        ctx.warning(messages::service_at_risk(text));
    } else if !failure.quorate {
        ctx.warning(messages::service_at_risk("The remaining nodes would have no quorum".to_owned()));
    }
}

/// Lists the predicted actions, worded like the transition summary.
fn actions(failure: &PredictedFailure, verb: &str, nodes: &[String]) -> Vec<String> {
    let named = nodes.iter().map(|node| format!("{verb} {node}"));
    let reset = failure.down.iter().filter(|node| !nodes.contains(node)).map(|node| format!("Reset {node}"));
    let lost = failure.lost.iter().map(|id| format!("Stop {id}"));
    let recovered = failure.recoveries.iter().map(|recovery| {
        let verb = match recovery.action.as_str() {
            "promote" => "Promote",
            "restart" => "Restart",
            _ => "Start",
        };
        format!("{verb} {} ( {} )", recovery.resource, recovery.node)
    });
    named.chain(reset).chain(lost).chain(recovered).collect()
}

/// Warns of the services that the fencing would lose. Returns the actions where the scheduler alone would be wrong,
/// because quorum ends or is missing.
pub async fn of_fencing(ctx: &Ctx, node: &str) -> Option<Vec<String>> {
    let nodes = [node.to_owned()];
    let (mut failure, was_quorate) = predict(ctx, "node", &nodes).await?;
    if !was_quorate {
        let text = format!(
            "This partition has no quorum and may be the minority; {node} may be healthy and run the services"
        );
        ctx.warning(messages::service_at_risk(text));
        return Some(vec![format!("Fence {node}")]);
    }
    if !may_see_all(ctx).await {
        failure.causes.retain(|cause| cause.code == "quorum");
    }
    warn_of_losses(ctx, &failure);
    (!failure.quorate).then(|| actions(&failure, "Fence", &nodes))
}

/// The dry run of `cluster stop`.
pub async fn of_stop(ctx: &Ctx, old: &Cib, params: Where) -> Done<Scenario> {
    let mut nodes = lifecycle::names(ctx, &params)?;
    if nodes.is_empty() {
        nodes.push(crate::cluster_files::own_name(&ctx.app));
    }
    let Some((failure, _)) = predict(ctx, "stop", &nodes).await else {
        return Err(ctx.stop(messages::request_refused("only the stop of nodes in the CIB has a dry run")));
    };
    warn_of_losses(ctx, &failure);
    Ok(Scenario { actions: Some(actions(&failure, "Shutdown", &nodes)), ..Scenario::new(old.clone()) })
}

/// Warns if a stop would lose quorum in a cluster with a quorum device. This node's vote count does not show whether
/// another node lacks the device's vote.
pub async fn warn_of_stop(ctx: &Ctx, nodes: &[String]) {
    let site = site(&ctx.app).await;
    if site.corosync.is_some_and(|conf| conf.quorum.device.is_some())
        && let Some((failure, true)) = predict(ctx, "stop", nodes).await
        && !failure.quorate
    {
        warn_of_losses(ctx, &failure);
    }
}

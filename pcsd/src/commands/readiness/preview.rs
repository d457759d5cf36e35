//! The warnings and actions that dry runs derive from the failure predictions.

use super::{blocking, regressions, require_whole_view, site};
use crate::commands::cib;
use crate::commands::cluster::lifecycle;
use crate::commands::preview::Scenario;
use crate::run::{Ctx, Done, Sink};
use rhapsody_cib::Cib;
use rhapsody_readiness::PredictedFailure;
use rhapsody_readiness::text::main_causes;
use rhapsody_reports::conditions::Kind;
use rhapsody_reports::messages;
use rhapsody_requests::cluster::Where;

/// The way in which a command takes nodes out of the cluster.
#[derive(Clone, Copy)]
enum Departure {
    Fencing,
    Stop,
}

impl Departure {
    /// The name of this failure in `cluster check`.
    fn failure_name(self, node: &str) -> String {
        match self {
            Departure::Fencing => format!("node:{node}"),
            Departure::Stop => format!("stop:{node}"),
        }
    }

    /// The line that the transition summary has for it.
    fn action(self, node: &str) -> String {
        match self {
            Departure::Fencing => format!("Fence {node}"),
            Departure::Stop => format!("Shutdown {node}"),
        }
    }
}

struct Prediction {
    failure: PredictedFailure,
    /// True if the cluster has quorum before the nodes leave.
    was_quorate: bool,
}

/// A context whose reports are dropped, for steps whose failure must not fail the command.
fn without_reports(ctx: &Ctx) -> Ctx {
    Ctx::new(ctx.app.clone(), ctx.user.clone(), ctx.options.clone(), Sink::default())
}

/// Whether the user may see the whole CIB. Other users get no warnings that could name hidden elements.
pub async fn may_see_all(ctx: &Ctx) -> bool {
    require_whole_view(&without_reports(ctx)).await.is_ok()
}

/// Warns of each failure that loses a service only after the change.
pub async fn warn_of_change(ctx: &Ctx, before: &Cib, after: &Cib) {
    if may_see_all(ctx).await {
        for sentence in regressions(&ctx.app, before.clone(), after.clone()).await {
            ctx.warning(messages::service_at_risk(format!("After this change: {sentence}")));
        }
    }
}

/// Predicts the loss of the nodes. Returns `None` if the CIB cannot be read, or lacks one of them.
async fn predict(ctx: &Ctx, departure: Departure, nodes: &[String]) -> Option<Prediction> {
    let cib = cib::current(&without_reports(ctx)).await.ok()?;
    let site = site(&ctx.app).await;
    let was_quorate = cib.have_quorum();
    let names: Vec<String> = nodes.iter().map(|node| departure.failure_name(node)).collect();
    let readiness = blocking(move || rhapsody_readiness::check_combination(&cib, &site, &names)).await;
    Some(Prediction { failure: readiness.ok()?.ok()?.failures.pop()?, was_quorate })
}

fn warn_of_losses(ctx: &Ctx, failure: &PredictedFailure) {
    if !failure.lost.is_empty() {
        let text =
            format!("These services would stay down: {} ({})", failure.lost.join(", "), main_causes(failure));
        ctx.warning(messages::service_at_risk(text));
    } else if !failure.quorate {
        ctx.warning(messages::service_at_risk("The remaining nodes would have no quorum".to_owned()));
    }
}

/// Lists the predicted actions, worded like the transition summary.
fn actions(failure: &PredictedFailure, departure: Departure, nodes: &[String]) -> Vec<String> {
    let leaving = nodes.iter().map(|node| departure.action(node));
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
    leaving.chain(reset).chain(lost).chain(recovered).collect()
}

/// The dry run of fencing a node. It warns of the services that would be lost.
///
/// Returns the predicted actions if the cluster has no quorum before or after the fencing, because the scheduler alone
/// does not predict those cases correctly. Returns `None` otherwise, and also if no prediction is possible.
pub async fn of_fencing(ctx: &Ctx, node: &str) -> Option<Vec<String>> {
    let nodes = [node.to_owned()];
    let Prediction { mut failure, was_quorate } = predict(ctx, Departure::Fencing, &nodes).await?;
    if !was_quorate {
        let text = format!(
            "This partition has no quorum and may be the minority; {node} may be healthy and run the services"
        );
        ctx.warning(messages::service_at_risk(text));
        return Some(vec![Departure::Fencing.action(node)]);
    }
    // The other causes may name elements that the ACLs hide from this user.
    if !may_see_all(ctx).await {
        failure.causes.retain(|cause| cause.code == Kind::QuorumLost.row().id);
    }
    warn_of_losses(ctx, &failure);
    (!failure.quorate).then(|| actions(&failure, Departure::Fencing, &nodes))
}

/// The dry run of `cluster stop`.
pub async fn of_stop(ctx: &Ctx, old: &Cib, params: Where) -> Done<Scenario> {
    let mut nodes = lifecycle::selected_nodes(ctx, &params)?;
    if nodes.is_empty() {
        nodes.push(crate::local::cluster_files::own_name(&ctx.app));
    }
    let Some(Prediction { failure, .. }) = predict(ctx, Departure::Stop, &nodes).await else {
        return Err(ctx.stop(messages::request_refused("only the stop of nodes in the CIB has a dry run")));
    };
    warn_of_losses(ctx, &failure);
    Box::pin(crate::commands::rolling::copies::warn_before_stop(ctx, &nodes)).await;
    let actions = actions(&failure, Departure::Stop, &nodes);
    Ok(Scenario { actions: Some(actions), ..Scenario::new(old.clone()) })
}

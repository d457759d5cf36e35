//! Warns if a standby or a ban promotes a replica that lacks data, or if those or a move stop the only good copy of a
//! mirror. They are never refused for that, because an administrator needs them in an emergency.

use crate::commands::readiness::planned;
use crate::commands::replicas::Comparison;
use crate::commands::resource::{Step, simulate};
use crate::commands::{cib, live};
use crate::run::{Ctx, Done, Sink};
use futures_util::future::join_all;
use rhapsody_ops::guards::Consent;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::{Handover, View, handovers_between};
use rhapsody_readiness::outlook;
use rhapsody_reports::messages;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

/// The longest time for which the comparison delays the command.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The handler of a standby and of a ban.
pub async fn warn_and_run(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = live::Request::parse(ctx, name, params)?;
    warn(ctx, &request.step).await;
    request.run(ctx).await
}

/// The handler of a move with a lasting constraint.
pub async fn check_and_move(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = live::Request::parse(ctx, name, params)?;
    let Step { command, params } = &request.step;
    // Without a node the move writes a ban, which the guards let pass.
    if params["node"].is_null() {
        let old = cib::current(ctx).await?;
        let (new, _) = live::operate(ctx, command, params.clone(), old.clone()).await?;
        Box::pin(super::stale::check_move(ctx, &old, &new, Consent::of(params) == Consent::All)).await?;
    }
    warn_of_copies(ctx, &request.step).await;
    request.run(ctx).await
}

pub async fn warn_of_copies(ctx: &Ctx, step: &Step) {
    if let Ok(Some((before, after))) = predict(&ctx.reporting_to(Sink::default()), step).await {
        Box::pin(super::copies::warn(ctx, &before, &|id, node| !after.is_active_on(id, node))).await;
    }
}

/// Compares the replicas that the operation would promote with their primaries.
pub async fn warn(ctx: &Ctx, step: &Step) {
    // The operation reports its own errors when it runs.
    let silent = ctx.reporting_to(Sink::default());
    let Ok(Some((before, after))) = predict(&silent, step).await else { return };
    let handovers = handovers_between(&before, &after);
    let stops = |id: &str, node: &str| !after.is_active_on(id, node);
    let compare = async |handover: &Handover| {
        let comparison = tokio::time::timeout(TIMEOUT, handover.compare(&silent, &[])).await;
        match comparison.unwrap_or_else(|_| Comparison::Failed("no answer came in time".to_owned())) {
            Comparison::Unsupported(_) => {}
            comparison => {
                let Some(reason) = handover.describe(&comparison) else { return };
                let is_behind = matches!(comparison, Comparison::Behind(_));
                ctx.warning(if is_behind {
                    messages::replica_behind(&reason)
                } else {
                    messages::replica_not_compared(&reason)
                });
            }
        }
    };
    tokio::join!(
        join_all(handovers.iter().map(compare)),
        Box::pin(super::copies::warn(ctx, &before, &stops))
    );
}

/// The cluster before and after the operation, if it has a promotable clone.
async fn predict(ctx: &Ctx, step: &Step) -> Done<Option<(Arc<View>, View)>> {
    // Search the text first, to avoid parsing a CIB without a promotable clone.
    let text = cib::snapshot(ctx).await?.cib;
    if !text.contains("promotable") && !text.contains("<master ") {
        return Ok(None);
    }
    planned::authorize(ctx).await?;
    let (before, site) = (ctx.view().await?, planned::site(ctx).await);
    let (changed, _) = live::operate(ctx, &step.command, step.params.clone(), before.cib.clone()).await?;
    simulate(ctx, move || Ok(Some((before, View::new(outlook(&changed, &site).cib, site.now))))).await
}

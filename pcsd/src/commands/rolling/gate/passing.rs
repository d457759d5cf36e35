//! Observes the cluster for the gate, until its decision is final.

use super::{Answers, Decision, Observed, Refusal, Step, decide};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::survey;
use crate::commands::rolling::view::View;
use crate::commands::{Ctx, Done};
use futures_util::future::join_all;
use rhapsody_api::messages;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const WATCH_INTERVAL: Duration = Duration::from_millis(250);
/// The time between two rounds of questions to the nodes.
const ASK_INTERVAL: Duration = Duration::from_secs(1);
/// The probes of `cluster check` log in at the fence devices, so their interval doubles from this.
const PROBE_INTERVAL: Duration = Duration::from_secs(8);
const PATIENCE_MIN: Duration = Duration::from_secs(30);

/// How long a lag or a problem may take to pass by itself.
pub fn patience(view: &View) -> Duration {
    PATIENCE_MIN.max(view.reattach_time())
}

/// Waits until the gate lets the step through, and reports its warnings. An obstacle that may pass gets its
/// [`patience`], or until `deadline` if that is later. `obstacle` returns a reason to stop waiting.
pub async fn pass(
    ctx: &Ctx,
    step: &Step,
    deadline: Option<Instant>,
    obstacle: impl Fn(&View) -> Option<String>,
) -> Done<Result<(), Refusal>> {
    let watch_time = step.watch.as_ref().map_or(Duration::ZERO, |watch| watch.time());
    let (began, mut is_asking) = (Instant::now(), false);
    let (mut places, mut up_since) = (None, began);
    let (mut probe_due, mut probe_interval) = (began, PROBE_INTERVAL);
    let mut asking_since = None;
    loop {
        // A finding about a replica must be renewed too, but only once the step has had to wait.
        let needs_probes =
            step.known.is_some() || asking_since.is_some_and(|at: Instant| at.elapsed() > PROBE_INTERVAL);
        if is_asking && needs_probes && Instant::now() >= probe_due {
            planned::probe(ctx).await;
            probe_due = Instant::now() + probe_interval;
            probe_interval *= 2;
        }
        let view = View::read(ctx).await?;
        if let Some(reason) = obstacle(&view) {
            return Ok(Err(Refusal::absolute(reason)));
        }
        let current = step.watch.as_ref().and_then(|watch| watch.places(&view));
        if current.is_none() || current != places {
            (places, up_since) = (current, Instant::now());
        }
        let up_for = up_since.elapsed();
        // A watch that is interrupted gets a second try.
        let waits_until =
            if up_for < watch_time { began + 2 * watch_time } else { asking_since.unwrap_or(Instant::now()) };
        let has_waited = Instant::now() >= (waits_until + patience(&view)).max(deadline.unwrap_or(began));
        let answers = if is_asking { Some(ask(ctx, step, &view).await?) } else { None };

        let step = step.clone();
        match simulate(ctx, move || Ok(decide(&step, &Observed { view: &view, up_for, has_waited, answers })))
            .await?
        {
            Decision::Proceed(warnings) => {
                for warning in warnings {
                    // A rolling reboot has no client that would see it.
                    tracing::warn!("{}", warning.message);
                    ctx.warning(warning);
                }
                return Ok(Ok(()));
            }
            Decision::Refuse(refusal) => return Ok(Err(refusal)),
            Decision::Ask => {
                is_asking = true;
                asking_since = Some(Instant::now());
            }
            Decision::Watch => {
                is_asking = false;
                tokio::time::sleep(WATCH_INTERVAL).await;
            }
            Decision::Wait(reason) => {
                tracing::debug!("planned work waits, because {reason}");
                tokio::time::sleep(ASK_INTERVAL).await;
            }
        }
    }
}

/// Warns of what the gate would object to at this moment, and of what it could not compare.
pub async fn preview(ctx: &Ctx, step: &Step, view: &Arc<View>) -> Done {
    let answers = Some(ask(ctx, step, view).await?);
    let (step, view) = (step.clone(), view.clone());
    let seen = move || {
        Ok(decide(&step, &Observed { view: &view, up_for: Duration::ZERO, has_waited: true, answers }))
    };
    match simulate(ctx, seen).await? {
        Decision::Proceed(warnings) => warnings.into_iter().for_each(|warning| ctx.warning(warning)),
        Decision::Refuse(Refusal { reason, .. }) => {
            ctx.warning(messages::service_at_risk(format!("This is refused as long as {reason}")));
        }
        Decision::Watch | Decision::Ask | Decision::Wait(_) => {}
    }
    Ok(())
}

/// The replicas are asked last, so that as little as possible is written between their comparison and the step.
async fn ask(ctx: &Ctx, step: &Step, view: &Arc<View>) -> Done<Answers> {
    let inhibitors = match &step.leaving {
        Some(node) => survey::inhibitors(ctx, node).await,
        None => Ok(Vec::new()),
    };
    let site = planned::site(ctx).await;
    let (change, view) = (step.change.clone(), view.clone());
    let predict = move || {
        let handovers = change.map(|change| change.handovers(&view, &site)).unwrap_or_default();
        let findings =
            if handovers.is_empty() { Vec::new() } else { rhapsody_readiness::findings(&view.cib, &site) };
        Ok((site, handovers, findings))
    };
    let (site, handovers, findings) = simulate(ctx, predict).await?;
    let comparisons = join_all(handovers.iter().map(|handover| handover.compare(ctx, &findings))).await;
    Ok(Answers { site, handovers: handovers.into_iter().zip(comparisons).collect(), inhibitors })
}

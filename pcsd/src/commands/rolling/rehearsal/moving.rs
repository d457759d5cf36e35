//! The course of a rehearsal: it plans the move, makes it, restores the placement and reports both directions.

use super::mover::{Leg, Mover};
use super::plan::{self, PlannedMove};
use super::{proofs, refuse, require_no_other_work};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::follow::Pace;
use crate::commands::rolling::records::{self, Reason, Rehearsal};
use crate::commands::rolling::view::View;
use crate::commands::rolling::{now, own_name};
use crate::commands::{Ctx, Done};
use rhapsody_readiness::findings;
use rhapsody_rest::rolling::{MoveResult, RehearsedMove};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The timeout for restoring the placement after an interruption.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(600);
/// How many monitors a replica gets to regain its promotion score after the previous switchover.
const REATTACH_MONITORS: u32 = 4;

/// Moves the service to the node and back, and records the proof. Returns the report of each direction, or one report
/// if the move is skipped.
pub async fn there_and_back(
    ctx: &Ctx,
    resource: &str,
    node: &str,
    timeout: Duration,
) -> Done<Vec<RehearsedMove>> {
    let here = own_name(&ctx.app).await;
    let mut mover = Mover::lock(ctx, here, Rehearsal::default(), timeout)
        .ok_or_else(|| refuse(ctx, "a rehearsal is under way"))?;
    let (before, PlannedMove { report, arrivals, .. }) =
        begin(ctx, &mut mover, resource, node, timeout).await?;
    if report.result == MoveResult::Skipped {
        return Ok(vec![report]);
    }

    let outward = mover.await_outward_move(&before, &arrivals).await?;
    let is_proved = outward.failure.is_none();
    let back = mover.restore(&before, is_proved).await?;
    let [mut outward_report, back_report] = report_both_legs(report, &outward, &back);

    // A successful move is recorded as a proof, and a failed one withdraws the earlier proof. A move that has failed
    // because the user cancelled it shows nothing, so the earlier proof stays.
    if is_proved || !ctx.reports.is_abandoned() {
        let resources: BTreeSet<String> = arrivals
            .into_iter()
            .filter(|arrival| arrival.node == node)
            .map(|arrival| arrival.resource)
            .collect();
        let why_unrecorded = if is_proved {
            proofs::record(ctx, node, &resources).await?
        } else {
            proofs::withdraw(ctx, node, &resources).await?;
            None
        };
        outward_report.reason = outward_report.reason.or(why_unrecorded);
    }
    Ok(vec![outward_report, back_report])
}

/// Takes over a rehearsal whose process or node is gone, and restores the placement.
pub async fn recover(ctx: &Ctx) -> Done {
    let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
    let Some((owner, record)) = records::rehearsal(&view.cib) else { return Ok(()) };
    // Leave the rehearsal to another node that is online and within its time. If this node is the owner, the lock
    // shows whether its command still runs.
    if owner != here && view.is_online(&owner) && record.reason.until.is_some_and(|until| until > now()) {
        return Ok(());
    }
    let Some(mover) = Mover::lock(ctx, here, record, RECOVERY_TIMEOUT) else { return Ok(()) };
    if view.update_if_unchanged(ctx, |cib| mover.store(cib, &[])).await? {
        let has_arrived = false;
        let back = mover.restore(&view, has_arrived).await?;
        let result = back.failure.unwrap_or_else(|| "the placement is restored".to_owned());
        tracing::info!("the rehearsal of {} was interrupted: {result}", mover.record.resource);
    }
    Ok(())
}

/// Waits for an idle cluster and plans the move. Unless the move is skipped, it stores the record and the constraints.
/// Returns the cluster before the move, and the plan.
async fn begin(
    ctx: &Ctx,
    mover: &mut Mover<'_>,
    resource: &str,
    node: &str,
    timeout: Duration,
) -> Done<(Arc<View>, PlannedMove)> {
    let pace = Pace::within(timeout);
    let requested_at = Instant::now();
    loop {
        let view = await_idle_cluster(ctx, pace).await?;
        let planned = plan_move(ctx, &view, resource, node).await?;
        if planned.report.result == MoveResult::Skipped {
            // The obstacle may be a promotion score that is about to return, so plan again for a while.
            if requested_at.elapsed() >= reattach_time(&view).min(timeout / 2) {
                return Ok((view, planned));
            }
            tokio::time::sleep(pace.poll).await;
            continue;
        }
        mover.record = Rehearsal {
            reason: Reason { by: ctx.user.name.clone(), since: now(), ..Reason::default() },
            resource: resource.to_owned(),
            node: node.to_owned(),
            homes: planned.homes.clone(),
            constraints: Vec::new(),
        };
        if view.update_if_unchanged(ctx, |cib| mover.store(cib, &planned.preferences)).await? {
            return Ok((view, planned));
        }
    }
}

/// Returns a view of the cluster once it is idle. Fails if other planned work is under way.
async fn await_idle_cluster(ctx: &Ctx, pace: Pace) -> Done<Arc<View>> {
    loop {
        let view = View::read(ctx).await?;
        require_no_other_work(ctx, &view)?;
        if Instant::now() >= pace.deadline || ctx.reports.is_abandoned() {
            return Err(refuse(ctx, "the cluster is not idle"));
        }
        if view.is_idle(ctx, pace.poll).await {
            return Ok(view);
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// Runs [`plan::single_move`] on a blocking thread.
async fn plan_move(ctx: &Ctx, view: &Arc<View>, resource: &str, node: &str) -> Done<PlannedMove> {
    let site = planned::site(ctx).await;
    let (view, id, spare) = (view.clone(), resource.to_owned(), node.to_owned());
    let compute = move || Ok(plan::single_move(&view, &site, &findings(&view.cib, &site), &id, &spare));
    simulate(ctx, compute).await?.ok_or_else(|| refuse(ctx, &format!("{node} is no spare for {resource}")))
}

/// How long to wait before skipping a move. After the previous switchover, a replica regains its promotion score only
/// in a later monitor.
fn reattach_time(view: &View) -> Duration {
    let promotable = view.services().filter(|&primitive| view.cluster.config.is_promotable(primitive));
    let longest = promotable.map(|primitive| view.score_refresh_time(primitive)).max();
    longest.unwrap_or_default() * REATTACH_MONITORS
}

/// Completes the planned report for the outward move, and makes one for the move back.
fn report_both_legs(planned: RehearsedMove, outward: &Leg, back: &Leg) -> [RehearsedMove; 2] {
    let mut reversed = planned.clone();
    std::mem::swap(&mut reversed.from, &mut reversed.to);
    // A service that never arrived was down until it was back, which counts as one outage.
    let outward_outage = outward.arrived.or(back.arrived).map(|end| end - outward.began);
    let back_outage = outward.arrived.and(back.arrived).map(|end| end.saturating_duration_since(back.began));
    [
        report_leg(planned, outward, outward_outage, MoveResult::Proved),
        report_leg(reversed, back, back_outage, MoveResult::Returned),
    ]
}

fn report_leg(
    mut report: RehearsedMove,
    leg: &Leg,
    outage: Option<Duration>,
    on_success: MoveResult,
) -> RehearsedMove {
    report.at = Some(leg.began_unix_s);
    report.outage_ms = outage.map(|outage| outage.as_millis() as u64);
    report.result = if leg.failure.is_some() { MoveResult::Failed } else { on_success };
    report.reason = leg.failure.clone();
    report
}

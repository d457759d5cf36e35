//! The course of a rehearsal: it plans the move, makes it, restores the placement and reports both directions.

use super::mover::{Leg, Mover, Options};
use super::plan::{self, PlannedMove};
use super::{proofs, refuse, require_no_other_work};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::follow::Pace;
use crate::commands::rolling::gate::{self, Change, Known, Step};
use crate::commands::rolling::preferences::{self, OF_REHEARSAL, Terms};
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

/// Moves the service to the node and back, and records the proof. Returns the report of each direction, or one report
/// if the move is skipped.
pub async fn there_and_back(
    ctx: &Ctx,
    resource: &str,
    node: &str,
    options: Options,
) -> Done<Vec<RehearsedMove>> {
    let here = own_name(&ctx.app).await;
    let mut mover = Mover::lock(ctx, here, Rehearsal::default(), options)
        .ok_or_else(|| refuse(ctx, "a rehearsal is under way"))?;
    let (before, PlannedMove { report, arrivals, .. }) = begin(ctx, &mut mover, resource, node).await?;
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

/// Takes over a rehearsal whose process or node is gone, and restores the placement. `overdue` is a record whose time
/// is up.
pub async fn recover(ctx: &Ctx, overdue: Option<Rehearsal>) -> Done {
    let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
    let Some((owner, record)) = records::rehearsal(&view.cib) else { return Ok(()) };
    // Leave the rehearsal to another node that is online and within its time. If this node is the owner, the lock
    // shows whether its command still runs.
    if owner != here && view.is_online(&owner) && overdue.as_ref() != Some(&record) {
        return Ok(());
    }
    let options = Options { timeout: RECOVERY_TIMEOUT, ..Options::default() };
    let Some(mover) = Mover::lock(ctx, here, record, options) else { return Ok(()) };
    let holds = mover.holds(&view);
    mover.activate(&holds).await;
    if view.update_if_unchanged(ctx, |cib| mover.store(cib, &holds)).await? {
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
) -> Done<(Arc<View>, PlannedMove)> {
    let Options { timeout, watch_s, force } = mover.options;
    let pace = Pace::within(timeout);
    planned::probe(ctx).await;
    let requested_at = Instant::now();
    loop {
        let view = await_idle_cluster(ctx, pace).await?;
        let (mut planned, known) = plan_move(ctx, &view, resource, node).await?;
        if planned.report.result == MoveResult::Skipped {
            // The obstacle may be a promotion score that is about to return, so plan again for a while.
            if requested_at.elapsed() >= view.reattach_time().min(timeout / 2) {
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
        mover.known = Some(known);
        mover.time_at_gate =
            2 * (Mover::watch(&view, &planned.arrivals, watch_s).time() + gate::patience(&view));
        mover.activate(&planned.preferences).await;
        let step =
            Step { change: Some(Change::Prefer(planned.preferences.clone())), force, ..Step::default() };
        let cancellation =
            |_: &View| ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned());
        let verdict = gate::pass(ctx, &step, None, cancellation).await?;
        if verdict.is_ok()
            && view.update_if_unchanged(ctx, |cib| mover.store(cib, &planned.preferences)).await?
        {
            return Ok((view, planned));
        }
        preferences::deactivate(ctx, mover.record.reason.since).await;
        if let Err(refusal) = verdict {
            (planned.report.result, planned.report.reason) = (MoveResult::Skipped, Some(refusal.reason));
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

/// Runs [`plan::single_move`] on a blocking thread. Also returns the problems that the cluster has before the move, and
/// is predicted to have after it.
async fn plan_move(ctx: &Ctx, view: &Arc<View>, resource: &str, node: &str) -> Done<(PlannedMove, Known)> {
    let site = planned::site(ctx).await;
    let (view, id, spare) = (view.clone(), resource.to_owned(), node.to_owned());
    let compute = move || {
        let planned = plan::single_move(&view, &site, &findings(&view.cib, &site), &id, &spare)?;
        let mut moved = view.cib.clone();
        preferences::add(&mut moved, &planned.preferences, &Terms { work: OF_REHEARSAL, ..Terms::default() });
        Some((planned, Known::of(&view, &site, Some(&moved))))
    };
    let planned = simulate(ctx, move || Ok(compute())).await?;
    planned.ok_or_else(|| refuse(ctx, &format!("{node} is no spare for {resource}")))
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

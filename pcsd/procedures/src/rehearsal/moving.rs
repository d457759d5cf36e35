//! The course of a rehearsal: it plans the move, makes it, restores the placement and reports both directions.

use super::clients::{self, Clients};
use super::mover::{Leg, Mover, Options, Outward};
use super::plan::{self, PlannedMove};
use super::survivors::Census;
use super::{admit, refuse, site_for_plan, way_back};
use crate::follow::Pace;
use crate::gate::{self, Change, Known, Step};
use crate::preferences::{self, OF_REHEARSAL, Terms};
use crate::records::{self, Reason, Rehearsal};
use crate::roles::Roles;
use crate::view::{Placement, View};
use crate::{Ctx, Done};
use rhapsody_readiness::{Layout, conditions};
use rhapsody_requests::rolling::{MoveResult, RehearsedMove};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The timeout for restoring the placement after an interruption.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(600);

/// Moves the service to the node and back, and records the proof. Returns the report of each direction, or one report
/// if the move is skipped.
pub(crate) async fn there_and_back(
    ctx: &Ctx,
    resource: &str,
    node: &str,
    options: Options,
) -> Done<Vec<RehearsedMove>> {
    let here = ctx.own_name().await;
    let mut mover = Mover::lock(ctx, here, Rehearsal::default(), options)
        .ok_or_else(|| refuse(ctx, "a rehearsal is under way"))?;
    let mut census = Census::default();
    let (before, PlannedMove { report, arrivals, .. }) =
        begin(ctx, &mut mover, &mut census, resource, node).await?;
    if report.result == MoveResult::Skipped {
        return Ok(vec![report]);
    }

    let moved = primitives_at(&before, &arrivals, node);
    let mut outward = mover.await_outward_move(&before, &arrivals).await?;
    let has_moved = outward.failure.is_none();
    if has_moved {
        outward.failure = census.survivor_of_move(ctx).await;
    }
    let has_passed = outward.failure.is_none();
    // Without a watch, the run shows too little.
    let is_proof = has_passed && options.watch_s != Some(0);
    let mut is_recorded = !is_proof || ctx.record_runs(node, &moved, true).await.is_some();
    let outcome = match &outward.failure {
        None => Outward::Passed,
        Some(_) if ctx.is_abandoned() => Outward::Interrupted,
        Some(_) => Outward::Failed,
    };
    let mut back = mover.restore(&before, outcome).await?;
    if let Some(reason) = &mut back.failure {
        let view = ctx.view().await?;
        let is_held = records::rehearsal(&view.cib).is_some_and(|(_, record)| record.held.is_some());
        reason.extend(way_back::advice(&view, &mover.record, is_held).map(|advice| format!(". {advice}")));
    }
    let mut survivor = None;
    if has_moved && back.failure.is_none() {
        survivor = census.survivor_of_move(ctx).await;
        back.failure.clone_from(&survivor);
    }
    if is_proof && back.failure.is_none() {
        ctx.record_runs(&report.from, &moved, true).await;
    }
    // A move that has failed because the user cancelled it shows nothing, so an earlier proof stays.
    if let Some(reason) = outward.failure.as_ref().or(survivor.as_ref()).filter(|_| !ctx.is_abandoned()) {
        let reason = format!("its rehearsal has failed: {reason}");
        is_recorded = ctx.record_failure(node, &suspects(&before, moved), &reason).await;
    }

    let mut report = report;
    report.tested = mover.clients.targets.iter().map(clients::describe).collect();
    report.untested = mover.clients.untested.iter().chain(&census.untested).cloned().collect();
    let [mut outward_report, back_report] = report_both_legs(report, &outward, &back);
    if !is_recorded {
        let reason =
            format!("not recorded for 'cluster check': rhapsody-pcsd on {node} could not read its files");
        outward_report.reason.get_or_insert(reason);
    }
    Ok(vec![outward_report, back_report])
}

/// The primitives of the resources that arrive on the node.
fn primitives_at(view: &View, arrivals: &BTreeSet<Placement>, node: &str) -> BTreeSet<String> {
    let arrives = |top: &str| arrivals.iter().any(|arrival| arrival.node == node && arrival.resource == top);
    let instances = view.instances().filter(|instance| arrives(view.top_level_id(instance.primitive)));
    instances.map(|instance| instance.id.to_owned()).collect()
}

/// The primitives that a failed rehearsal counts against. The node itself records a failed start of any other.
fn suspects(view: &View, moved: BTreeSet<String>) -> BTreeSet<String> {
    let with_process = &moved - &Layout::new(&view.cib, view.now).without_process;
    if with_process.is_empty() { moved } else { with_process }
}

/// Finds out what answers before the move. The node that the services leave also notes what they use, so that a file
/// which each start writes again does not count as a change after the move back.
async fn examine_home(ctx: &Ctx, view: &View, planned: &PlannedMove) -> Clients {
    let RehearsedMove { from: home, to: spare, .. } = &planned.report;
    let moved = primitives_at(view, &planned.arrivals, spare);
    let ports = ctx.record_runs(home, &moved, false).await;
    let mut clients = Clients::plan(view, &moved, spare, ports.as_ref().unwrap_or(&Default::default()));
    if ports.is_none() {
        clients.untested.insert(format!("the ports, because rhapsody-pcsd on {home} did not answer"));
    }
    clients.keep_answering(ctx, clients::observer(view, home, spare)).await;
    clients
}

/// Takes over a rehearsal whose process or node is gone, and restores the placement. `overdue` is a record whose time
/// is up.
pub async fn recover(ctx: &Ctx, overdue: Option<Rehearsal>) -> Done {
    let (view, here) = (ctx.view().await?, ctx.own_name().await);
    let unfinished = records::rehearsal(&view.cib).filter(|(_, record)| record.held.is_none());
    let Some((owner, record)) = unfinished else { return Ok(()) };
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
        let back = mover.restore(&view, Outward::Interrupted).await?;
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
    census: &mut Census,
    resource: &str,
    node: &str,
) -> Done<(Arc<View>, PlannedMove)> {
    let Options { timeout, watch_s, force, consent } = mover.options;
    let pace = Pace::within(ctx, timeout);
    ctx.probe().await;
    let requested_at = ctx.instant();
    loop {
        let view = await_idle_cluster(ctx, pace, force).await?;
        let (mut planned, known) = plan_move(ctx, &view, resource, node, force).await?;
        if planned.report.result == MoveResult::Skipped {
            // The obstacle may be a promotion score that is about to return, so plan again for a while.
            if ctx.since(requested_at) >= view.reattach_time().min(timeout / 2) {
                return Ok((view, planned));
            }
            ctx.show_wait(format!("Waiting, because {}", planned.report.reason.unwrap_or_default()));
            ctx.pause(pace.poll).await;
            continue;
        }
        mover.record = Rehearsal {
            reason: Reason { by: ctx.user(), since: ctx.now(), ..Reason::default() },
            resource: resource.to_owned(),
            node: node.to_owned(),
            homes: planned.homes.clone(),
            roles: Some(Roles::new(&view, |instance| {
                let resource = view.top_level_id(instance.primitive);
                planned.homes.iter().any(|home| home.resource == resource && home.node == instance.node)
            })),
            ..Rehearsal::default()
        };
        mover.known = Some(known);
        mover.clients = examine_home(ctx, &view, &planned).await;
        let moved = primitives_at(&view, &planned.arrivals, node);
        *census = Census::take(ctx, &view, &moved, &planned.report.from, node).await;
        mover.time_at_gate = Mover::client_timeout(&view, &planned.arrivals, watch_s)
            + 2 * (Mover::watch(&view, &planned.arrivals, watch_s).time() + gate::patience(&view));
        // Two rehearsals that begin together would each replace the attribute that the other's constraints need.
        let Some(_lock) = ctx.lock_briefly("the beginning of a rehearsal").await else { continue };
        admit(ctx, &*ctx.view().await?, force)?;
        mover.activate(&planned.preferences).await;
        let step = Step {
            change: Some(Change::Prefer(planned.preferences.clone())),
            force,
            consent,
            ..Step::default()
        };
        let cancellation = |_: &View| ctx.is_abandoned().then(|| "the command was cancelled".to_owned());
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

/// Returns a view of the cluster once it is idle, or has only crash loops left. Fails if other planned work is under way.
async fn await_idle_cluster(ctx: &Ctx, pace: Pace, force: bool) -> Done<Arc<View>> {
    let mut settling = crate::Settling::new(crate::Awaited::AllBut(BTreeSet::new()));
    loop {
        let view = ctx.view().await?;
        admit(ctx, &view, force)?;
        if ctx.instant() >= pace.deadline || ctx.is_abandoned() {
            return Err(refuse(ctx, "the cluster is not idle"));
        }
        if settling.is_over(ctx, &view, pace.poll).await? {
            return Ok(view);
        }
        ctx.show_wait(view.describe_activity());
        ctx.pause(pace.poll).await;
    }
}

/// Runs [`plan::single_move`] on a blocking thread. Also returns the problems that the cluster has before the move, and
/// is predicted to have after it.
async fn plan_move(
    ctx: &Ctx,
    view: &Arc<View>,
    resource: &str,
    node: &str,
    force: bool,
) -> Done<(PlannedMove, Known)> {
    let site = ctx.site().await;
    let hopeful = site_for_plan(site.clone(), force);
    let (view, id, spare) = (view.clone(), resource.to_owned(), node.to_owned());
    let compute = move || {
        let planned = plan::single_move(&view, &hopeful, &conditions(&view.cib, &site), &id, &spare, force)?;
        let mut moved = view.cib.clone();
        preferences::add(&mut moved, &planned.preferences, &Terms { work: OF_REHEARSAL, ..Terms::default() });
        Some((planned, Known::of(&view, &site, Some(&moved))))
    };
    let planned = ctx.compute(compute).await?;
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
    report.tested.retain(|_| leg.arrived.is_some());
    report.outage_ms = outage.map(|outage| outage.as_millis() as u64);
    report.result = if leg.failure.is_some() { MoveResult::Failed } else { on_success };
    report.reason = leg.failure.clone();
    report
}

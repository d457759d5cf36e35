//! The steps that a node takes when it is the current node of a rolling reboot.

use super::{continuity, edit_if_unchanged};
use crate::consent::Consent;
use crate::drain::undo;
use crate::follow::{Pace, Progress, follow};
use crate::gate::{self, Kind, Known, Refusal, Step, Watch};
use crate::records::{self, Drain, REBOOT_REASON, Reason};
use crate::returning::{self, By};
use crate::view::View;
use crate::{Ctx, Done};
use crate::{comma_list, drain, timeout};
use rhapsody_cib::Cib;
use rhapsody_reports::core::{FenceEvent, FenceState};
use rhapsody_requests::rolling::{RebootStep, RollingReboot};
use std::time::Duration;

/// How long to wait after `systemctl reboot` fails. If the shutdown itself killed that command, this process also ends
/// within this time.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs the current step, and stores the next one. It is called on the node that is being rebooted.
pub async fn take_step(ctx: &Ctx, run: RollingReboot) -> Done {
    let node = run.node().unwrap_or_default();
    let pace = Pace::within(ctx, timeout(run.timeout_s));
    match run.step {
        RebootStep::Drain => drain_node(ctx, &run, node, pace).await,
        RebootStep::Reboot if has_rebooted(ctx, &run) => begin_return(ctx, &run).await,
        RebootStep::Reboot => reboot_node(ctx, &run, node).await,
        RebootStep::Return => return_node(ctx, &run, node, pace).await,
        // The client runs the step `Command`, and the remaining steps are final.
        _ => Ok(()),
    }
}

fn drain_request(run: &RollingReboot, node: &str) -> drain::Request {
    drain::Request {
        node: node.to_owned(),
        reason: Reason { by: run.by.clone(), reason: Some(REBOOT_REASON.to_owned()), ..Reason::default() },
        force: run.force,
        consent: Consent::from_flags(&run.accepts),
        watch_s: run.watch_s,
        is_for_reboot: true,
        known: run.known_problems.clone().map(Known),
    }
}

/// Returns a reason to give up a step whose rolling reboot has been changed by a user or by another node.
fn cancellation(view: &View, run: &RollingReboot) -> Option<String> {
    let is_changed = records::reboot(&view.cib).as_ref() != Some(run);
    is_changed
        .then(|| "the rolling reboot was cancelled".to_owned())
        .or_else(|| continuity::interruption(run, view))
}

async fn drain_node(ctx: &Ctx, run: &RollingReboot, node: &str, pace: Pace) -> Done {
    let obstacle = |view: &View| {
        cancellation(view, run).or_else(|| view.other_node_offline(node).filter(|_| !run.force))
    };
    if drain::run(ctx, &drain_request(run, node), pace, obstacle).await.is_err() {
        return stop_before_reboot(ctx, run, ctx.error_summary()).await;
    }
    let next_step = if run.runs_command { RebootStep::Command } else { RebootStep::Reboot };
    edit_if_unchanged(ctx, run, |run, _| run.step = next_step).await.map(drop)
}

/// Records the boot id and reboots the machine, which ends this process.
async fn reboot_node(ctx: &Ctx, run: &RollingReboot, node: &str) -> Done {
    // The user's command may have run for a long time since the drain.
    let record = drain::active_drain(&ctx.view().await?.cib, node).unwrap_or_default();
    let request = drain_request(run, node);
    let obstacle = |view: &View| cancellation(view, run).or_else(|| reboot_obstacle(ctx, view, &request));
    if let Err(refusal) = drain::confirm(ctx, &request, &record, obstacle).await? {
        return stop_drained(ctx, run, refusal.reason).await;
    }
    let boot = ctx.boot_id().unwrap_or_default();
    let Some(run) = edit_if_unchanged(ctx, run, |run, _| run.boot = Some(boot.clone())).await? else {
        return Ok(());
    };
    let Err(reason) = ctx.reboot(&boot).await else {
        // Wait for the shutdown to end this process. If it hangs, the other nodes report that.
        ctx.pause(timeout(run.timeout_s) * 2).await;
        return Ok(());
    };
    ctx.pause(SHUTDOWN_TIMEOUT).await;
    // If the cluster on this node has stopped for a shutdown after all, this fails and the start request remains.
    stop_drained(ctx, &run, format!("{node} cannot reboot: {reason}")).await?;
    ctx.clear_start_request();
    Ok(())
}

/// Returns the reason, if the drain no longer holds.
fn reboot_obstacle(ctx: &Ctx, view: &View, request: &drain::Request) -> Option<String> {
    let node = request.node.as_str();
    let is_empty = view.node(node).is_some_and(|state| state.active.is_empty() && !state.maintenance);
    let Some(record) = drain::active_drain(&view.cib, node).filter(|_| is_empty) else {
        return Some(format!("{node} is no longer drained"));
    };
    if view.cluster.config.settings.maintenance {
        return Some("the cluster is in maintenance mode".to_owned());
    }
    let newly_down = &view.down_services() - &record.down;
    let outage = (!newly_down.is_empty()).then(|| format!("{} does not run", comma_list(newly_down)));
    request.blocker(ctx, view, false).or(outage)
}

/// Stops the rolling reboot so that it resumes with the node's drain. The standby stays as it is.
async fn stop_before_reboot(ctx: &Ctx, run: &RollingReboot, reason: String) -> Done {
    let stop = |run: &mut RollingReboot, _: &mut Cib| {
        run.step = RebootStep::Drain;
        run.boot = None;
        run.stopped = Some(reason.clone());
    };
    edit_if_unchanged(ctx, run, stop).await.map(drop)
}

/// The same after the drain has ended.
async fn stop_drained(ctx: &Ctx, run: &RollingReboot, reason: String) -> Done {
    let view = ctx.view().await?;
    stop_before_reboot(ctx, run, with_standby(&view, run, reason)).await
}

/// Adds to the reason that the current node is still in standby, if it is.
fn with_standby(view: &View, run: &RollingReboot, reason: String) -> String {
    let node = run.node().unwrap_or_default();
    let Some(record) = drain::active_drain(&view.cib, node) else { return reason };
    format!("{reason}; {}", undo::describe_standby(view, node, &record, undo::moved_role(view, &record)))
}

/// Whether the boot id has changed since [`reboot_node`] recorded it.
fn has_rebooted(ctx: &Ctx, run: &RollingReboot) -> bool {
    run.boot.is_some() && run.boot != ctx.boot_id()
}

async fn begin_return(ctx: &Ctx, run: &RollingReboot) -> Done {
    let advance = |run: &mut RollingReboot, _: &mut Cib| {
        run.step = RebootStep::Return;
        run.boot = None;
    };
    edit_if_unchanged(ctx, run, advance).await.map(drop)
}

/// Describes a failure since a drain that has moved a role. The old primary then stays in standby.
fn failure_since_switchover(view: &View, run: &RollingReboot, record: &Drain) -> Option<String> {
    let start = record.start.as_ref().filter(|_| undo::moved_role(view, record).is_some())?;
    let incident = start.watch.incident(view).filter(|_| !start.watch.time().is_zero());
    let lost_node = start.known.lost_node(view, run.node()).filter(|_| !run.force);
    incident.map(|incident| format!("{incident}, which needs 'rhapsody resource cleanup'")).or(lost_node)
}

/// Returns the node, and watches what it runs then: the instances of clones, and the services that have moved back.
async fn return_node(ctx: &Ctx, run: &RollingReboot, node: &str, pace: Pace) -> Done {
    let stop = async |reason: String| {
        let reason = with_standby(&*ctx.view().await?, run, reason);
        edit_if_unchanged(ctx, run, |run, _| run.stopped = Some(reason.clone())).await
    };
    let before = ctx.view().await?;
    let record = drain::active_drain(&before.cib, node);
    let failure = record.as_ref().and_then(|record| failure_since_switchover(&before, run, record));
    if let Some(reason) = records::claim(&before.cib, node).or(failure) {
        return stop(reason).await.map(drop);
    }
    if returning::run(ctx, node, pace, By::Reboot).await.is_err() {
        return stop(ctx.error_summary()).await.map(drop);
    }
    let after = ctx.view().await?;
    let instances = || after.instances().filter(|instance| instance.node == node);
    let has_roles = instances().any(|instance| after.cluster.config.is_promotable(instance.primitive))
        || record.is_some_and(|record| undo::promotables(&after, &record).next().is_some());
    let watch =
        Watch::new(&before, instances().map(|instance| instance.id.to_owned()).collect(), None, run.watch_s);
    let has_failed = |verdict: &Result<(), Refusal>| {
        !has_roles && verdict.as_ref().is_err_and(|refusal| refusal.kind == Kind::ServiceFailed)
    };
    let mut verdict = pass_watch(ctx, run, watch.clone()).await?;
    if has_failed(&verdict) {
        verdict = watch_again(ctx, run, watch).await?;
    }
    let drains_again = has_failed(&verdict);
    if let Err(refusal) = verdict {
        if stop(refusal.reason).await?.is_some() && drains_again {
            // The node that has just been updated is the likely cause, so the others serve again.
            let request = drain::Request { known: None, watch_s: Some(0), ..drain_request(run, node) };
            drain::run(ctx, &request, Pace::within(ctx, timeout(run.timeout_s)), |_| None).await?;
        }
        return Ok(());
    }
    if let Some(mark) = run.mark {
        continuity::mark_nodes(ctx, mark).await?;
    }
    let fencing = fencing_since(ctx, run.since).await;
    edit_if_unchanged(ctx, run, |run, _| advance_to_next_node(run, fencing.clone())).await.map(drop)
}

async fn pass_watch(ctx: &Ctx, run: &RollingReboot, watch: Watch) -> Done<Result<(), Refusal>> {
    let known = run.known_problems.clone().map(Known);
    let step = Step { known, watch: Some(watch), force: run.force, ..Step::default() };
    gate::pass(ctx, &step, None, |view| cancellation(view, run)).await
}

/// Waits for the recovery from a first failure, and then starts the watch again.
async fn watch_again(ctx: &Ctx, run: &RollingReboot, watch: Watch) -> Done<Result<(), Refusal>> {
    let recovery = |view: &View| match view.down_services().intersection(&watch.services).next() {
        Some(id) => Progress::Stuck(format!("{id} has failed, and does not run")),
        None => Progress::Reached(Duration::ZERO),
    };
    match follow(ctx, Pace::within(ctx, timeout(run.timeout_s)), recovery).await?.into_failure() {
        Some(reason) => Ok(Err(Refusal { reason, kind: Kind::ServiceFailed })),
        None => pass_watch(ctx, run, watch.restarted(&*ctx.view().await?)).await,
    }
}

/// With a `failure`, the rolling reboot stops before the next node's drain.
fn advance_to_next_node(run: &mut RollingReboot, failure: Option<String>) {
    run.done += 1;
    if run.done < run.nodes.len() {
        run.step = RebootStep::Drain;
        run.stopped = failure;
    } else {
        run.step = RebootStep::Finished;
        run.stopped = None;
    }
}

/// Describes a fencing that was completed since this time, if there was one. Unfencing (`on`) does not count.
/// Returns `None` also if the history cannot be read.
async fn fencing_since(ctx: &Ctx, since: i64) -> Option<String> {
    let history = ctx.fence_history().await?;
    let is_fencing = |event: &&FenceEvent| event.state == FenceState::Success && event.action != "on";
    let event =
        history.iter().filter(is_fencing).find(|event| event.completed.is_some_and(|at| at >= since))?;
    Some(format!("{} was fenced", event.target))
}

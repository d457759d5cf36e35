//! The steps that a node takes when it is the current node of a rolling reboot.

use super::{DRAIN_REASON, edit_if_unchanged, end_standby_of_reboot, machine};
use crate::commands::fence_test::probe::boot_id;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::follow::Pace;
use crate::commands::rolling::records::{self, DRAIN, Drain, Reason};
use crate::commands::rolling::view::View;
use crate::commands::rolling::{comma_list, drain, error_summary, returning, timeout};
use crate::commands::{Ctx, Done};
use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_cib::Cib;
use rhapsody_readiness::Site;
use rhapsody_rest::rolling::{RebootStep, RollingReboot};
use std::time::Duration;

/// How long to wait after `systemctl reboot` fails. If the shutdown itself killed that command, this process also ends
/// within this time.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs the current step, and stores the next one. It is called on the node that is being rebooted.
pub async fn take_step(ctx: Ctx, run: RollingReboot) -> Done {
    let node = run.node().unwrap_or_default();
    let pace = Pace::within(timeout(run.timeout_s));
    match run.step {
        RebootStep::Drain => drain_node(&ctx, &run, node, pace).await,
        RebootStep::Reboot if has_rebooted(&run) => begin_return(&ctx, &run).await,
        RebootStep::Reboot => reboot_node(&ctx, &run, node).await,
        RebootStep::Return => return_node(&ctx, &run, node, pace).await,
        // The client runs the step `Command`, and the remaining steps are final.
        _ => Ok(()),
    }
}

async fn drain_node(ctx: &Ctx, run: &RollingReboot, node: &str, pace: Pace) -> Done {
    let reason = Reason { by: run.by.clone(), reason: Some(DRAIN_REASON.to_owned()), ..Reason::default() };
    let request = drain::Request { node: node.to_owned(), reason, force: run.force };
    let obstacle = |view: &View| {
        if records::reboot(&view.cib).as_ref() != Some(run) {
            return Some("the rolling reboot was cancelled".to_owned());
        }
        view.other_node_offline(node).filter(|_| !run.force)
    };
    if drain::run(ctx, &request, pace, obstacle).await.is_err() {
        return stop_and_undo_drain(ctx, run, error_summary(ctx)).await;
    }
    let next_step = if run.runs_command { RebootStep::Command } else { RebootStep::Reboot };
    edit_if_unchanged(ctx, run, |run, _| run.step = next_step).await.map(drop)
}

/// Records the boot id and reboots the machine, which ends this process.
async fn reboot_node(ctx: &Ctx, run: &RollingReboot, node: &str) -> Done {
    let (view, site) = (View::read(ctx).await?, planned::site(ctx).await);
    let (name, force) = (node.to_owned(), run.force);
    if let Some(reason) = simulate(ctx, move || Ok(reboot_obstacle(&view, &site, &name, force))).await? {
        return stop_and_undo_drain(ctx, run, reason).await;
    }
    let boot = boot_id().unwrap_or_default();
    let Some(run) = edit_if_unchanged(ctx, run, |run, _| run.boot = Some(boot.clone())).await? else {
        return Ok(());
    };
    let Err(reason) = machine::reboot(&ctx.app, &boot).await else {
        // Wait for the shutdown to end this process. If it hangs, the other nodes report that.
        tokio::time::sleep(timeout(run.timeout_s) * 2).await;
        return Ok(());
    };
    tokio::time::sleep(SHUTDOWN_TIMEOUT).await;
    // If the cluster on this node has stopped for a shutdown after all, this fails and the start request remains.
    stop_and_undo_drain(ctx, &run, format!("{node} cannot reboot: {reason}")).await?;
    machine::clear_start_request(&ctx.app);
    Ok(())
}

/// Repeats the checks of the drain just before the reboot, because the user's command may have run for a long time.
fn reboot_obstacle(view: &View, site: &Site, node: &str, force: bool) -> Option<String> {
    let is_empty = view.node(node).is_some_and(|state| state.standby && state.active.is_empty());
    let Some(record) = records::read::<Drain>(&view.cib, node, DRAIN).filter(|_| is_empty) else {
        return Some(format!("{node} is no longer drained"));
    };
    if let Some(reason) = view.other_node_out(node, force) {
        return Some(reason);
    }
    let newly_down = &view.down_services() - &record.down;
    if !newly_down.is_empty() {
        return Some(format!("{} does not run", comma_list(newly_down)));
    }
    drain::check(view, site, node, force).err().map(|refusal| refusal.reason)
}

/// Stops the rolling reboot before the node has rebooted, and ends the node's standby.
async fn stop_and_undo_drain(ctx: &Ctx, run: &RollingReboot, reason: String) -> Done {
    let node = run.node().unwrap_or_default();
    let stop = |run: &mut RollingReboot, cib: &mut Cib| {
        run.step = RebootStep::Drain;
        run.boot = None;
        run.stopped = Some(reason.clone());
        end_standby_of_reboot(cib, node);
    };
    edit_if_unchanged(ctx, run, stop).await.map(drop)
}

/// Whether the boot id has changed since [`reboot_node`] recorded it.
fn has_rebooted(run: &RollingReboot) -> bool {
    run.boot.is_some() && run.boot != boot_id()
}

async fn begin_return(ctx: &Ctx, run: &RollingReboot) -> Done {
    let advance = |run: &mut RollingReboot, _: &mut Cib| {
        run.step = RebootStep::Return;
        run.boot = None;
    };
    edit_if_unchanged(ctx, run, advance).await.map(drop)
}

async fn return_node(ctx: &Ctx, run: &RollingReboot, node: &str, pace: Pace) -> Done {
    if returning::run(ctx, node, pace).await.is_err() {
        return edit_if_unchanged(ctx, run, |run, _| run.stopped = Some(error_summary(ctx))).await.map(drop);
    }
    let fencing = fencing_since(ctx, run.since).await;
    edit_if_unchanged(ctx, run, |run, _| advance_to_next_node(run, fencing.clone())).await.map(drop)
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
    let history = ctx.app.engine().fence_history().await.ok()?;
    let is_fencing = |event: &&FenceEvent| event.state == FenceState::Success && event.action != "on";
    let event =
        history.iter().filter(is_fencing).find(|event| event.completed.is_some_and(|at| at >= since))?;
    Some(format!("{} was fenced", event.target))
}

//! The steps of a node in a rolling reboot, and their supervision by the other nodes.

use super::super::follow::Pace;
use super::super::records::{self, Reason};
use super::super::view::View;
use super::super::{comma_list, drain, errors, now, returning, timeout};
use super::{machine, release, store};
use crate::commands::fence_test::probe::boot_id;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done};
use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_cib::Cib;
use rhapsody_rest::rolling::{RebootStep, RollingReboot};
use std::time::Duration;

/// The reason that the drains of a rolling reboot record.
pub const REASON: &str = "rolling reboot";
/// The other nodes wait this much longer, so that the node itself can report its timeout with a better reason.
const MARGIN_S: i64 = 30;
/// How long to wait after `systemctl reboot` fails. If the shutdown itself killed it, this process also ends within
/// this time.
const SHUTDOWN_TIME: Duration = Duration::from_secs(10);

/// The epoch and the rolling reboot that this pcsd saw last.
#[derive(Default)]
pub struct History {
    epoch: u64,
    run: Option<RollingReboot>,
}

impl History {
    pub fn without_reboot(epoch: u64) -> History {
        History { epoch, run: None }
    }

    /// Stops the rolling reboot if its current node has failed. Returns the rolling reboot if it continues.
    pub async fn supervise(&mut self, ctx: &Ctx, view: &View, here: &str) -> Done<Option<RollingReboot>> {
        let stored = records::reboot(&view.cib);
        let active = stored.clone().filter(|run| run.node().is_some() && run.stopped.is_none());
        if let Some(run) = &active
            && let Some(reason) = self.failure(run, view, here, now())
        {
            replace(ctx, run, |run, _| run.stopped = Some(reason.clone())).await?;
            return Ok(None);
        }
        *self = History { epoch: view.cib.version().epoch, run: stored };
        Ok(active)
    }

    /// Returns the reason, if the rolling reboot must be stopped.
    pub fn failure(&self, run: &RollingReboot, view: &View, here: &str, now: i64) -> Option<String> {
        let node = run.node()?;
        let limit_s = timeout(run.timeout_s).as_secs() as i64;
        let is_late = now.saturating_sub(run.step_since) > limit_s + MARGIN_S;
        match run.step {
            // An old checkpoint must not reboot nodes.
            _ if run.epoch <= self.epoch && self.run.as_ref() != Some(run) => {
                Some("its state comes from a restored configuration".to_owned())
            }
            RebootStep::Command => None,
            RebootStep::Drain | RebootStep::Return if node != here && !view.is_online(node) => {
                Some(format!("{node} has left the cluster"))
            }
            RebootStep::Reboot if is_late => Some(format!("{node} was not back within {limit_s} s")),
            _ => is_late.then(|| format!("{node} did not finish its step within {limit_s} s")),
        }
    }
}

/// Edits the state unless it has changed, for example by a cancellation. Returns the new state.
async fn replace(
    ctx: &Ctx,
    old: &RollingReboot,
    edit: impl Fn(&mut RollingReboot, &mut Cib),
) -> Done<Option<RollingReboot>> {
    let edit = |cib: &mut Cib| {
        let Some(mut run) = records::reboot(cib).filter(|run| run == old) else { return Ok(None) };
        edit(&mut run, cib);
        store(cib, run);
        Ok(records::reboot(cib))
    };
    let new = View::update(ctx, edit).await?;
    new.iter().for_each(|run| tracing::info!("rolling reboot: {}", run.progress()));
    Ok(new)
}

/// Runs the current step. It is called on the node that is being rebooted.
pub async fn take_step(ctx: Ctx, run: RollingReboot) -> Done {
    let (ctx, run) = (&ctx, &run);
    let (node, pace) = (run.node().unwrap_or_default(), Pace::within(timeout(run.timeout_s)));
    let stop = |run: &mut RollingReboot, _: &mut Cib| run.stopped = Some(errors(ctx));
    match run.step {
        RebootStep::Drain => {
            let reason = Reason { by: run.by.clone(), reason: Some(REASON.to_owned()), ..Reason::default() };
            let request = drain::Request { node: node.to_owned(), reason, force: run.force };
            let obstacle = |view: &View| match records::reboot(&view.cib).as_ref() == Some(run) {
                true => view.offline(node).filter(|_| !run.force),
                false => Some("the rolling reboot was cancelled".to_owned()),
            };
            let next = if run.runs_command { RebootStep::Command } else { RebootStep::Reboot };
            match drain::run(ctx, &request, pace, obstacle).await {
                Ok(()) => replace(ctx, run, |run, _| run.step = next).await.map(drop),
                Err(_) => undo(ctx, run, errors(ctx)).await,
            }
        }
        RebootStep::Reboot if run.boot.is_some() && run.boot != boot_id() => {
            replace(ctx, run, |run, _| (run.step, run.boot) = (RebootStep::Return, None)).await.map(drop)
        }
        RebootStep::Reboot => reboot(ctx, run, node).await,
        RebootStep::Return => match returning::run(ctx, node, pace).await {
            Ok(()) => {
                let fenced = fenced(ctx, run.since).await;
                replace(ctx, run, |run, _| hand_over(run, fenced.clone())).await.map(drop)
            }
            Err(_) => replace(ctx, run, stop).await.map(drop),
        },
        _ => Ok(()),
    }
}

/// Advances to the next node. With a `failure`, the rolling reboot stops before that node's drain.
fn hand_over(run: &mut RollingReboot, failure: Option<String>) {
    run.done += 1;
    (run.step, run.stopped) = match run.done < run.nodes.len() {
        true => (RebootStep::Drain, failure),
        false => (RebootStep::Finished, None),
    };
}

/// Describes a fencing since the rolling reboot began, if there was one.
async fn fenced(ctx: &Ctx, since: i64) -> Option<String> {
    let history = ctx.app.engine().fence_history().await.ok()?;
    let is_done = |event: &&FenceEvent| event.state == FenceState::Success && event.action != "on";
    let event = history.iter().filter(is_done).find(|event| event.completed.is_some_and(|at| at >= since))?;
    Some(format!("{} was fenced", event.target))
}

/// Stops the rolling reboot before the node has rebooted, and ends the node's standby.
async fn undo(ctx: &Ctx, run: &RollingReboot, reason: String) -> Done {
    let node = run.node().unwrap_or_default();
    let stop = |run: &mut RollingReboot, cib: &mut Cib| {
        (run.step, run.boot, run.stopped) = (RebootStep::Drain, None, Some(reason.clone()));
        release(cib, node);
    };
    replace(ctx, run, stop).await.map(drop)
}

async fn reboot(ctx: &Ctx, run: &RollingReboot, node: &str) -> Done {
    let (view, site, name, force) =
        (View::read(ctx).await?, planned::site(ctx).await, node.to_owned(), run.force);
    if let Some(reason) = simulate(ctx, move || Ok(unsafe_to_reboot(&view, &site, &name, force))).await? {
        return undo(ctx, run, reason).await;
    }
    let boot = boot_id().unwrap_or_default();
    let Some(run) = replace(ctx, run, |run, _| run.boot = Some(boot.clone())).await? else { return Ok(()) };
    let begun = machine::reboot(&ctx.app, &boot).await;
    // Wait for the shutdown to end this process. If it hangs, the other nodes report that.
    tokio::time::sleep(if begun.is_ok() { timeout(run.timeout_s) * 2 } else { SHUTDOWN_TIME }).await;
    let Err(reason) = begun else { return Ok(()) };
    // This fails if the cluster on this node has stopped for the shutdown.
    undo(ctx, &run, format!("{node} cannot reboot: {reason}")).await?;
    machine::cancel_start(&ctx.app);
    Ok(())
}

/// Checks again just before the reboot, because the user's command may have run for a long time since the drain.
fn unsafe_to_reboot(view: &View, site: &rhapsody_readiness::Site, node: &str, force: bool) -> Option<String> {
    let is_empty = view.node(node).is_some_and(|state| state.standby && state.active.is_empty());
    let Some(record) = records::read::<records::Drain>(&view.cib, node, records::DRAIN).filter(|_| is_empty)
    else {
        return Some(format!("{node} is no longer drained"));
    };
    let down = &view.down() - &record.down;
    let down = (!down.is_empty()).then(|| format!("{} does not run", comma_list(down)));
    let refused = || drain::check(view, site, node, force).err().map(|refusal| refusal.reason);
    view.other_node_out(node, force).or(down).or_else(refused)
}

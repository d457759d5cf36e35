//! `node drain`: standby for one node at a time, and only if the services survive it.

mod admission;
mod completion;

pub(super) use admission::{check, describe_start};
pub(super) use completion::{complete, undo};
#[cfg(test)]
pub(super) use completion::{is_under_way, progress};

use super::follow::Pace;
use super::gate::{self, Change, Kind, Known, Refusal, Step};
use super::records::{self, DRAIN, Drain, Reason, STANDBY_REASON};
use super::view::View;
use super::{own_name, preferences, standby, timeout, validate_watch};
use crate::commands::preview::Scenario;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_rest::rolling::{NodeDrain, RollingReboot};
use std::sync::Arc;
use tokio::time::Instant;

/// A drain, by `node drain` or by a rolling reboot.
#[derive(Clone, Default)]
pub struct Request {
    pub node: String,
    pub reason: Reason,
    pub force: bool,
    /// Replaces the default time of the watch.
    pub watch_s: Option<u64>,
    pub is_for_reboot: bool,
    /// The problems at the beginning of the rolling reboot.
    pub known: Option<Known>,
}

impl Request {
    async fn new(ctx: &Ctx, params: NodeDrain) -> Done<Request> {
        planned::authorize(ctx).await?;
        let node = match params.node {
            Some(node) => node,
            None => own_name(&ctx.app).await,
        };
        Ok(Request {
            node,
            reason: standby::validate_reason(ctx, params.reason, None)?,
            force: params.force_flags.force(),
            watch_s: validate_watch(ctx, params.watch_s)?,
            ..Request::default()
        })
    }

    /// The reason why the drain must wait for other work.
    fn blocker(&self, view: &View) -> Option<String> {
        let own_drain = records::read::<Drain>(&view.cib, &self.node, DRAIN);
        // A rolling reboot that has stopped keeps only the node that it has drained.
        let is_in_the_way = |run: &RollingReboot| {
            !self.is_for_reboot
                && (run.stopped.is_none() || own_drain.as_ref().is_some_and(Drain::is_for_reboot))
        };
        let reboot = records::unfinished_reboot(&view.cib).filter(is_in_the_way);
        reboot.map(|run| format!("a rolling reboot is not finished ({})", run.progress())).or_else(|| {
            let has_begun = active_drain(&view.cib, &self.node).is_some();
            view.other_node_out(&self.node, self.force).filter(|_| !has_begun)
        })
    }

    /// What the gate requires before the node is taken out.
    fn step(&self) -> Step {
        let node = Some(self.node.clone());
        Step {
            change: Some(Change::Standby(self.node.clone())),
            known: self.known.clone(),
            rebooted: node.clone().filter(|_| self.is_for_reboot),
            leaving: node,
            force: self.force,
            ..Step::default()
        }
    }
}

/// Reports that the node is not drained.
pub(super) fn refuse(ctx: &Ctx, node: &str, refusal: Refusal) -> Stop {
    let report = Report::error(messages::node_drain_failed(node, refusal.reason));
    ctx.fail(if refusal.kind == Kind::Forceable { report.forceable("FORCE") } else { report })
}

pub async fn command(ctx: &Ctx, params: NodeDrain) -> Done {
    let pace = Pace::within(timeout(params.wait_timeout));
    let request = Request::new(ctx, params).await?;
    let cancellation = |_: &View| ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned());
    run(ctx, &request, pace, cancellation).await?;
    ctx.info(messages::node_drained(&request.node));
    Ok(())
}

pub async fn preview(ctx: &Ctx, _: &Cib, params: NodeDrain) -> Done<Scenario> {
    let request = Request::new(ctx, params).await?;
    let (view, node) = (View::read(ctx).await?, &request.node);
    view.require_member(ctx, node)?;
    if let Some(reason) = request.blocker(&view) {
        ctx.warning(messages::node_drain_waits(node, reason));
        return Ok(Scenario::new(view.cib.clone()));
    }
    let record = prepare_record(ctx, &view, &request).await?;
    gate::preview(ctx, &request.step(), &view).await?;
    let mut cib = view.cib.clone();
    begin(&mut cib, node, &record);
    Ok(Scenario::new(cib))
}

/// Drains the node once no other node is out of service and the cluster is idle. `obstacle` returns a reason to stop
/// waiting for that.
pub(super) async fn run(
    ctx: &Ctx,
    request: &Request,
    pace: Pace,
    obstacle: impl Fn(&View) -> Option<String>,
) -> Done {
    let node = request.node.as_str();
    let mut has_probed = false;
    let fail = |reason: String| ctx.stop(messages::node_drain_failed(node, reason));
    loop {
        let view = View::read(ctx).await?;
        view.require_member(ctx, node)?;
        let claim = || records::claim(&view.cib, node).filter(|_| request.is_for_reboot);
        if let Some(reason) = obstacle(&view).or_else(claim) {
            return Err(fail(reason));
        }
        let blocker = request.blocker(&view);
        if blocker.is_some() {
            // The probes must show the cluster as it is once the other node is back.
            has_probed = false;
        } else if let Some(record) = active_drain(&view.cib, node) {
            if !record.complete {
                return complete(ctx, node, record, pace).await;
            }
            return confirm(ctx, request, &record, obstacle)
                .await?
                .map_err(|refusal| refuse(ctx, node, refusal));
        } else if view.is_idle(ctx, pace.poll).await {
            if !has_probed {
                has_probed = true;
                planned::probe(ctx).await;
                // Probing takes time, so read the CIB again.
                continue;
            }
            let (record, asked_at) = (prepare_record(ctx, &view, request).await?, Instant::now());
            gate::pass(ctx, &request.step(), None, &obstacle)
                .await?
                .map_err(|refusal| refuse(ctx, node, refusal))?;
            // If two drains begin together, only one can change this version of the configuration.
            if view.update_if_unchanged(ctx, |cib| begin(cib, node, &record)).await? {
                // The wait at the gate must not use up the time in which the services move.
                let pace = Pace { deadline: pace.deadline + asked_at.elapsed(), ..pace };
                return complete(ctx, node, record, pace).await;
            }
        }
        if Instant::now() >= pace.deadline {
            let reason = blocker.unwrap_or_else(|| "the cluster is not idle".to_owned());
            return Err(fail(format!("the time is up, and {reason}")));
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// Asks the gate again for a node that is drained already, because its reboot usually follows. Changes nothing.
pub(super) async fn confirm(
    ctx: &Ctx,
    request: &Request,
    record: &Drain,
    obstacle: impl Fn(&View) -> Option<String>,
) -> Done<Result<(), Refusal>> {
    let start = record.start.clone();
    let watch = start.as_ref().filter(|_| request.watch_s != Some(0)).map(|start| start.watch.last_look());
    let known = start.map(|start| start.known);
    let step = Step { change: None, known, watch, drained: Some(request.node.clone()), ..request.step() };
    gate::pass(ctx, &step, None, obstacle).await
}

/// The record of the node's drain, if the node is still in standby.
pub(super) fn active_drain(cib: &Cib, node: &str) -> Option<Drain> {
    records::read::<Drain>(cib, node, DRAIN).filter(|_| records::is_on(cib, node, "standby"))
}

/// Runs [`check`] and [`describe_start`] on a blocking thread. Returns the drain's record, or reports the refusal.
async fn prepare_record(ctx: &Ctx, view: &Arc<View>, request: &Request) -> Done<Drain> {
    let site = planned::site(ctx).await;
    let (view, drain) = (view.clone(), request.clone());
    let prepare = move || {
        let record = check(&view, &site, &drain.node, drain.force)?;
        let start = Some(describe_start(&view, &site, &drain, &record));
        Ok(Drain { reason: Reason { since: super::now(), ..drain.reason }, start, ..record })
    };
    simulate(ctx, move || Ok(prepare())).await?.map_err(|refusal| refuse(ctx, &request.node, refusal))
}

/// Puts the node in standby, and stores the drain's record.
pub(super) fn begin(cib: &mut Cib, node: &str, record: &Drain) {
    records::set(cib, node, "standby", "on");
    // The end of an earlier standby must not end the drain.
    records::set(cib, node, STANDBY_REASON, "");
    records::write(cib, node, DRAIN, record);
    preferences::remove(cib, preferences::OF_DRAIN);
}

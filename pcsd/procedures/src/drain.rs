//! `node drain`: standby for one node at a time, and only if the services survive it.

mod completion;
mod prediction;
pub(super) mod undo;

pub(super) use completion::complete;
#[cfg(test)]
pub(super) use completion::{is_under_way, progress};
pub(super) use prediction::{check, describe_start, unsteady_elsewhere};

use crate::admission::{self, Claims, Objection};
use crate::consent::Consent;
use crate::follow::Pace;
use crate::gate::{self, Change, Kind, Known, Refusal, Step};
use crate::records::{self, DRAIN, Drain, Reason, SET_BY_DRAIN, STANDBY_REASON};
use crate::{
    Awaited, Claim, Ctx, Done, Settling, Stop, View, preferences, timeout, validate_reason, validate_watch,
};
use rhapsody_cib::Cib;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::rolling::NodeDrain;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A drain, by `node drain` or by a rolling reboot.
#[derive(Clone, Default)]
pub struct Request {
    pub node: String,
    pub reason: Reason,
    pub force: bool,
    pub consent: Consent,
    /// Replaces the default time of the watch.
    pub watch_s: Option<u64>,
    pub is_for_reboot: bool,
    /// The problems at the beginning of the rolling reboot.
    pub known: Option<Known>,
}

impl Request {
    async fn new(ctx: &Ctx, params: NodeDrain) -> Done<Request> {
        let node = match params.node {
            Some(node) => node,
            None => ctx.own_name().await,
        };
        Ok(Request {
            node,
            reason: validate_reason(ctx, params.reason, None)?,
            force: params.force_flags.force(),
            consent: Consent::from_flags(&params.force_flags.0),
            watch_s: validate_watch(ctx, params.watch_s)?,
            ..Request::default()
        })
    }

    /// A rolling reboot is no obstacle to its own drain. Once the drain has begun, only a rolling reboot is one.
    fn objections(&self, ctx: &Ctx, view: &View, has_begun: bool) -> Vec<Objection> {
        let kind = if self.is_for_reboot { Claim::Reboot } else { Claim::Drain };
        let counts = |other: &Claims| match other.kind() {
            Claim::Reboot => !self.is_for_reboot,
            Claim::Drain if other.is_about(&self.node) => false,
            _ => !has_begun,
        };
        admission::objections(ctx, &Claims::new(kind, std::slice::from_ref(&self.node)), view, counts)
    }

    /// The reason why the node must not be taken out at present.
    pub(super) fn blocker(&self, ctx: &Ctx, view: &View, has_begun: bool) -> Option<String> {
        let refusal = admission::refusal(self.objections(ctx, view, has_begun), self.force);
        refusal
            .map(|refusal| refusal.reason)
            .or_else(|| view.other_node_out(&self.node, self.force || has_begun, self.consent))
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
            consent: self.consent,
            ..Step::default()
        }
    }
}

/// Reports that the node is not drained.
pub(super) fn refuse(ctx: &Ctx, node: &str, refusal: Refusal) -> Stop {
    let report = Report::error(messages::node_drain_failed(node, refusal.reason));
    ctx.fail(if refusal.kind == Kind::Forceable { report.forceable("FORCE") } else { report })
}

/// `node drain`.
pub async fn command(ctx: &Ctx, params: NodeDrain) -> Done {
    let pace = Pace::within(ctx, timeout(params.wait_timeout));
    let request = Request::new(ctx, params).await?;
    let cancellation = |_: &View| ctx.is_abandoned().then(|| "the command was cancelled".to_owned());
    run(ctx, &request, pace, cancellation).await?;
    ctx.info(messages::node_drained(&request.node));
    Ok(())
}

/// Returns the CIB with which the drain would begin.
pub async fn preview(ctx: &Ctx, params: NodeDrain) -> Done<Cib> {
    let request = Request::new(ctx, params).await?;
    let (view, node) = (ctx.view().await?, &request.node);
    view.require_host(ctx, node).await?;
    if let Some(reason) = request.blocker(ctx, &view, active_drain(&view.cib, node).is_some()) {
        ctx.warning(messages::node_drain_waits(node, reason));
        return Ok(view.cib.clone());
    }
    let record = prepare_record(ctx, &view, &request, BTreeSet::new()).await?;
    gate::preview(ctx, &request.step(), &view).await?;
    let mut cib = view.cib.clone();
    begin(&mut cib, node, &record);
    Ok(cib)
}

/// Drains the node once no other node is out of service and its services are at rest. `obstacle` returns a reason to stop
/// waiting for that.
pub(super) async fn run(
    ctx: &Ctx,
    request: &Request,
    pace: Pace,
    obstacle: impl Fn(&View) -> Option<String>,
) -> Done {
    let node = request.node.as_str();
    let (mut has_probed, mut settling) = (false, Settling::new(Awaited::On(node.to_owned())));
    let fail = |reason: String| ctx.stop(messages::node_drain_failed(node, reason));
    loop {
        let view = ctx.view().await?;
        view.require_host(ctx, node).await?;
        let claim = || records::claim(&view.cib, node).filter(|_| request.is_for_reboot);
        if let Some(reason) = obstacle(&view).or_else(claim) {
            return Err(fail(reason));
        }
        let blocker = request.blocker(ctx, &view, active_drain(&view.cib, node).is_some());
        if blocker.is_some() {
            // The probes must show the cluster as it is once the other node is back.
            has_probed = false;
        } else if let Some(record) = active_drain(&view.cib, node) {
            if !record.complete || record.failed.is_some() {
                return complete(ctx, node, record, pace).await;
            }
            return confirm(ctx, request, &record, obstacle)
                .await?
                .map_err(|refusal| refuse(ctx, node, refusal));
        } else if settling.is_over(ctx, &view, pace.poll).await? {
            if !has_probed {
                has_probed = true;
                ctx.probe().await;
                // Probing takes time, so read the CIB again.
                continue;
            }
            let (record, asked_at) =
                (prepare_record(ctx, &view, request, settling.looping.clone()).await?, ctx.instant());
            gate::pass(ctx, &request.step(), None, &obstacle)
                .await?
                .map_err(|refusal| refuse(ctx, node, refusal))?;
            // If two drains begin together, only one can change this version of the configuration. A procedure on files
            // leaves the version as it is.
            if request.blocker(ctx, &view, false).is_none()
                && view.update_if_unchanged(ctx, |cib| begin(cib, node, &record)).await?
            {
                admission::warn(ctx, request.objections(ctx, &view, false));
                // The wait at the gate must not use up the time in which the services move.
                let pace = Pace { deadline: pace.deadline + ctx.since(asked_at), ..pace };
                return complete(ctx, node, record, pace).await;
            }
        }
        let reason = blocker.unwrap_or_else(|| "the cluster is not idle".to_owned());
        if ctx.instant() >= pace.deadline {
            return Err(fail(format!("the time is up, and {reason}")));
        }
        ctx.show_wait(format!("Waiting, because {reason}"));
        ctx.pause(pace.poll).await;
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
/// The `looping` services count as down.
async fn prepare_record(
    ctx: &Ctx,
    view: &Arc<View>,
    request: &Request,
    looping: BTreeSet<String>,
) -> Done<Drain> {
    let site = ctx.site().await;
    let (view, drain) = (view.clone(), request.clone());
    let prepare = move || {
        let mut record = check(&view, &site, &drain.node, drain.force)?;
        record.down.extend(looping.into_iter().chain(unsteady_elsewhere(&view, &drain.node)));
        let start = Some(describe_start(&view, &site, &drain, &record));
        Ok(Drain {
            reason: Reason { since: view.now, ..drain.reason },
            start,
            accepts_unchecked_replicas: drain.consent.unchecked_replicas,
            ..record
        })
    };
    ctx.compute(prepare).await?.map_err(|refusal| refuse(ctx, &request.node, refusal))
}

/// Puts the node in standby, and stores the drain's record.
pub(super) fn begin(cib: &mut Cib, node: &str, record: &Drain) {
    records::set(cib, node, "standby", "on");
    // This also removes the timer of an earlier standby, which must not end the drain.
    records::set(cib, node, STANDBY_REASON, if record.complete { "" } else { SET_BY_DRAIN });
    records::write(cib, node, DRAIN, record);
    preferences::remove(cib, preferences::OF_DRAIN);
}

//! `node drain`: standby for one node at a time, and only if the services survive it.

use super::follow::{Outcome, Pace, Progress, follow};
use super::records::{self, DRAIN, Drain, Instances, Reason, STANDBY_REASON};
use super::view::{Instance, View};
use super::{background_ctx, comma_list, own_name, returning, standby, timeout, update_cib};
use crate::commands::preview::Scenario;
use crate::commands::readiness::{main_causes, planned};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_readiness::{PredictedFailure, Site, text};
use rhapsody_rest::rolling::NodeDrain;
use rhapsody_scheduler::Cluster;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a drain that is rolled back waits for the services to return.
const UNDO_TIMEOUT: Duration = Duration::from_secs(120);

/// A drain, by `node drain` or by a rolling reboot.
pub(super) struct Request {
    pub node: String,
    pub reason: Reason,
    pub force: bool,
}

/// The reason why a node may not be drained.
#[derive(Debug, PartialEq)]
pub(super) struct Refusal {
    pub reason: String,
    /// True if `--force` overrides the refusal.
    pub is_forceable: bool,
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
        })
    }
}

impl Refusal {
    fn absolute(reason: String) -> Refusal {
        Refusal { reason, is_forceable: false }
    }

    fn forceable(reason: String) -> Refusal {
        Refusal { reason, is_forceable: true }
    }

    pub fn report(self, ctx: &Ctx, node: &str) -> Stop {
        let report = Report::error(messages::node_drain_failed(node, self.reason));
        ctx.fail(if self.is_forceable { report.forceable("FORCE") } else { report })
    }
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
    if let Some(reason) = view.other_node_out(node, request.force) {
        ctx.warning(messages::node_drain_waits(node, reason));
        return Ok(Scenario::new(view.cib.clone()));
    }
    let record = prepare_record(ctx, &view, &request).await?;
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
        if let Some(reason) = obstacle(&view) {
            return Err(fail(reason));
        }
        if active_drain(&view.cib, node).is_some() {
            return complete(ctx, node, pace).await;
        }
        let blocker = view.other_node_out(node, request.force);
        if blocker.is_some() {
            // The probes must show the cluster as it is once the other node is back.
            has_probed = false;
        } else if view.is_idle(ctx, pace.poll).await {
            if !has_probed {
                has_probed = true;
                planned::probe(ctx).await;
                // Probing takes time, so read the CIB again.
                continue;
            }
            // If two drains begin together, only one can change this version of the configuration.
            let record = prepare_record(ctx, &view, request).await?;
            if view.update_if_unchanged(ctx, |cib| begin(cib, node, &record)).await? {
                return complete(ctx, node, pace).await;
            }
        }
        if Instant::now() >= pace.deadline {
            let reason = blocker.unwrap_or_else(|| "the cluster is not idle".to_owned());
            return Err(fail(format!("the time is up, and {reason}")));
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// The record of the node's drain, if the node is still in standby.
fn active_drain(cib: &Cib, node: &str) -> Option<Drain> {
    records::read::<Drain>(cib, node, DRAIN).filter(|_| records::is_on(cib, node, "standby"))
}

/// Runs [`check`] on a blocking thread. Returns the drain's record with its reason, or reports the refusal.
async fn prepare_record(ctx: &Ctx, view: &Arc<View>, request: &Request) -> Done<Drain> {
    let site = planned::site(ctx).await;
    let (view, node, force) = (view.clone(), request.node.clone(), request.force);
    let record = simulate(ctx, move || Ok(check(&view, &site, &node, force))).await?;
    let reason = Reason { since: super::now(), ..request.reason.clone() };
    record.map(|record| Drain { reason, ..record }).map_err(|refusal| refusal.report(ctx, &request.node))
}

/// Checks that the cluster survives without the node, and returns the drain's record, without its reason.
///
/// `force` accepts a node that is in standby already, and services that would stay down. It never accepts the loss of
/// quorum or of another node, or a node whose resources a standby would not stop.
pub(super) fn check(view: &View, site: &Site, node: &str, force: bool) -> Result<Drain, Refusal> {
    if let Some(reason) = standby_obstacle(view, node) {
        return Err(Refusal::absolute(reason));
    }
    let earlier_drain = records::read::<Drain>(&view.cib, node, DRAIN);
    let is_in_standby = records::is_on(&view.cib, node, "standby");
    if is_in_standby && earlier_drain.is_none() && !force {
        let reason = format!("{node} is in standby already, and its return would end that");
        return Err(Refusal::forceable(reason));
    }
    let prediction = check_stop(view, site, node, force)?;

    let mut clones = count_clone_instances(view, node);
    // If the node is drained again before it has returned, its return must still wait for the earlier instances.
    if let Some(earlier_drain) = earlier_drain {
        clones.extend(earlier_drain.clones);
    }
    Ok(Drain {
        reason: Reason::default(),
        // A failed drain ends the standby unless it is complete. A standby that existed before must stay, so such a
        // drain counts as complete from the start.
        complete: is_in_standby,
        down: view.down_services().into_iter().chain(prediction.acknowledged.into_keys()).collect(),
        clones,
    })
}

/// Predicts a stop of the node, which usually follows a drain. Refuses if that would lose quorum, another node or a
/// service.
fn check_stop(view: &View, site: &Site, node: &str, force: bool) -> Result<PredictedFailure, Refusal> {
    let readiness = rhapsody_readiness::check_combination(&view.cib, site, &[format!("stop:{node}")]);
    let failure = readiness.map_err(Refusal::absolute)?.failures.pop().unwrap_or_default();
    if !failure.quorate {
        return Err(Refusal::absolute("the other nodes would have no quorum without it".to_owned()));
    }
    if let Some(other) = failure.down.iter().find(|other| *other != node) {
        let causes = comma_list(failure.notes.iter().cloned().chain(failure.causes.iter().map(text::cause)));
        return Err(Refusal::absolute(format!("{other} would be fenced or reset ({causes})")));
    }
    let lost = text::unacknowledged(&failure);
    if !lost.is_empty() && !force {
        let reason = format!("{} would stay down ({})", comma_list(lost), main_causes(&failure));
        return Err(Refusal::forceable(reason));
    }
    Ok(failure)
}

/// Returns the reason, if a standby would not stop the resources on the node.
fn standby_obstacle(view: &View, node: &str) -> Option<String> {
    let Cluster { config, observed, .. } = &view.cluster;
    let state = view.node(node)?;
    let unmanaged = state.active.iter().filter(|&&primitive| !observed[primitive].managed);
    let unmanaged: BTreeSet<&str> = unmanaged.map(|&primitive| config[primitive].name.as_str()).collect();
    if config.settings.maintenance {
        Some("the cluster is in maintenance mode".to_owned())
    } else if state.maintenance {
        Some(format!("{node} is in maintenance"))
    } else if unmanaged.is_empty() {
        None
    } else {
        Some(format!("the cluster does not manage {}", comma_list(unmanaged)))
    }
}

/// Counts the instances of each clone that runs on the node, so that its return can wait for them.
fn count_clone_instances(view: &View, node: &str) -> BTreeMap<String, Instances> {
    let instances: Vec<Instance> = view
        .instances()
        .filter(|instance| view.cluster.config.clone_of(instance.primitive).is_some())
        .collect();
    let count = |local: &Instance| {
        let siblings = || instances.iter().filter(|instance| instance.id == local.id);
        // Derive the promotion score from which a replica counts as caught up when the node returns. Agents give
        // healthy replicas similar scores, and one that lags a far lower one. So the threshold is half of the lowest
        // positive score before the drain, and at least 1.
        let lowest = siblings().map(|instance| instance.score).filter(|score| *score > 0).min();
        let score = (lowest.unwrap_or(0) / 2).max(1);
        let promotable = siblings().filter(|instance| instance.promoted || instance.score >= score).count();
        (local.id.to_owned(), Instances { running: siblings().count(), promotable, score })
    };
    instances.iter().filter(|instance| instance.node == node).map(count).collect()
}

/// Puts the node in standby, and stores the drain's record.
pub(super) fn begin(cib: &mut Cib, node: &str, record: &Drain) {
    records::set(cib, node, "standby", "on");
    // The end of an earlier standby must not end the drain.
    records::set(cib, node, STANDBY_REASON, "");
    records::write(cib, node, DRAIN, record);
}

/// Evaluates whether the services have left the node and run elsewhere.
pub(super) fn progress(view: &View, node: &str) -> Progress {
    let (Some(record), Some(state)) = (active_drain(&view.cib, node), view.node(node)) else {
        return Progress::Failed("its standby was ended meanwhile".to_owned());
    };
    let down = &view.down_services() - &record.down;
    if !view.cluster.observed.quorate {
        Progress::Waiting("this partition has no quorum".to_owned())
    } else if !state.active.is_empty() {
        let active = state.active.iter().map(|&primitive| view.cluster.config[primitive].name.as_str());
        Progress::Stuck(format!("{} did not stop on it", comma_list(active)))
    } else if down.is_empty() || record.complete {
        Progress::Reached(Duration::ZERO)
    } else {
        let failures = view.failures().into_iter().filter(|failure| down.contains(&failure.id));
        let causes: String =
            failures.map(|failure| format!("; {}", view.describe_failure(&failure))).collect();
        Progress::Stuck(format!("{} did not start elsewhere{causes}", comma_list(down)))
    }
}

/// Waits until the node's services run elsewhere, and then marks the drain as complete.
///
/// If they cannot, the drain fails and is undone by ending the standby. After a mere timeout it fails too, but the node
/// stays in standby.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    let reason = match follow(ctx, pace, |view| progress(view, node)).await? {
        Outcome::Reached => {
            return edit_if_under_way(ctx, node, |record, _| record.complete = true).await.map(drop);
        }
        Outcome::TimedOut(reason) => format!("{reason}; it stays in standby"),
        Outcome::Failed(reason) => {
            if edit_if_under_way(ctx, node, |_, cib| records::set(cib, node, "standby", "")).await? {
                // Only the failure of the drain is reported. If the return fails too, the status shows the node as
                // returning.
                let _ =
                    returning::complete(&background_ctx(&ctx.app), node, Pace::within(UNDO_TIMEOUT)).await;
                format!("{reason}; the drain was undone")
            } else {
                reason
            }
        }
    };
    Err(ctx.stop(messages::node_drain_failed(node, reason)))
}

/// Edits the drain's record and the CIB, and returns whether it did. A complete drain is left alone, because the
/// administrator may be working on the node.
async fn edit_if_under_way(ctx: &Ctx, node: &str, edit: impl Fn(&mut Drain, &mut Cib)) -> Done<bool> {
    let edit_cib = |cib: &mut Cib| {
        let Some(mut record) = active_drain(cib, node).filter(|record| !record.complete) else {
            return Ok(false);
        };
        edit(&mut record, cib);
        records::write(cib, node, DRAIN, &record);
        Ok(true)
    };
    update_cib(ctx, edit_cib).await
}

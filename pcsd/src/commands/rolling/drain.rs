//! `node drain`: standby for one node at a time, and only if the services survive it.

use super::follow::{Outcome, Pace, Progress, follow};
use super::gate::{self, Change, Kind, Known, Refusal, Step, Watch};
use super::records::{self, DRAIN, Drain, DrainStart, Instances, Reason, STANDBY_REASON};
use super::returning::{self, Hold};
use super::view::{Instance, View};
use super::{
    background_ctx, comma_list, error_summary, own_name, preferences, standby, timeout, update_cib,
    validate_watch,
};
use crate::commands::preview::Scenario;
use crate::commands::readiness::{main_causes, planned};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_readiness::{Site, text};
use rhapsody_rest::rolling::{NodeDrain, RollingReboot};
use rhapsody_scheduler::Cluster;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a drain that is rolled back waits for the services to return.
const UNDO_TIMEOUT: Duration = Duration::from_secs(120);
const STANDBY_ENDED: &str = "its standby was ended meanwhile";

/// A drain, by `node drain` or by a rolling reboot.
#[derive(Clone, Default)]
pub(super) struct Request {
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

/// Checks that the cluster survives without the node, and returns the drain's record, without its reason and start.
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
    let prediction = gate::readiness::without(view, site, node)?;
    let lost = text::unacknowledged(&prediction);
    if !lost.is_empty() && !force {
        let reason = format!("{} would stay down ({})", comma_list(lost), main_causes(&prediction));
        return Err(Refusal::forceable(reason));
    }

    let mut clones = count_clone_instances(view, node);
    // If the node is drained again before it has returned, its return must still wait for the earlier instances.
    if let Some(earlier_drain) = earlier_drain {
        clones.extend(earlier_drain.clones);
    }
    let accepted = prediction.acknowledged.into_keys().chain(prediction.lost);
    Ok(Drain {
        // A failed drain ends the standby unless it is complete. A standby that existed before must stay, so such a
        // drain counts as complete from the start.
        complete: is_in_standby,
        down: view.down_services().into_iter().chain(accepted).collect(),
        clones,
        ..Drain::default()
    })
}

/// Records the services that leave the node, and the problems that the cluster has with and without it.
pub(super) fn describe_start(view: &View, site: &Site, request: &Request, record: &Drain) -> DrainStart {
    let node = request.node.as_str();
    let mut drained = view.cib.clone();
    records::set(&mut drained, node, "standby", "on");
    // The other instances of a clone have been running all along.
    let moves = |instance: &Instance| {
        instance.node == node
            && (instance.promoted || view.cluster.config.clone_of(instance.primitive).is_none())
            && !record.down.contains(instance.id)
    };
    let moved = view.instances().filter(moves).map(|instance| instance.id.to_owned()).collect();
    DrainStart {
        is_for_reboot: request.is_for_reboot,
        force: request.force,
        known: Known::of(view, site, Some(&drained)),
        watch: Watch::new(view, moved, Some(node), request.watch_s),
        homes: view.placements().into_iter().filter(|placement| placement.node == node).collect(),
    }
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
    preferences::remove(cib, preferences::OF_DRAIN);
}

/// Evaluates whether the services have left the node and run elsewhere.
pub(super) fn progress(view: &View, node: &str) -> Progress {
    let (Some(record), Some(state)) = (active_drain(&view.cib, node), view.node(node)) else {
        return Progress::Failed(STANDBY_ENDED.to_owned());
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

/// Waits until the node's services run elsewhere and have passed the gate, and then marks the drain as complete.
///
/// If they do not, the drain fails and is undone. After a mere timeout it fails too, but the node stays in standby.
pub(super) async fn complete(ctx: &Ctx, node: &str, record: Drain, pace: Pace) -> Done {
    let fail = |reason: String| ctx.stop(messages::node_drain_failed(node, reason));
    let verdict = match follow(ctx, pace, |view| progress(view, node)).await? {
        Outcome::Reached => pass_gate(ctx, node, &record, pace).await?,
        Outcome::TimedOut(reason) => return Err(fail(format!("{reason}; it stays in standby"))),
        Outcome::Failed(reason) => Err(Refusal { reason, kind: Kind::ServiceFailed }),
    };
    let hold = if verdict.is_err() { Hold::prepare(ctx, node).await? } else { Hold::default() };
    // Returns the record as it is after this edit, or after that of a pcsd that came first.
    let conclude = |cib: &mut Cib| {
        if is_under_way(cib, node, &record) {
            match &verdict {
                Ok(()) => records::write(cib, node, DRAIN, &Drain { complete: true, ..record.clone() }),
                Err(refusal) => undo(cib, node, record.clone(), refusal, &hold),
            }
        }
        let stored = records::read::<Drain>(cib, node, DRAIN).filter(|stored| stored.reason == record.reason);
        Ok(stored.map(|stored| (stored, records::is_on(cib, node, "standby"))))
    };
    match update_cib(ctx, conclude).await? {
        Some((Drain { undone: Some(reason), .. }, _)) => {
            // The status shows the node as returning if this fails.
            let quiet = background_ctx(&ctx.app);
            match returning::complete(&quiet, node, Pace::within(UNDO_TIMEOUT)).await {
                Ok(()) => Err(fail(format!("{reason}; the drain was undone"))),
                Err(Stop) => {
                    Err(fail(format!("{reason}; the drain was undone, but {}", error_summary(&quiet))))
                }
            }
        }
        Some((_, true)) => verdict.map_err(|refusal| fail(refusal.reason)),
        _ => Err(fail(STANDBY_ENDED.to_owned())),
    }
}

async fn pass_gate(ctx: &Ctx, node: &str, record: &Drain, pace: Pace) -> Done<Result<(), Refusal>> {
    let mut step = Step { drained: Some(node.to_owned()), ..Step::default() };
    if let Some(DrainStart { force, known, watch, .. }) = record.start.clone() {
        step = Step { force, known: Some(known), watch: Some(watch.longer_by(pace.delay)), ..step };
    }
    // A pcsd without the command has nothing left to do once another one has completed the drain.
    let is_standing_in = !pace.delay.is_zero();
    let is_over = |view: &View| {
        let has_ended = active_drain(&view.cib, node).is_none();
        (has_ended || (is_standing_in && !is_under_way(&view.cib, node, record)))
            .then(|| STANDBY_ENDED.to_owned())
    };
    let verdict = gate::pass(ctx, &step, None, is_over).await?;
    if is_standing_in && active_drain(&View::read(ctx).await?.cib, node).is_some_and(|stored| stored.complete)
    {
        return Ok(Ok(()));
    }
    Ok(verdict)
}

/// Whether the drain of `record` may still be completed or undone. A complete drain is left alone, because the
/// administrator may be working on the node. But a pcsd of version 0.3.0 marks it as complete without any watch.
pub(super) fn is_under_way(cib: &Cib, node: &str, record: &Drain) -> bool {
    active_drain(cib, node).is_some_and(|stored| {
        let is_unwatched = stored.start.is_none() && record.start.is_some();
        stored.reason == record.reason && !record.complete && (!stored.complete || is_unwatched)
    })
}

/// Ends the standby of a drain that has failed. If a service has failed, the node's return moves the services back.
pub(super) fn undo(cib: &mut Cib, node: &str, mut record: Drain, refusal: &Refusal, hold: &Hold) {
    record.undone = Some(refusal.reason.clone());
    if let Some(start) = record.start.as_mut().filter(|_| refusal.kind != Kind::ServiceFailed) {
        start.homes.clear();
    }
    records::write(cib, node, DRAIN, &record);
    returning::begin(cib, node, hold);
}

//! `node drain`: standby for one node at a time, and only if the services survive it.

use super::follow::{Outcome, Pace, Progress, follow};
use super::notes::{self, DRAIN, Drain, Instances, REASONS, Reason};
use super::view::{Instance, View};
use super::{background, list, own_name, returning, standby, timeout};
use crate::commands::preview::Scenario;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_readiness::{Site, text};
use rhapsody_rest::rolling::NodeDrain;
use rhapsody_scheduler::Cluster;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long an undone drain waits for the services to be back.
const UNDO_TIME: Duration = Duration::from_secs(120);

pub(super) struct Request {
    pub node: String,
    pub reason: Reason,
    pub force: bool,
}

#[derive(Debug, PartialEq)]
pub(super) struct Refusal {
    pub reason: String,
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
            reason: standby::reason(ctx, params.reason, None)?,
            force: params.force_flags.force(),
        })
    }
}

impl Refusal {
    pub fn report(self, ctx: &Ctx, node: &str) -> Stop {
        let report = Report::error(messages::node_drain_failed(node, self.reason));
        ctx.fail(if self.is_forceable { report.forceable("FORCE") } else { report })
    }
}

pub async fn command(ctx: &Ctx, params: NodeDrain) -> Done {
    let pace = Pace::within(timeout(params.wait_timeout));
    let request = Request::new(ctx, params).await?;
    let is_wanted = |_: &View| ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned());
    run(ctx, &request, pace, is_wanted).await?;
    ctx.info(messages::node_drained(&request.node));
    Ok(())
}

pub async fn preview(ctx: &Ctx, _: &Cib, params: NodeDrain) -> Done<Scenario> {
    let request = Request::new(ctx, params).await?;
    let (view, node) = (View::read(ctx).await?, &request.node);
    view.require_member(ctx, node)?;
    if let Some(reason) = view.other_node_out(node, request.force) {
        ctx.warning(messages::node_drain_waits(node, reason));
        return Ok(Scenario::of(view.cib.clone()));
    }
    let (note, mut cib) = (checked(ctx, &view, &request).await?, view.cib.clone());
    begin(&mut cib, node, &note);
    Ok(Scenario::of(cib))
}

/// `obstacle` gives a reason to stop waiting for the node's turn.
pub(super) async fn run(
    ctx: &Ctx,
    request: &Request,
    pace: Pace,
    obstacle: impl Fn(&View) -> Option<String>,
) -> Done {
    let (node, mut has_probed) = (request.node.as_str(), false);
    let fail = |reason: String| ctx.stop(messages::node_drain_failed(node, reason));
    loop {
        let view = View::read(ctx).await?;
        view.require_member(ctx, node)?;
        if let Some(reason) = obstacle(&view) {
            return Err(fail(reason));
        }
        if notes::read::<Drain>(&view.cib, node, DRAIN).is_some() && notes::is_on(&view.cib, node, "standby")
        {
            return complete(ctx, node, pace).await;
        }
        let out = view.other_node_out(node, request.force);
        if out.is_none() && view.is_idle(ctx, pace.poll).await {
            if !std::mem::replace(&mut has_probed, true) {
                planned::probe(ctx).await;
                continue;
            }
            // Of two drains that begin together, only one changes this version of the configuration.
            let note = checked(ctx, &view, request).await?;
            if view.change(ctx, |cib| begin(cib, node, &note)).await? {
                return complete(ctx, node, pace).await;
            }
        }
        has_probed &= out.is_none();
        if Instant::now() >= pace.deadline {
            let reason = out.unwrap_or_else(|| "the cluster is not idle".to_owned());
            return Err(fail(format!("the time is up, and {reason}")));
        }
        tokio::time::sleep(pace.poll).await;
    }
}

async fn checked(ctx: &Ctx, view: &Arc<View>, request: &Request) -> Done<Drain> {
    let (site, view, node, force) =
        (planned::site(ctx).await, view.clone(), request.node.clone(), request.force);
    let note = simulate(ctx, move || Ok(check(&view, &site, &node, force))).await?;
    let reason = Reason { since: super::now(), ..request.reason.clone() };
    note.map(|note| Drain { reason, ..note }).map_err(|refusal| refusal.report(ctx, &request.node))
}

/// The node is drained in order to be stopped, so that is what is predicted.
pub(super) fn check(view: &View, site: &Site, node: &str, force: bool) -> Result<Drain, Refusal> {
    let refuse = |reason: String| Refusal { reason, is_forceable: false };
    if let Some(reason) = immovable(view, node) {
        return Err(refuse(reason));
    }
    let predicted = rhapsody_readiness::check_combination(&view.cib, site, &[format!("stop:{node}")]);
    let failure = predicted.map_err(refuse)?.failures.pop().unwrap_or_default();
    if !failure.quorate {
        return Err(refuse("the other nodes would have no quorum without it".to_owned()));
    }
    if let Some(other) = failure.down.iter().find(|other| *other != node) {
        let causes = list(failure.notes.iter().cloned().chain(failure.causes.iter().map(text::cause)));
        return Err(Refusal {
            reason: format!("{other} would be fenced or reset ({causes})"),
            is_forceable: false,
        });
    }
    let lost = text::unacknowledged(&failure);
    if !lost.is_empty() && !force {
        let causes: Vec<String> = failure.causes.iter().take(3).map(text::cause).collect();
        let reason = format!("{} would stay down ({})", list(lost), causes.join("; "));
        return Err(Refusal { reason, is_forceable: true });
    }
    let mut clones = clones(view, node);
    // A node that is drained again before it has returned still owes its instances.
    clones
        .extend(notes::read::<Drain>(&view.cib, node, DRAIN).into_iter().flat_map(|earlier| earlier.clones));
    Ok(Drain {
        reason: Reason::default(),
        // A standby that this drain has not made is not undone.
        complete: notes::is_on(&view.cib, node, "standby"),
        down: view.down().into_iter().chain(failure.acknowledged.into_keys()).collect(),
        clones,
    })
}

/// Why a standby would not stop what runs on the node.
pub(super) fn immovable(view: &View, node: &str) -> Option<String> {
    let (Cluster { config, observed, .. }, state) = (&view.cluster, view.node(node)?);
    let unmanaged = state.active.iter().filter(|&&unit| !observed[unit].managed);
    let unmanaged: BTreeSet<&str> = unmanaged.map(|&unit| config[unit].name.as_str()).collect();
    match () {
        () if config.settings.maintenance => Some("the cluster is in maintenance mode".to_owned()),
        () if state.maintenance => Some(format!("{node} is in maintenance")),
        () if unmanaged.is_empty() => None,
        () => Some(format!("the cluster does not manage {}", list(unmanaged))),
    }
}

fn clones(view: &View, node: &str) -> BTreeMap<String, Instances> {
    let all: Vec<Instance> =
        view.instances().filter(|it| view.cluster.config.clone_of(it.unit).is_some()).collect();
    let before = |own: &Instance| {
        let same = || all.iter().filter(|it| it.id == own.id);
        // Agents rank healthy replicas with similar scores, and give one that lags a far lower one.
        let lowest = same().map(|it| it.score).filter(|score| *score > 0).min();
        let score = (lowest.unwrap_or(0) / 2).max(1);
        let promotable = same().filter(|it| it.promoted || it.score >= score).count();
        (own.id.to_owned(), Instances { running: same().count(), promotable, score })
    };
    all.iter().filter(|it| it.node == node).map(before).collect()
}

pub(super) fn begin(cib: &mut Cib, node: &str, note: &Drain) {
    notes::set(cib, node, "standby", "on");
    // The end of an earlier standby must not end the drain.
    notes::set(cib, node, REASONS[0].1, "");
    notes::write(cib, node, DRAIN, note);
}

pub(super) fn judge(view: &View, node: &str) -> Progress {
    let note =
        notes::read::<Drain>(&view.cib, node, DRAIN).filter(|_| notes::is_on(&view.cib, node, "standby"));
    let (Some(note), Some(state)) = (note, view.node(node)) else {
        return Progress::Failed("its standby was ended meanwhile".to_owned());
    };
    let down = &view.down() - &note.down;
    if !view.cluster.observed.quorate {
        Progress::Waiting("this partition has no quorum".to_owned())
    } else if !state.active.is_empty() {
        let active = state.active.iter().map(|&unit| view.cluster.config[unit].name.as_str());
        Progress::Stuck(format!("{} did not stop on it", list(active)))
    } else if down.is_empty() || note.complete {
        Progress::Reached(Duration::ZERO)
    } else {
        let failures = view.failures().into_iter().filter(|(id, ..)| down.contains(id));
        let causes: String =
            failures.map(|(id, at, _)| format!("; {}", view.describe_failure(&id, &at))).collect();
        Progress::Stuck(format!("{} did not start elsewhere{causes}", list(down)))
    }
}

/// Waits for the services to arrive, and ends the standby if they do not.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    let reason = match follow(ctx, pace, |view| judge(view, node)).await? {
        Outcome::Reached => return finish(ctx, node, |note, _| note.complete = true).await.map(drop),
        Outcome::TimedOut(reason) => format!("{reason}; it stays in standby"),
        Outcome::Failed(reason) => {
            if finish(ctx, node, |_, cib| notes::set(cib, node, "standby", "")).await? {
                // Only the failure of the drain is reported. The status shows a node that is still returning.
                let _ = returning::complete(&background(&ctx.app), node, Pace::within(UNDO_TIME)).await;
                format!("{reason}; the drain was undone")
            } else {
                reason
            }
        }
    };
    Err(ctx.stop(messages::node_drain_failed(node, reason)))
}

/// Edits a drain that is still under way. Once it is complete, the administrator may be working on the node.
async fn finish(ctx: &Ctx, node: &str, edit: impl Fn(&mut Drain, &mut Cib)) -> Done<bool> {
    let edit = |cib: &mut Cib| {
        let note = notes::read::<Drain>(cib, node, DRAIN);
        let Some(mut note) = note.filter(|note| !note.complete && notes::is_on(cib, node, "standby")) else {
            return Ok(false);
        };
        edit(&mut note, cib);
        notes::write(cib, node, DRAIN, &note);
        Ok(true)
    };
    View::update(ctx, edit).await
}

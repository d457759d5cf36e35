//! Follows a drain whose standby is set, until it has ended or is undone. Any pcsd can do that from the record.

use super::{active_drain, undo};
use crate::follow::{Outcome, Pace, Progress, follow_for};
use crate::gate::{self, Kind, Refusal, Step};
use crate::records::{self, DRAIN, Drain, DrainStart, SET_BY_DRAIN, STANDBY_REASON};
use crate::returning::{self, Hold};
use crate::view::View;
use crate::{Ctx, Done, Stop};
use crate::{comma_list, update_cib};
use rhapsody_cib::{Cib, Score};
use rhapsody_reports::messages;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::Task;
use std::time::Duration;

/// How long a drain that is rolled back waits for the services to return.
const UNDO_TIMEOUT: Duration = Duration::from_secs(120);
const STANDBY_ENDED: &str = "its standby was ended meanwhile";

/// Evaluates whether the services have left the node and run elsewhere.
pub fn progress(view: &View, node: &str) -> Progress {
    let (Some(record), Some(state)) = (active_drain(&view.cib, node), view.node(node)) else {
        return Progress::Failed(STANDBY_ENDED.to_owned());
    };
    let down = &view.down_services() - &record.down;
    if !view.cluster.observed.quorate {
        Progress::Waiting("this partition has no quorum".to_owned())
    } else if !state.active.is_empty() {
        let active = state.active.iter().map(|&primitive| view.cluster.config[primitive].name.as_str());
        Progress::Stuck(format!("{} did not stop on it", comma_list(active)))
    } else if down.is_empty() || (record.complete && record.failed.is_none()) {
        Progress::Reached(Duration::ZERO)
    } else {
        let failures = view.failures().into_iter().filter(|failure| down.contains(&failure.id));
        let causes: String =
            failures.map(|failure| format!("; {}", view.describe_failure(&failure))).collect();
        let is_final = down.iter().any(|id| fails_again(view, id, record.reason.since));
        let reason = format!("{} did not start elsewhere{causes}", comma_list(down));
        if is_final { Progress::Failed(reason) } else { Progress::Stuck(reason) }
    }
}

/// Whether a promotion or a start has failed twice on a node, and the next one is not running. The cluster may repeat those
/// without end, and is then never idle.
fn fails_again(view: &View, id: &str, since: i64) -> bool {
    let Cluster { config, observed, .. } = &view.cluster;
    let is_trying = view.services().filter(|&primitive| config[primitive].name == id).any(|primitive| {
        observed[primitive].pending.is_some_and(|pending| matches!(pending.task, Task::Promote | Task::Start))
    });
    let has_failed_twice = |node: &str, task: &str| {
        let number =
            |prefix: &str| view.attribute(node, &format!("{prefix}-{id}#{task}_0"))?.parse::<i64>().ok();
        // A fatal failure has the count INFINITY, and the next node gets its try.
        number("fail-count").is_some_and(|count| (2..Score::INFINITY.0.into()).contains(&count))
            && number("last-failure").is_some_and(|time| time >= since)
    };
    !is_trying
        && config
            .nodes
            .iter()
            .any(|node| ["promote", "start"].iter().any(|task| has_failed_twice(&node.name, task)))
}

/// Why a drain has not succeeded.
enum Failure {
    Refused(Refusal),
    /// The services may still be on their way, so nothing is undone.
    TimedOut(String),
}

impl Failure {
    fn reason(&self) -> &str {
        match self {
            Failure::Refused(Refusal { reason, .. }) | Failure::TimedOut(reason) => reason,
        }
    }
}

/// Waits until the node's services run elsewhere and have passed the gate, and then marks the drain as complete.
///
/// If they do not, the drain is undone unless [`undo::obstacle`] forbids that. Otherwise it ends where it stands.
pub async fn complete(ctx: &Ctx, node: &str, mut record: Drain, pace: Pace) -> Done {
    let fail = |reason: String| ctx.stop(messages::node_drain_failed(node, reason));
    let verdict = watch(ctx, node, &mut record, pace).await?;
    // The command may have a longer timeout than the pcsd that stands in for it.
    if let (Err(Failure::TimedOut(reason)), true) = (&verdict, is_standing_in(pace)) {
        return Err(fail(reason.clone()));
    }
    let is_refused = matches!(verdict, Err(Failure::Refused(_)));
    let obstacle_in =
        |view: &View| undo::obstacle(view, node, &record).filter(|_| !ctx.is_planted("UndoesAfterPromotion"));
    let may_undo = is_refused && obstacle_in(&*ctx.view().await?).is_none();
    let hold = if may_undo { Some(Hold::prepare(ctx, node).await?) } else { None };

    // Returns the record as it is after this edit, or after that of a pcsd that came first.
    let conclude = |cib: &mut Cib| {
        let stored = |cib: &Cib| {
            records::read::<Drain>(cib, node, DRAIN).filter(|stored| stored.reason == record.reason)
        };
        let view = View::new(cib.clone(), ctx.now());
        let obstacle = obstacle_in(&view);
        let is_repaired = verdict.is_ok()
            && !is_standing_in(pace)
            && stored(cib).is_some_and(|stored| stored.failed.is_some());
        let is_open = is_under_way(cib, node, &record);
        match (&verdict, &hold) {
            (Err(Failure::Refused(refusal)), Some(hold)) if is_open && obstacle.is_none() => {
                undo::begin(cib, node, record.clone(), refusal, hold);
            }
            _ if is_open || is_repaired => {
                let failed = verdict.as_ref().err().map(|failure| failure.reason().to_owned());
                records::write(cib, node, DRAIN, &Drain { complete: true, failed, ..record.clone() });
                if records::get(cib, node, STANDBY_REASON) == Some(SET_BY_DRAIN) {
                    records::set(cib, node, STANDBY_REASON, "");
                }
            }
            _ => {}
        }
        // Once another pcsd has ended the drain, only a role explains the standby.
        let cause = if is_open { obstacle } else { undo::moved_role(&view, &record) };
        let standby = undo::describe_standby(&view, node, &record, cause.filter(|_| is_refused));
        Ok(stored(cib).map(|stored| (stored, records::is_on(cib, node, "standby").then_some(standby))))
    };
    match update_cib(ctx, conclude).await? {
        Some((Drain { undone: Some(reason), .. }, _)) => {
            ctx.show_wait(format!("Undoing the drain, because {reason}"));
            // The status shows the node as returning if this fails.
            let quiet = ctx.background();
            match returning::complete(&*quiet, node, Pace::within(ctx, UNDO_TIMEOUT)).await {
                Ok(()) => Err(fail(format!("{reason}; the drain was undone"))),
                Err(Stop) => {
                    Err(fail(format!("{reason}; the drain was undone, but {}", quiet.error_summary())))
                }
            }
        }
        Some((_, Some(standby))) => {
            verdict.map_err(|failure| fail(format!("{}; {standby}", failure.reason())))
        }
        _ => Err(fail(STANDBY_ENDED.to_owned())),
    }
}

fn is_standing_in(pace: Pace) -> bool {
    !pace.delay.is_zero()
}

/// Waits for the services, and watches them. The first failure starts the watch again, unless a role has moved.
async fn watch(ctx: &Ctx, node: &str, record: &mut Drain, pace: Pace) -> Done<Result<(), Failure>> {
    if let Err(failure) = await_services(ctx, node, record, pace).await? {
        return Ok(Err(failure));
    }
    let watched_since = ctx.instant();
    let Err(refusal) = pass_gate(ctx, node, record, pace).await? else { return Ok(Ok(())) };
    let is_first = !record.complete && record.start.as_ref().is_some_and(|start| !start.is_second_watch);
    if refusal.kind != Kind::ServiceFailed
        || !is_first
        || undo::moved_role(&*ctx.view().await?, record).is_some()
    {
        return Ok(Err(Failure::Refused(refusal)));
    }

    // All that fails until the services are back counts as the first failure. Every pcsd must find that moment soon.
    let recovery = Pace { deadline: pace.deadline + ctx.since(watched_since), delay: Duration::ZERO, ..pace };
    if let Err(failure) = await_services(ctx, node, record, recovery).await? {
        return Ok(Err(failure));
    }
    record.start = update_cib(ctx, |cib| Ok(restart_watch(cib, node, record, ctx.now()))).await?;
    ctx.warning(messages::service_at_risk(format!("The watch has begun again, because {}", refusal.reason)));
    Ok(pass_gate(ctx, node, record, pace).await?.map_err(Failure::Refused))
}

async fn await_services(ctx: &Ctx, node: &str, record: &Drain, pace: Pace) -> Done<Result<(), Failure>> {
    // A service that is down anyway must still stop on the node.
    let view = ctx.view().await?;
    let unrelated = record.down.iter().filter(|id| !view.is_active_on(id, node)).cloned().collect();
    Ok(match follow_for(ctx, pace, crate::Awaited::AllBut(unrelated), |view| progress(view, node)).await? {
        Outcome::Reached => Ok(()),
        Outcome::TimedOut(reason) => Err(Failure::TimedOut(reason)),
        Outcome::Failed(reason) => Err(Failure::Refused(Refusal { reason, kind: Kind::ServiceFailed })),
    })
}

/// Stores the second watch, unless another pcsd has done so. Returns what the gate is to use.
fn restart_watch(cib: &mut Cib, node: &str, record: &Drain, now: i64) -> Option<DrainStart> {
    let stored = records::read::<Drain>(cib, node, DRAIN).filter(|stored| stored.reason == record.reason);
    if let Some(start) = stored.and_then(|stored| stored.start).filter(|start| start.is_second_watch) {
        return Some(start);
    }
    let start = record.start.clone()?;
    let watch = start.watch.clone().restarted(&View::new(cib.clone(), now));
    let start = Some(DrainStart { watch, is_second_watch: true, ..start });
    if is_under_way(cib, node, record) {
        records::write(cib, node, DRAIN, &Drain { start: start.clone(), ..record.clone() });
    }
    start
}

async fn pass_gate(ctx: &Ctx, node: &str, record: &Drain, pace: Pace) -> Done<Result<(), Refusal>> {
    let mut step = Step { drained: Some(node.to_owned()), ..Step::default() };
    if let Some(DrainStart { force, known, watch, .. }) = record.start.clone() {
        step = Step { force, known: Some(known), watch: Some(watch.longer_by(pace.delay)), ..step };
    }
    // A pcsd without the command has nothing left to do once another one has completed the drain.
    let is_standing_in = is_standing_in(pace);
    let is_over = |view: &View| {
        let has_ended = active_drain(&view.cib, node).is_none();
        (has_ended || (is_standing_in && !is_under_way(&view.cib, node, record)))
            .then(|| STANDBY_ENDED.to_owned())
    };
    let verdict = gate::pass(ctx, &step, None, is_over).await?;
    if is_standing_in && active_drain(&ctx.view().await?.cib, node).is_some_and(|stored| stored.complete) {
        return Ok(Ok(()));
    }
    Ok(verdict)
}

/// Whether the drain of `record` may still be completed or undone. A complete drain is left alone, because the
/// administrator may be working on the node. But a record that 0.3.0 has stored is complete without any watch.
pub fn is_under_way(cib: &Cib, node: &str, record: &Drain) -> bool {
    active_drain(cib, node).is_some_and(|stored| {
        let is_unwatched = stored.start.is_none() && record.start.is_some();
        stored.reason == record.reason && !record.complete && (!stored.complete || is_unwatched)
    })
}

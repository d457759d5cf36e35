//! Follows a drain whose standby is set, until it is complete or undone. Any pcsd can do that from the record.

use super::active_drain;
use crate::follow::{Outcome, Pace, Progress, follow};
use crate::gate::{self, Kind, Refusal, Step};
use crate::records::{self, DRAIN, Drain, DrainStart};
use crate::returning::{self, Hold};
use crate::view::View;
use crate::{Ctx, Done, Stop};
use crate::{comma_list, update_cib};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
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
pub async fn complete(ctx: &Ctx, node: &str, record: Drain, pace: Pace) -> Done {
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
            let quiet = ctx.background();
            match returning::complete(&*quiet, node, Pace::within(ctx, UNDO_TIMEOUT)).await {
                Ok(()) => Err(fail(format!("{reason}; the drain was undone"))),
                Err(Stop) => {
                    Err(fail(format!("{reason}; the drain was undone, but {}", quiet.error_summary())))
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
    if is_standing_in && active_drain(&ctx.view().await?.cib, node).is_some_and(|stored| stored.complete) {
        return Ok(Ok(()));
    }
    Ok(verdict)
}

/// Whether the drain of `record` may still be completed or undone. A complete drain is left alone, because the
/// administrator may be working on the node. But a pcsd of version 0.3.0 marks it as complete without any watch.
pub fn is_under_way(cib: &Cib, node: &str, record: &Drain) -> bool {
    active_drain(cib, node).is_some_and(|stored| {
        let is_unwatched = stored.start.is_none() && record.start.is_some();
        stored.reason == record.reason && !record.complete && (!stored.complete || is_unwatched)
    })
}

/// Ends the standby of a drain that has failed. If a service has failed, the node's return moves the services back.
pub fn undo(cib: &mut Cib, node: &str, mut record: Drain, refusal: &Refusal, hold: &Hold) {
    record.undone = Some(refusal.reason.clone());
    if let Some(start) = record.start.as_mut().filter(|_| refusal.kind != Kind::ServiceFailed) {
        start.homes.clear();
    }
    records::write(cib, node, DRAIN, &record);
    returning::begin(cib, node, hold);
}

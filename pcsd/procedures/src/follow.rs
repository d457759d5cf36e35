//! Polls the cluster until it reaches a state, fails or times out.

use super::view::View;
use crate::{Awaited, Ctx, Done, Settling};
use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};
use std::time::Duration;
use std::time::Instant;

/// How long a stuck state must last. An idle cluster may still be waiting for an attribute that an agent has just set.
const GRACE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How one view of the cluster compares with the awaited state.
#[derive(Debug, PartialEq)]
pub enum Progress {
    /// The state is not reached yet. The text says what is missing.
    Waiting(String),
    /// The state is reached. This is final if the cluster is idle and it still holds after this time.
    Reached(Duration),
    /// The state cannot be reached. This is final if the cluster is idle and it still holds after [`GRACE`].
    Stuck(String),
    /// The work has failed. This is final at once.
    Failed(String),
}

/// How a wait has ended. The texts are reasons for the user.
pub enum Outcome {
    Reached,
    Failed(String),
    TimedOut(String),
}

impl Outcome {
    /// Returns the reason, if the state was not reached.
    pub(crate) fn into_failure(self) -> Option<String> {
        match self {
            Outcome::Reached => None,
            Outcome::Failed(reason) | Outcome::TimedOut(reason) => Some(reason),
        }
    }
}

/// The deadline and the polling interval of a wait.
#[derive(Clone, Copy)]
pub struct Pace {
    pub deadline: Instant,
    pub poll: Duration,
    /// Added to each time for which a state must hold.
    pub delay: Duration,
}

impl Pace {
    pub fn within(ctx: &Ctx, timeout: Duration) -> Pace {
        Pace { deadline: ctx.instant() + timeout, poll: POLL_INTERVAL, delay: Duration::ZERO }
    }
}

/// The first time that a kind of progress was seen on an idle cluster.
#[derive(Clone, Copy)]
struct Sighting {
    kind: Discriminant<Progress>,
    at: Instant,
}

/// Evaluates each new view of the cluster until its [`Progress`] is final or the deadline has passed.
/// A cluster in which only crash loops are left counts as idle.
pub async fn follow(ctx: &Ctx, pace: Pace, evaluate: impl FnMut(&View) -> Progress) -> Done<Outcome> {
    follow_for(ctx, pace, Awaited::AllBut(BTreeSet::new()), evaluate).await
}

/// Like [`follow`], and it waits only for the `awaited` primitives.
pub(crate) async fn follow_for(
    ctx: &Ctx,
    pace: Pace,
    awaited: Awaited,
    mut evaluate: impl FnMut(&View) -> Progress,
) -> Done<Outcome> {
    let mut settling = Settling::new(awaited);
    let mut first_seen: Option<Sighting> = None;
    loop {
        let read_began = ctx.instant();
        let view = ctx.view().await?;
        // Pause at least as long as the read took, so that a large CIB is read less often.
        let next_poll = ctx.instant() + pace.poll.max(ctx.since(read_began));

        let progress = evaluate(&view);
        let kind = discriminant(&progress);
        first_seen = first_seen.filter(|sighting| sighting.kind == kind);
        match &progress {
            Progress::Waiting(missing) => ctx.show_wait(format!("Waiting, because {missing}")),
            _ => ctx.show_wait(view.describe_activity()),
        }
        let (hold, missing) = match &progress {
            Progress::Failed(reason) => return Ok(Outcome::Failed(reason.clone())),
            Progress::Waiting(missing) => (None, missing.as_str()),
            Progress::Reached(hold) => (Some(*hold + pace.delay), "the cluster is not idle"),
            Progress::Stuck(reason) => (Some(GRACE + pace.delay), reason.as_str()),
        };

        // `hold` is how long this kind of progress must last to be final. That time begins when it is first seen on an
        // idle cluster, and begins again if the kind changes. Once the time has passed, the cluster must be idle again.
        // It may be busy in between.
        if let Some(hold) = hold
            && first_seen.is_none_or(|sighting| ctx.since(sighting.at) >= hold)
            && settling.is_over(ctx, &view, pace.poll).await?
        {
            let sighting = first_seen.get_or_insert(Sighting { kind, at: ctx.instant() });
            if ctx.since(sighting.at) >= hold {
                return Ok(match progress {
                    Progress::Stuck(reason) => Outcome::Failed(reason),
                    _ => Outcome::Reached,
                });
            }
        }
        if ctx.instant() >= pace.deadline {
            return Ok(Outcome::TimedOut(format!("the time is up, and {missing}")));
        }
        ctx.pause(next_poll.saturating_duration_since(ctx.instant())).await;
    }
}

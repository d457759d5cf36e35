//! Polls the cluster until it reaches a state, fails or times out.

use super::view::View;
use crate::commands::{Ctx, Done};
use std::mem::discriminant;
use std::time::Duration;
use tokio::time::Instant;

/// How long a stuck state must last. An idle cluster may still be waiting for an attribute that an agent has just set.
pub const GRACE: Duration = Duration::from_secs(3);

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

pub enum Outcome {
    Reached,
    Failed(String),
    TimedOut(String),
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
    pub fn within(timeout: Duration) -> Pace {
        Pace { deadline: Instant::now() + timeout, poll: Duration::from_millis(200), delay: Duration::ZERO }
    }
}

/// Evaluates each new view of the cluster until its [`Progress`] is final or the deadline has passed.
pub async fn follow(ctx: &Ctx, pace: Pace, mut evaluate: impl FnMut(&View) -> Progress) -> Done<Outcome> {
    // The kind of progress that was first seen on an idle cluster, and when.
    let mut held = None;
    loop {
        let began = Instant::now();
        let view = View::read(ctx).await?;
        // A large CIB is read less often.
        let next = Instant::now() + pace.poll.max(began.elapsed());
        let progress = evaluate(&view);
        held = held.filter(|(kind, _)| *kind == discriminant(&progress));
        let (hold, missing) = match &progress {
            Progress::Failed(reason) => return Ok(Outcome::Failed(reason.clone())),
            Progress::Waiting(missing) => (None, missing.as_str()),
            Progress::Reached(hold) => (Some(*hold + pace.delay), "the cluster is not idle"),
            Progress::Stuck(reason) => (Some(GRACE + pace.delay), reason.as_str()),
        };
        if let Some(hold) = hold
            && held.is_none_or(|(_, since): (_, Instant)| since.elapsed() >= hold)
            && view.is_idle(ctx, pace.poll).await
            && held.get_or_insert((discriminant(&progress), Instant::now())).1.elapsed() >= hold
        {
            return Ok(match progress {
                Progress::Stuck(reason) => Outcome::Failed(reason),
                _ => Outcome::Reached,
            });
        }
        if Instant::now() >= pace.deadline {
            return Ok(Outcome::TimedOut(format!("the time is up, and {missing}")));
        }
        tokio::time::sleep_until(next).await;
    }
}

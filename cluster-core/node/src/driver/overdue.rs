//! Notices an executor that has stalled.
//!
//! The executor reports the end of every run, also of one that hangs in the kernel. If it is late nevertheless, nothing
//! is monitored on this node, and nothing can be stopped.

use super::{Driver, Effect};
use crate::coverage::cover;
use std::collections::BTreeMap;

/// Added to a run's time limit before its report counts as late.
const GRACE_MS: u64 = 10_000;
/// A second wait, because this process may have stalled as well, and the result may be on its way.
const RECHECK_MS: u64 = 2_000;

/// The runs of agents that the executor has yet to report, by id.
#[derive(Default)]
pub(super) struct Runs(BTreeMap<u64, Run>);

struct Run {
    /// The time limit, including [`GRACE_MS`].
    limit_ms: u64,
    /// When the run enters its next stage.
    due_ms: u64,
    stage: Stage,
}

#[derive(PartialEq)]
enum Stage {
    Awaited,
    /// The time limit has passed, and [`RECHECK_MS`] is running.
    Late,
    /// The executor was replaced because of this run.
    ExecutorReplaced,
}

impl Runs {
    pub fn deadline(&self) -> Option<u64> {
        self.0.values().map(|run| run.due_ms).min()
    }

    fn add(&mut self, now_ms: u64, id: u64, limit_ms: u64) {
        let limit_ms = limit_ms.saturating_add(GRACE_MS);
        self.0.insert(id, Run { limit_ms, due_ms: now_ms.saturating_add(limit_ms), stage: Stage::Awaited });
    }

    /// Moves the first overdue run to its next stage, and returns the effect that this needs.
    fn escalate_overdue(&mut self, now_ms: u64) -> Option<Effect> {
        let (&id, run) = self.0.iter_mut().find(|(_, run)| now_ms >= run.due_ms)?;
        match run.stage {
            Stage::Awaited => {
                (run.stage, run.due_ms) = (Stage::Late, now_ms + RECHECK_MS);
                None
            }
            Stage::Late => {
                // The next executor gets the full time limit to report each run.
                for run in self.0.values_mut() {
                    run.due_ms = run.due_ms.max(now_ms.saturating_add(run.limit_ms));
                    if run.stage == Stage::Late {
                        run.stage = Stage::ExecutorReplaced;
                    }
                }
                cover!(StalledExecutorReplaced);
                Some(Effect::ReplaceExecutor(id))
            }
            Stage::ExecutorReplaced => self.0.remove(&id).map(|_| Effect::GiveUp(id)),
        }
    }
}

impl Driver {
    /// Records that the executor was given a run, which it kills after `limit_ms` at the latest.
    pub fn on_run_sent(&mut self, now_ms: u64, id: u64, limit_ms: u64) {
        self.runs.add(now_ms, id, limit_ms);
    }

    /// Records that the executor has reported the end of a run.
    pub fn on_run_reported(&mut self, id: u64) {
        self.runs.0.remove(&id);
    }

    pub(super) fn check_runs(&mut self) {
        self.effects.extend(self.runs.escalate_overdue(self.now.mono_ms));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_executor_is_replaced_once_and_then_the_run_is_lost() {
        let mut runs = Runs::default();
        let (short_run, long_run) = (1, 2);
        let (short_limit_ms, long_limit_ms) = (7_000, 92_000);
        runs.add(0, short_run, short_limit_ms);
        runs.add(0, long_run, long_limit_ms);
        let late_at = short_limit_ms + GRACE_MS;
        assert_eq!(runs.deadline(), Some(late_at));
        assert!(runs.escalate_overdue(late_at - 1).is_none());

        // The whole machine may have paused, so even a very late run is checked once more.
        let resumed_at = 60_000;
        assert!(runs.escalate_overdue(resumed_at).is_none());
        let replaced_at = resumed_at + RECHECK_MS;
        assert_eq!(runs.deadline(), Some(replaced_at));
        assert!(
            matches!(runs.escalate_overdue(replaced_at), Some(Effect::ReplaceExecutor(id)) if id == short_run)
        );

        let lost_at = replaced_at + short_limit_ms + GRACE_MS;
        assert!(runs.escalate_overdue(lost_at - 1).is_none());
        assert_eq!(runs.deadline(), Some(lost_at));
        assert!(matches!(runs.escalate_overdue(lost_at), Some(Effect::GiveUp(id)) if id == short_run));
        assert_eq!(runs.deadline(), Some(replaced_at + long_limit_ms + GRACE_MS));
    }
}

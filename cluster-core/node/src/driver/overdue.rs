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

#[derive(Default)]
pub(super) struct Runs(BTreeMap<u64, Run>);

struct Run {
    limit_ms: u64,
    due_ms: u64,
    stage: Stage,
}

#[derive(PartialEq)]
enum Stage {
    Awaited,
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
    fn overdue(&mut self, now_ms: u64) -> Option<Effect> {
        let (&id, run) = self.0.iter_mut().find(|(_, run)| now_ms >= run.due_ms)?;
        match run.stage {
            Stage::Awaited => {
                (run.stage, run.due_ms) = (Stage::Late, now_ms + RECHECK_MS);
                None
            }
            Stage::Late => {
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
    /// Notes that the executor was given a run, which it kills after `limit_ms` at the latest.
    pub fn on_run_sent(&mut self, now_ms: u64, id: u64, limit_ms: u64) {
        self.runs.add(now_ms, id, limit_ms);
    }

    /// Notes that the executor has reported the end of a run.
    pub fn on_run_reported(&mut self, id: u64) {
        self.runs.0.remove(&id);
    }

    pub(super) fn check_runs(&mut self) {
        self.effects.extend(self.runs.overdue(self.now.mono_ms));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_executor_is_replaced_once_and_then_the_run_is_lost() {
        let mut runs = Runs::default();
        runs.add(0, 1, 7000);
        runs.add(0, 2, 92_000);
        assert!(runs.deadline() == Some(17_000) && runs.overdue(16_999).is_none());
        // The whole machine may have paused.
        assert!(runs.overdue(60_000).is_none() && runs.deadline() == Some(62_000));
        assert!(matches!(runs.overdue(62_000), Some(Effect::ReplaceExecutor(1))));
        assert!(runs.overdue(78_999).is_none() && runs.deadline() == Some(79_000));
        assert!(matches!(runs.overdue(79_000), Some(Effect::GiveUp(1))));
        assert_eq!(runs.deadline(), Some(164_000));
    }
}

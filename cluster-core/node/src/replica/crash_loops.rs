//! Notices the services that keep failing, so that they take no slot from sound ones. Each member follows the results,
//! because it may become the DC. A fail count would not do: it has no times, and cleanups reset it.

use super::entry::Outcome;
use crate::ocf::Task;
use crate::resources::base;
use std::collections::BTreeMap;

/// A service is in a crash loop once it has failed twice within this time, and until it has run for as long. The
/// duration of its own operations does not count.
const WINDOW_MS: u64 = 10 * 60_000;

/// The primitives that have failed recently.
#[derive(Default)]
pub(crate) struct CrashLoops(BTreeMap<String, Streak>);

struct Streak {
    is_loop: bool,
    /// It has not started since its last failure, so it may be waiting for its turn.
    is_down: bool,
    failed_at: u64,
    /// When its last failure or start has ended.
    quiet_since: u64,
}

impl Streak {
    fn has_ended(&self, at: u64) -> bool {
        at > self.quiet_since + WINDOW_MS && !(self.is_loop && self.is_down)
    }
}

impl CrashLoops {
    pub(super) fn record(&mut self, outcome: &Outcome, now: u64) {
        let (record, id) = (&outcome.record, base(&outcome.resource.id));
        let is_probe = record.task == Task::Monitor && record.interval_ms == 0;
        let began_at = now.saturating_sub(record.exec_ms);
        if outcome.failed && record.has_failed() && record.task.is_recorded() && !is_probe {
            self.0.retain(|_, streak| !streak.has_ended(began_at));
            let is_loop = self.0.contains_key(id);
            self.0.insert(id.to_owned(), Streak { is_loop, is_down: true, failed_at: now, quiet_since: now });
        } else if matches!(record.task, Task::Start | Task::Promote)
            && let Some(streak) = self.0.get_mut(id).filter(|streak| !streak.has_ended(began_at))
        {
            (streak.is_down, streak.quiet_since) = (false, now);
        }
    }

    /// When each primitive in a crash loop has failed last.
    pub fn last_failures(&self, now: u64) -> BTreeMap<String, u64> {
        let loops = self.0.iter().filter(|(_, streak)| streak.is_loop && !streak.has_ended(now));
        loops.map(|(id, streak)| (id.clone(), streak.failed_at)).collect()
    }

    pub(super) fn retain(&mut self, is_configured: impl Fn(&str) -> bool) {
        self.0.retain(|id, _| is_configured(id));
    }
}

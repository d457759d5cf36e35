//! Decides whether the end time of a record has come, without trusting the clock of any one node.

use crate::Ctx;
use crate::records::Reason;
use crate::view::View;
use std::time::Duration;
use std::time::Instant;

/// While the clocks disagree, they are read again after this time.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Clocks that differ by no more than this agree.
const SKEW_MAX_S: i64 = 2;

/// The records with an end time that this pcsd has seen.
#[derive(Default)]
pub struct Clock {
    records: Vec<Record>,
}

struct Record {
    reason: Reason,
    first_seen: Instant,
    asked_at: Option<Instant>,
    passed_at: Option<Instant>,
}

impl Clock {
    /// Begins to count the time of the new records, and forgets those that are gone.
    pub fn track(&mut self, ctx: &Ctx, reasons: &[&Reason]) {
        self.records.retain(|record| reasons.contains(&&record.reason));
        for &reason in reasons {
            if self.records.iter().all(|record| record.reason != *reason) {
                let (reason, first_seen) = (reason.clone(), ctx.instant());
                self.records.push(Record { reason, first_seen, asked_at: None, passed_at: None });
            }
        }
    }

    /// For how long the time of a tracked record has been up.
    pub async fn lateness(&mut self, ctx: &Ctx, view: &View, reason: &Reason) -> Option<Duration> {
        let until = reason.until.filter(|until| *until <= ctx.now())?;
        let record = self.records.iter_mut().find(|record| record.reason == *reason)?;
        if record.passed_at.is_none() && record.asked_at.is_none_or(|at| ctx.since(at) >= RETRY_INTERVAL) {
            let members: Vec<String> = view.members().map(str::to_owned).collect();
            let clocks = ctx.clocks(&members).await;
            record.asked_at = Some(ctx.instant());
            if ctx.is_planted("TrustsOwnClock")
                || has_passed(reason.since, until, &clocks, members.len(), ctx.since(record.first_seen))
            {
                record.passed_at = record.asked_at;
            }
        }
        Some(ctx.since(record.passed_at?))
    }
}

/// `clocks` has the time of each member that answered. `counted` is how long this pcsd has known the record, by a clock
/// that is never set.
fn has_passed(since: i64, until: i64, clocks: &[i64], members: usize, counted: Duration) -> bool {
    let agreeing = clocks.iter().filter(|time| time.saturating_add(SKEW_MAX_S) >= until).count();
    let has_counted = counted.as_secs() as i64 >= until.saturating_sub(since);
    agreeing == members || (has_counted && agreeing * 2 > clocks.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3600;

    /// Whether a timer of one hour, which three members have set at the time 0, has ended.
    fn ends(clocks: &[i64], counted_s: i64) -> bool {
        has_passed(0, HOUR, clocks, 3, Duration::from_secs(counted_s as u64))
    }

    #[test]
    fn one_clock_that_is_ahead_ends_nothing() {
        assert!(!ends(&[2 * HOUR, 5, 5], 5));
        assert!(!ends(&[2 * HOUR], 5), "the other nodes do not answer");
    }

    #[test]
    fn a_timer_from_a_clock_that_is_behind_runs_for_its_whole_time() {
        assert!(!ends(&[5, 2 * HOUR, 2 * HOUR], 5));
        assert!(ends(&[HOUR, 3 * HOUR, 3 * HOUR], HOUR));
    }

    #[test]
    fn a_timer_ends_after_a_restart_of_pcsd_and_without_some_nodes() {
        assert!(ends(&[HOUR, HOUR, HOUR - 1], 0));
        assert!(ends(&[HOUR], HOUR));
        assert!(ends(&[HOUR, HOUR, 0], HOUR));
    }
}

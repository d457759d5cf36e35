//! The last result of each duty, for the status and the metrics.

use super::table::DUTIES;
use super::{Duties, Id};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::{Duration, Instant};

/// The pause after a panic doubles from the first of these to the second.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// Panics count as a series unless this time lies between them. A new state may take some good steps before it panics again.
const SERIES_GAP: Duration = Duration::from_secs(300);
/// A duty keeps failing after this many panics in a series, or once its steps have had errors for this long.
const PANICS_MAX: u32 = 3;
const ERRORS_TIME_MAX: Duration = Duration::from_secs(60);
const ERROR_CHARS_MAX: usize = 300;
/// The text of a panic may quote a secret.
const PANIC: &str = "internal error; see the log of rhapsody-pcsd";
const HANG: &str = "its step does not end";

#[derive(Default)]
pub(super) struct History {
    /// The time of the last result.
    at: Option<Instant>,
    error: Option<String>,
    errors_since: Option<Instant>,
    /// The length of the series, and the time of its last panic.
    panics: Option<(u32, Instant)>,
}

impl History {
    /// Returns whether the result differs from the last.
    pub fn record_step(&mut self, error: Option<String>, now: Instant) -> bool {
        let error =
            error.map(|text| text.replace(char::is_control, " ").chars().take(ERROR_CHARS_MAX).collect());
        self.at = Some(now);
        self.errors_since = error.as_ref().map(|_| self.errors_since.unwrap_or(now));
        std::mem::replace(&mut self.error, error) != self.error
    }

    pub fn record_panic(&mut self, now: Instant) {
        self.panics = Some((self.recent_panics(now).saturating_add(1), now));
        self.record_step(Some(PANIC.to_owned()), now);
    }

    pub fn record_hang(&mut self, now: Instant) {
        self.record_step(Some(HANG.to_owned()), now);
    }

    fn recent_panics(&self, now: Instant) -> u32 {
        self.panics.filter(|(_, at)| now - *at < SERIES_GAP).map_or(0, |(count, _)| count)
    }

    pub fn pause_left(&self, now: Instant) -> Duration {
        let pause = |count: u32| PAUSE_MIN.saturating_mul(2_u32.saturating_pow(count - 1)).min(PAUSE_MAX);
        self.panics.map_or(Duration::ZERO, |(count, at)| at + pause(count) - now)
    }

    /// The reason, if the duty keeps failing.
    fn lasting_failure(&self, now: Instant) -> Option<&str> {
        let has_lasted =
            self.errors_since.zip(self.at).is_some_and(|(first, last)| last - first >= ERRORS_TIME_MAX);
        let error = self.error.as_deref().filter(|error| has_lasted || *error == HANG);
        error.or((self.recent_panics(now) >= PANICS_MAX).then_some(PANIC))
    }
}

pub struct LastResult {
    pub name: &'static str,
    /// It is `None` during the first step.
    pub age: Option<Duration>,
    pub error: Option<String>,
    pub keeps_failing: bool,
}

impl Duties {
    /// Records the result of a job, for a duty that takes no further steps.
    pub fn record(&self, id: Id, error: Option<String>) {
        self.history(id).record_step(error, Instant::now());
    }

    pub fn last_result(&self, id: Id) -> LastResult {
        let history = self.history(id);
        let lasting = history.lasting_failure(Instant::now());
        LastResult {
            name: DUTIES[id as usize].name,
            age: history.at.map(|at| at.elapsed()),
            error: lasting.or(history.error.as_deref()).map(str::to_owned),
            keeps_failing: lasting.is_some(),
        }
    }

    pub fn last_results(&self) -> impl Iterator<Item = LastResult> {
        DUTIES.iter().map(|duty| self.last_result(duty.id))
    }

    /// The duties that keep failing, with their reasons.
    pub fn failing(&self) -> BTreeMap<String, String> {
        let failing = self.last_results().filter(|result| result.keeps_failing);
        failing.filter_map(|result| Some((result.name.to_owned(), result.error?))).collect()
    }

    /// Adds a section to a full status, before `Tickets:`, because scripts read the later sections to the end of the text.
    pub fn add_to_status(&self, status: &mut String, paths: &rhapsody_host::Paths) {
        // `rhapsody-pcsd --stdio` runs no duties.
        if self.last_results().all(|result| result.age.is_none()) {
            return;
        }
        let mut failures = String::new();
        for LastResult { name, age, error, .. } in self.last_results() {
            if let Some((age, error)) = age.zip(error) {
                let _ = writeln!(failures, "  {name}: failed, {} s ago: {error}", age.as_secs());
            }
        }
        // Many duties have nothing to do in a given cluster, so none is said to work.
        let state = if failures.is_empty() { "no errors" } else { "errors" };
        let [permissions, hosts] = [Id::SyncPermissions, Id::SyncHosts].map(|id| DUTIES[id as usize].name);
        let is_on = crate::local::sync_options::is_on(paths);
        let off = if is_on { String::new() } else { format!("; {permissions} and {hosts} are off") };
        let section = format!("\nDuties (this node): {state}{off}\n{failures}");
        status.insert_str(status.rfind("\nTickets:\n").unwrap_or(status.len()), &section);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_a_lasting_failure_only_after_a_minute_without_a_success() {
        let (mut history, start) = (History::default(), Instant::now());
        let mut step = |seconds, error: Option<&str>| {
            let now = start + Duration::from_secs(seconds);
            history.record_step(error.map(str::to_owned), now);
            history.lasting_failure(now).is_some()
        };
        let steps = [(0, Some("a")), (50, None), (70, Some("a")), (130, Some("b")), (131, None)];
        assert_eq!(steps.map(|(seconds, error)| step(seconds, error)), [false, false, false, true, false]);
    }

    #[test]
    fn the_pause_grows_with_each_panic_even_if_good_steps_lie_between_them() {
        let (mut history, now) = (History::default(), Instant::now());
        let mut panic = |_| {
            history.record_panic(now);
            history.record_step(None, now);
            (history.pause_left(now).as_millis(), history.lasting_failure(now).is_some())
        };
        let results: Vec<_> = (0..100).map(&mut panic).collect();
        assert_eq!(results[..3], [(250, false), (500, false), (1000, true)]);
        assert_eq!(results[99], (30_000, true));
        assert_eq!(history.lasting_failure(now + SERIES_GAP), None);
    }
}

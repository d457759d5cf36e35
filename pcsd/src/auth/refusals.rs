//! Logs refused logins with their user and address, at a limited rate.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The most lines in a minute. Further refusals are only counted.
const LINES_MAX: u32 = 20;
const MINUTE: Duration = Duration::from_secs(60);
const NAME_CHARS_MAX: usize = 32;

/// The log of refused logins.
#[derive(Default)]
pub struct Refusals(Mutex<Option<Counters>>);

struct Counters {
    minute_began: Instant,
    /// The refusals in the current minute, logged or not.
    in_minute: u32,
    /// The refusals since the last line, which the next line mentions.
    suppressed: u64,
}

impl Refusals {
    pub fn log(&self, user: &str, from: &str) {
        if let Some(line) = self.record(user, from, Instant::now()) {
            tracing::warn!("{line}");
        }
    }

    /// Counts a refusal, and returns its line unless the limit is reached.
    fn record(&self, user: &str, from: &str, now: Instant) -> Option<String> {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let counters = guard.get_or_insert(Counters { minute_began: now, in_minute: 0, suppressed: 0 });
        if now - counters.minute_began >= MINUTE {
            counters.minute_began = now;
            counters.in_minute = 0;
        }
        counters.in_minute += 1;
        if counters.in_minute > LINES_MAX {
            counters.suppressed += 1;
            return None;
        }
        let suppressed_note = match std::mem::take(&mut counters.suppressed) {
            0 => String::new(),
            count => format!(" ({count} earlier refusals were not logged)"),
        };
        Some(format!("login of {} from {from} refused{suppressed_note}", short(user)))
    }
}

/// Truncates and quotes an untrusted user name for the log.
pub fn short(user: &str) -> String {
    let prefix: String = user.chars().take(NAME_CHARS_MAX).collect();
    let ellipsis = if prefix.len() < user.len() { "..." } else { "" };
    format!("{prefix:?}{ellipsis}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logging_of_refused_logins_is_rate_limited() {
        let (refusals, now) = (Refusals::default(), Instant::now());
        let name = "x\n".repeat(1 << 20);
        let lines: Vec<String> = (0..1000).filter_map(|_| refusals.record(&name, "192.0.2.1", now)).collect();
        assert_eq!(lines.len(), 20);
        assert!(lines.iter().all(|line| line.len() < 200 && !line.contains('\n')), "{}", lines[0]);
        let next = refusals.record("joe", "192.0.2.1", now + MINUTE).unwrap();
        assert_eq!(next, "login of \"joe\" from 192.0.2.1 refused (980 earlier refusals were not logged)");
        assert!(!refusals.record("joe", "192.0.2.1", now + MINUTE).unwrap().contains("earlier"));
    }
}

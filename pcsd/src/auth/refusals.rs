//! Logs refused logins with their user and address, at a limited rate.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The most lines in a minute. Further refusals are only counted.
const LINES_MAX: u32 = 20;
const MINUTE: Duration = Duration::from_secs(60);
const NAME_CHARS_MAX: usize = 32;

#[derive(Default)]
pub struct Refusals(Mutex<Option<Minute>>);

/// The counters of the current minute.
struct Minute {
    began: Instant,
    logged: u32,
    suppressed: u64,
}

impl Refusals {
    pub fn log(&self, user: &str, from: &str) {
        if let Some(line) = self.line(user, from, Instant::now()) {
            tracing::warn!("{line}");
        }
    }

    /// Counts a refusal, and returns its line unless the limit is reached.
    fn line(&self, user: &str, from: &str, now: Instant) -> Option<String> {
        let mut minute = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let before = minute.take().unwrap_or(Minute { began: now, logged: 0, suppressed: 0 });
        let mut after = match now - before.began < MINUTE {
            true => Minute { logged: before.logged + 1, ..before },
            false => Minute { began: now, logged: 1, suppressed: before.suppressed },
        };
        let line = match after.logged <= LINES_MAX {
            false => {
                after.suppressed += 1;
                None
            }
            true => {
                let others = match std::mem::take(&mut after.suppressed) {
                    0 => String::new(),
                    count => format!(" ({count} earlier refusals were not logged)"),
                };
                Some(format!("login of {} from {from} refused{others}", short(user)))
            }
        };
        *minute = Some(after);
        line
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
        let lines: Vec<String> = (0..1000).filter_map(|_| refusals.line(&name, "192.0.2.1", now)).collect();
        assert_eq!(lines.len(), 20);
        assert!(lines.iter().all(|line| line.len() < 200 && !line.contains('\n')), "{}", lines[0]);
        let next = refusals.line("joe", "192.0.2.1", now + MINUTE).unwrap();
        assert_eq!(next, "login of \"joe\" from 192.0.2.1 refused (980 earlier refusals were not logged)");
        assert!(!refusals.line("joe", "192.0.2.1", now + MINUTE).unwrap().contains("earlier"));
    }
}

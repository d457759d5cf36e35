//! When the core and pcsd run the webhook again. The program makes one attempt, and its exit status says whether
//! another may succeed. The waiting is done here, so that it counts against no timeout and delays no shutdown.

use crate::alerts::Target;
use crate::exec::{End, Finished};

/// This variable tells the webhook that its caller repeats it.
pub(crate) const CALLER_RETRIES: &str = "RHAPSODY_ALERT_RETRIES";
/// The webhook's exit status after a temporary failure. It then prints the server's `Retry-After` in seconds.
pub(crate) const EXIT_TEMPORARY: i32 = 75;

/// No attempt is repeated once its message is this old.
const PERIOD_MS: u64 = 600_000;
const DELAY_MIN_MS: u64 = 1_000;
const DELAY_MAX_MS: u64 = 30_000;

/// The attempts to deliver one message to one recipient.
#[derive(Debug, Clone)]
pub struct Retries {
    backoff_ms: u64,
}

impl Default for Retries {
    fn default() -> Retries {
        Retries { backoff_ms: DELAY_MIN_MS }
    }
}

impl Retries {
    /// The delay before the next attempt, or `None` if this one was the last. `age_ms` is the age of the message.
    pub fn next_delay_ms(&mut self, target: &Target, attempt: &Finished, age_ms: u64) -> Option<u64> {
        let requested_s: u64 = match attempt.end {
            // Any other program might act twice.
            _ if !target.is_webhook() => return None,
            End::Exited(EXIT_TEMPORARY) => attempt.stdout.trim().parse().unwrap_or(0),
            End::TimedOut => 0,
            _ => return None,
        };
        let delay_ms = requested_s.saturating_mul(1000).max(self.backoff_ms);
        self.backoff_ms = (self.backoff_ms * 2).min(DELAY_MAX_MS);
        (age_ms.saturating_add(delay_ms) <= PERIOD_MS).then_some(delay_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alerts::{Kind, targets};

    const WEBHOOK: &str = "/usr/lib/rhapsody/alerts/webhook";

    /// The delays in seconds, if every attempt ends like this.
    fn delays(path: &str, end: End, stdout: &str) -> Vec<u64> {
        let xml = format!(
            "<cib><configuration><alerts><alert id='a' path='{path}'/></alerts></configuration></cib>"
        );
        let target = targets(&rhapsody_cib::Cib::parse(&xml).unwrap(), Kind::Summary, None, 0).remove(0);
        let attempt =
            Finished { end, stdout: stdout.to_owned(), stderr: String::new(), cut: false, elapsed_ms: 0 };
        let (mut retries, mut delays) = (Retries::default(), Vec::new());
        while let Some(ms) = retries.next_delay_ms(&target, &attempt, delays.iter().sum::<u64>() * 1000) {
            delays.push(ms / 1000);
        }
        delays
    }

    #[test]
    fn delays_grow_and_end_after_ten_minutes() {
        for end in [End::Exited(75), End::TimedOut] {
            let delays = delays(WEBHOOK, end, "0\n");
            assert_eq!(delays[..7], [1, 2, 4, 8, 16, 30, 30]);
            assert_eq!(delays.iter().sum::<u64>(), 571);
        }
    }

    #[test]
    fn the_servers_delay_is_kept() {
        assert_eq!(delays(WEBHOOK, End::Exited(75), "250\n"), [250, 250]);
        assert!(delays(WEBHOOK, End::Exited(75), &u64::MAX.to_string()).is_empty());
    }

    #[test]
    fn neither_a_refusal_nor_another_program_is_repeated() {
        assert!(delays(WEBHOOK, End::Exited(1), "").is_empty());
        assert!(delays("/bin/pager", End::Exited(75), "").is_empty());
    }
}

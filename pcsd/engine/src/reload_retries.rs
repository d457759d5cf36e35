//! The retries of a reload of corosync.conf for which the embedded core is not ready.
//!
//! The core accepts no reload while the members agree on a new view, as they do just after a node has left. The request
//! is repeated instead of queued in the core, so that the file is checked against the links and members of the new view.

use rhapsody_reports::core::CoreError;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_millis(100);
/// An accepted reload may take 30 s more, and the peer that asked for it waits for 60 s.
const PERIOD: Duration = Duration::from_secs(20);

pub(crate) struct ReloadRetries {
    deadline: Instant,
}

impl ReloadRetries {
    pub fn start() -> Self {
        ReloadRetries { deadline: Instant::now() + PERIOD }
    }

    /// The delay before the next attempt, or `None` if `error` is final.
    pub fn delay_after(&self, error: &CoreError) -> Option<Duration> {
        (matches!(error, CoreError::NotReady { .. }) && Instant::now() < self.deadline).then_some(INTERVAL)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_core_that_is_not_ready_is_asked_again_and_only_until_the_deadline() {
        let not_ready = CoreError::NotReady { text: "no view is installed; try again".into() };
        let retries = ReloadRetries::start();
        assert_eq!(retries.delay_after(&not_ready), Some(INTERVAL));
        assert_eq!(retries.delay_after(&CoreError::Refused { text: "n3 is not fenced".into() }), None);
        assert_eq!(retries.delay_after(&CoreError::Timeout), None);
        assert_eq!(ReloadRetries { deadline: Instant::now() }.delay_after(&not_ready), None);
    }
}

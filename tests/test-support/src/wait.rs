//! Waiting for a condition in a test.

use std::time::{Duration, Instant};

/// How long to wait, and how often to look. Each method panics at its caller when the time is over.
#[derive(Clone, Copy)]
pub struct Wait {
    limit: Duration,
    pause: Duration,
}

impl Wait {
    pub const fn new(limit: Duration, pause_ms: u64) -> Wait {
        Wait { limit, pause: Duration::from_millis(pause_ms) }
    }

    /// Polls `check` until it returns `Ok`. The panic has the last error.
    #[track_caller]
    pub fn until<T>(self, what: &str, mut check: impl FnMut() -> Result<T, String>) -> T {
        let began = Instant::now();
        loop {
            match check() {
                Ok(value) => return value,
                Err(seen) => std::thread::sleep(self.next_pause(began, what, &seen)),
            }
        }
    }

    #[track_caller]
    pub fn until_true(self, what: &str, mut check: impl FnMut() -> bool) {
        self.until(what, || if check() { Ok(()) } else { Err("false".to_owned()) });
    }

    #[track_caller]
    pub fn until_some<T>(self, mut check: impl FnMut() -> Option<T>) -> T {
        self.until("a value", || check().ok_or_else(|| "none".to_owned()))
    }

    /// One step of the wait, for an asynchronous test, which has to sleep in its own way.
    #[track_caller]
    pub fn next_pause(self, began: Instant, what: &str, seen: &str) -> Duration {
        assert!(began.elapsed() <= self.limit, "not within {:?}: {what}\nlast seen: {seen}", self.limit);
        self.pause
    }
}

//! Delays repeated failed logins, increasingly, for each combination of address and user.

use crate::connection_limits::network;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// This many failures cause no delay, to allow for typing errors.
const FREE_FAILURES: u32 = 3;
const DELAY_FIRST: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(16);
/// A failure is forgotten after this long.
const FAILURE_LIFETIME: Duration = Duration::from_secs(600);
/// The most attempts that may wait at a time for one address and user.
const WAITING_MAX: u32 = 4;
/// The most entries that are tracked. The oldest is evicted first.
const ENTRIES_MAX: usize = 4096;
/// User names are truncated to this length, which bounds the size of an entry.
const USER_CHARS_MAX: usize = 64;

/// The client's network and the user name.
type Key = (String, String);

#[derive(Default)]
pub struct Throttle {
    entries: Arc<Mutex<HashMap<Key, Entry>>>,
}

struct Entry {
    failures: u32,
    waiting: u32,
    last: Instant,
}

/// A login attempt that may proceed after its delay.
pub struct Attempt {
    entries: Arc<Mutex<HashMap<Key, Entry>>>,
    key: Key,
    delay: Duration,
    accepted: bool,
}

fn lock(entries: &Mutex<HashMap<Key, Entry>>) -> MutexGuard<'_, HashMap<Key, Entry>> {
    // The map stays usable after a panic under the lock.
    entries.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}

impl Throttle {
    /// Registers an attempt. Returns `None` if too many are waiting already.
    pub fn enter(&self, address: &str, user: &str) -> Option<Attempt> {
        let now = Instant::now();
        let address = address.parse().map_or_else(|_| address.to_owned(), |at| network(at).to_string());
        let key = (address, user.chars().take(USER_CHARS_MAX).collect::<String>());
        let mut entries = lock(&self.entries);
        if entries.len() >= ENTRIES_MAX && !entries.contains_key(&key) {
            entries.retain(|_, entry| entry.waiting > 0 || now - entry.last < FAILURE_LIFETIME);
            if entries.len() >= ENTRIES_MAX {
                let oldest = entries
                    .iter()
                    .filter(|(_, entry)| entry.waiting == 0)
                    .min_by_key(|(_, entry)| entry.last)
                    .map(|(key, _)| key.clone())?;
                entries.remove(&oldest);
            }
        }
        let entry = entries.entry(key.clone()).or_insert(Entry { failures: 0, waiting: 0, last: now });
        if entry.waiting >= WAITING_MAX {
            return None;
        }
        if now - entry.last >= FAILURE_LIFETIME {
            entry.failures = 0;
        }
        entry.waiting += 1;
        let delay = match entry.failures.checked_sub(FREE_FAILURES) {
            None => Duration::ZERO,
            Some(excess) => DELAY_MAX.min(DELAY_FIRST * 2u32.pow(excess.min(10))),
        };
        drop(entries);
        Some(Attempt { entries: self.entries.clone(), key, delay, accepted: false })
    }
}

impl Attempt {
    pub fn delay(&self) -> Duration {
        self.delay
    }

    pub fn done(mut self, accepted: bool) {
        self.accepted = accepted;
    }
}

impl Drop for Attempt {
    /// Records the result. A client that disconnects early counts as a failure.
    fn drop(&mut self) {
        let mut entries = lock(&self.entries);
        let Some(entry) = entries.get_mut(&self.key) else { return };
        entry.waiting -= 1;
        entry.last = Instant::now();
        if self.accepted {
            entry.failures = 0;
        } else {
            entry.failures = entry.failures.saturating_add(1);
        }
        if entry.failures == 0 && entry.waiting == 0 {
            entries.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_increase_the_delay_and_success_resets_it() {
        let throttle = Throttle::default();
        let mut delays = Vec::new();
        for _ in 0..12 {
            let attempt = throttle.enter("192.0.2.1", "joe").unwrap();
            delays.push(attempt.delay().as_millis());
            attempt.done(false);
        }
        assert_eq!(delays[..7], [0, 0, 0, 500, 1000, 2000, 4000]);
        assert_eq!(delays[11], 16000);
        assert_eq!(throttle.enter("192.0.2.2", "joe").unwrap().delay(), Duration::ZERO);
        assert_eq!(throttle.enter("192.0.2.1", "ann").unwrap().delay(), Duration::ZERO);
        throttle.enter("192.0.2.1", "joe").unwrap().done(true);
        assert_eq!(throttle.enter("192.0.2.1", "joe").unwrap().delay(), Duration::ZERO);
    }

    #[test]
    fn memory_and_waiting_are_bounded() {
        let throttle = Throttle::default();
        let attempts: Vec<_> = (0..4).map(|_| throttle.enter("a", "joe").unwrap()).collect();
        assert!(throttle.enter("a", "joe").is_none());
        drop(attempts);
        for number in 0..ENTRIES_MAX * 2 {
            throttle.enter(&format!("h{number}"), "joe").unwrap().done(false);
        }
        assert!(lock(&throttle.entries).len() <= ENTRIES_MAX);
    }

    #[test]
    fn one_ipv6_network_is_one_address() {
        let throttle = Throttle::default();
        for host in 1..=4 {
            throttle.enter(&format!("2001:db8::{host}"), "joe").unwrap().done(false);
        }
        assert!(throttle.enter("2001:db8::99", "joe").unwrap().delay() > Duration::ZERO);
        assert!(throttle.enter("2001:db8:1::99", "joe").unwrap().delay() == Duration::ZERO);
    }
}

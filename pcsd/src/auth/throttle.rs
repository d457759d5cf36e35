//! Delays repeated failed logins, increasingly, for each combination of address and user.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// This many failures cause no delay, to allow for typing errors.
const FREE_FAILURES: u32 = 3;
const DELAY_FIRST: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(16);
/// The delay has reached [`DELAY_MAX`] before this; the limit only prevents an overflow.
const DOUBLINGS_MAX: u32 = 10;
/// A failure is forgotten after this long.
const FAILURE_LIFETIME: Duration = Duration::from_secs(600);
/// The most attempts that may wait at a time for one address and user.
const WAITING_MAX: u32 = 4;
/// The most entries that are tracked. The oldest is evicted first.
const ENTRIES_MAX: usize = 4096;
/// User names are truncated to this length, which bounds the size of an entry.
const USER_CHARS_MAX: usize = 64;

#[derive(Clone, PartialEq, Eq, Hash)]
struct Key {
    /// The client's network, or its name if that is not an IP address.
    source: String,
    user: String,
}

impl Key {
    fn new(address: &str, user: &str) -> Key {
        let source = address.parse().map_or_else(|_| address.to_owned(), |ip| network(ip).to_string());
        Key { source, user: user.chars().take(USER_CHARS_MAX).collect() }
    }
}

struct Entry {
    /// The failures since the last success.
    failures: u32,
    /// The attempts that are in progress.
    waiting: u32,
    /// When the entry was created, or an attempt last ended.
    updated: Instant,
}

type Entries = HashMap<Key, Entry>;

#[derive(Default)]
pub struct Throttle {
    entries: Arc<Mutex<Entries>>,
}

/// A login attempt that may proceed after its delay.
pub struct Attempt {
    entries: Arc<Mutex<Entries>>,
    key: Key,
    delay: Duration,
    accepted: bool,
}

impl Throttle {
    /// Registers an attempt. Returns `None` if too many are waiting already.
    pub fn enter(&self, address: &str, user: &str) -> Option<Attempt> {
        let now = Instant::now();
        let key = Key::new(address, user);
        let mut entries = lock(&self.entries);
        if entries.len() >= ENTRIES_MAX && !entries.contains_key(&key) && !make_room(&mut entries, now) {
            return None;
        }
        let entry = entries.entry(key.clone()).or_insert(Entry { failures: 0, waiting: 0, updated: now });
        if entry.waiting >= WAITING_MAX {
            return None;
        }
        if now - entry.updated >= FAILURE_LIFETIME {
            entry.failures = 0;
        }
        entry.waiting += 1;
        let delay = delay_after(entry.failures);
        drop(entries);
        Some(Attempt { entries: self.entries.clone(), key, delay, accepted: false })
    }
}

fn lock(entries: &Mutex<Entries>) -> MutexGuard<'_, Entries> {
    // The map stays usable after a panic under the lock.
    entries.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes the expired entries, or else the oldest idle one. Returns false if every entry has an attempt in progress.
fn make_room(entries: &mut Entries, now: Instant) -> bool {
    entries.retain(|_, entry| entry.waiting > 0 || now - entry.updated < FAILURE_LIFETIME);
    if entries.len() < ENTRIES_MAX {
        return true;
    }
    let idle = entries.iter().filter(|(_, entry)| entry.waiting == 0);
    let Some(oldest) = idle.min_by_key(|(_, entry)| entry.updated).map(|(key, _)| key.clone()) else {
        return false;
    };
    entries.remove(&oldest);
    true
}

/// The delay doubles with each failure after the free ones.
fn delay_after(failures: u32) -> Duration {
    match failures.checked_sub(FREE_FAILURES) {
        None => Duration::ZERO,
        Some(excess) => DELAY_MAX.min(DELAY_FIRST * 2u32.pow(excess.min(DOUBLINGS_MAX))),
    }
}

impl Attempt {
    pub fn delay(&self) -> Duration {
        self.delay
    }

    /// Ends the attempt with the result of the password check.
    pub fn finish(mut self, accepted: bool) {
        self.accepted = accepted;
    }
}

impl Drop for Attempt {
    /// Records the result. A client that disconnects early counts as a failure.
    fn drop(&mut self) {
        let mut entries = lock(&self.entries);
        let Some(entry) = entries.get_mut(&self.key) else { return };
        entry.waiting -= 1;
        entry.updated = Instant::now();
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

/// Maps an address to the network that counts as one source. A host can use a whole IPv6 /64, and a local user all of
/// 127.0.0.0/8.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !((1 << 64) - 1)).into(),
        address if address.is_loopback() => Ipv4Addr::LOCALHOST.into(),
        address => address,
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
            attempt.finish(false);
        }
        assert_eq!(delays[..7], [0, 0, 0, 500, 1000, 2000, 4000]);
        assert_eq!(delays[11], 16000);
        assert_eq!(throttle.enter("192.0.2.2", "joe").unwrap().delay(), Duration::ZERO);
        assert_eq!(throttle.enter("192.0.2.1", "ann").unwrap().delay(), Duration::ZERO);
        throttle.enter("192.0.2.1", "joe").unwrap().finish(true);
        assert_eq!(throttle.enter("192.0.2.1", "joe").unwrap().delay(), Duration::ZERO);
    }

    #[test]
    fn memory_and_waiting_are_bounded() {
        let throttle = Throttle::default();
        let attempts: Vec<_> = (0..4).map(|_| throttle.enter("a", "joe").unwrap()).collect();
        assert!(throttle.enter("a", "joe").is_none());
        drop(attempts);
        for number in 0..ENTRIES_MAX * 2 {
            throttle.enter(&format!("h{number}"), "joe").unwrap().finish(false);
        }
        assert!(lock(&throttle.entries).len() <= ENTRIES_MAX);
    }

    #[test]
    fn one_ipv6_network_is_one_address() {
        let throttle = Throttle::default();
        for host in 1..=4 {
            throttle.enter(&format!("2001:db8::{host}"), "joe").unwrap().finish(false);
        }
        assert!(throttle.enter("2001:db8::99", "joe").unwrap().delay() > Duration::ZERO);
        assert!(throttle.enter("2001:db8:1::99", "joe").unwrap().delay() == Duration::ZERO);
    }
}

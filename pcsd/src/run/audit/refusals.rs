//! Records the requests that are refused for lack of permission, at a limited rate for each user.

use super::PendingRecord;
use crate::app::App;
use crate::auth::User;
use rhapsody_reports::{Class, Report};
use rhapsody_requests::Declaration;
use rhapsody_requests::words::{self, Detail};
use rhapsody_text::printable;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A user may have this many records at once, and earns another one in each [`INTERVAL`].
const BURST: u32 = 10;
const INTERVAL: Duration = Duration::from_secs(60);
const WORDS_CHARS_MAX: usize = 200;

/// Only a user who has authenticated gets an entry, which bounds their number.
#[derive(Default)]
pub struct Rates(Mutex<HashMap<String, Rate>>);

struct Rate {
    /// The time at which the user has the whole burst again.
    rested_at: Instant,
    unlogged: u64,
}

impl Rates {
    /// Counts a refusal. If it gets a record, returns the number of those since the last record.
    fn admit(&self, user: &str, now: Instant) -> Option<u64> {
        let mut rates = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let rate = rates.entry(user.to_owned()).or_insert(Rate { rested_at: now, unlogged: 0 });
        let rested_at = rate.rested_at.max(now) + INTERVAL;
        if rested_at > now + INTERVAL * BURST {
            rate.unlogged += 1;
            return None;
        }
        rate.rested_at = rested_at;
        Some(std::mem::take(&mut rate.unlogged))
    }
}

/// `request` is a command, or a method with its path. The engine gets no copy, which would push events out of its journal.
pub async fn log(app: &Arc<App>, user: &User, request: &str) {
    let Some(unlogged) = app.denials.admit(&user.name, Instant::now()) else { return };
    let words = printable::line(request).chars().take(WORDS_CHARS_MAX).collect();
    let mut pending = PendingRecord::new(app, user, words);
    pending.record = pending.record.refused(unlogged);
    tracing::warn!("{}: {}", user.name, pending.record.text());
    pending.store(false).await;
}

/// A command as the log shows it, without its values.
pub fn words(command: &Declaration, params: &Value) -> String {
    words::of_command(command, params, Detail::Targets)
}

pub fn is_among(reports: &[Report]) -> bool {
    reports.iter().any(|report| report.is_error() && report.message.class() == Class::Forbidden)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_counted_and_hides_no_other_user() {
        let (rates, now) = (Rates::default(), Instant::now());
        assert_eq!((0..1000).filter_map(|_| rates.admit("joe", now)).count(), 10);
        assert_eq!(rates.admit("ann", now), Some(0));
        assert_eq!([(); 2].map(|()| rates.admit("joe", now + INTERVAL)), [Some(990), None]);
    }
}

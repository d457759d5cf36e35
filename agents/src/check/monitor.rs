//! The monitor of a ServiceCheck. Its failure makes the cluster recover the service.
//!
//! With `fail_open`, it fails only for a remedy. Otherwise the check keeps running, and only its notice tells that it is
//! down.

use super::budget::Fate;
use super::record::{Record, is_within, now_ms};
use super::remedy::Situation;
use super::state::{Limits, State};
use super::{ASK_INTERVAL, Check, Settings, cluster, restart};
use crate::ocf::Failure;
use rhapsody_cib::Cib;
use std::time::{Duration, Instant};

/// The time that a monitor keeps for its calls to the cluster.
const CALLS_TIME: Duration = Duration::from_secs(6);
/// How often a check that is not down looks after a budget that is not full.
const REVIEW_INTERVAL: Duration = Duration::from_secs(30);

/// Makes an attempt, and saves and publishes the result. Nothing is published after the decision to fail, for the reason
/// that [`Check::stop`] gives.
pub fn monitor(check: &Check, settings: &Settings) -> Result<(), Failure> {
    let before = check.store().load();
    let (state, result) = attempt(check, settings, &before.state);
    let results = before.results.after(result.is_ok(), state.is_down, now_ms());
    let mut record = Record { state, results, ..before };
    let recovers = if settings.fails_open {
        needs_remedy(check, &before.state, &mut record)
    } else {
        record.state.is_down && !is_excused(check, &before.state, &mut record)
    };
    if let (true, Err(reason)) = (recovers, result) {
        let fall = settings.limits.fall;
        return Err(Failure::generic(format!("the check failed ({fall} of {fall} in a row): {reason}")));
    }
    check.publish_and_save(settings, record);
    Ok(())
}

/// Returns the state after the attempt, and its result.
///
/// The interval counts from the end of a monitor, so attempts that hang fall behind it. Once they have lost a whole
/// interval, the deciding attempt follows at once.
fn attempt(check: &Check, settings: &Settings, before: &State) -> (State, Result<(), String>) {
    let (began, Limits { fall, .. }) = (Instant::now(), settings.limits);
    let result = settings.attempt();
    let state = before.after(&result, settings.limits);
    let interval_ms = check.env.number("CRM_meta_interval", u32::MAX).unwrap_or(u32::MAX);
    let is_behind = began.elapsed() >= settings.timeout
        && settings.timeout * (fall - 1) >= Duration::from_millis(interval_ms.into());
    let has_room =
        check.env.operation_timeout().is_some_and(|limit| limit >= 2 * settings.timeout + CALLS_TIME);
    if result.is_err() && state.is_one_from(fall) && is_behind && has_room {
        let result = settings.attempt();
        return (state.after(&result, settings.limits), result);
    }
    (state, result)
}

/// For a check that fails open.
fn needs_remedy(check: &Check, before: &State, record: &mut Record) -> bool {
    let is_due = if record.state.is_down {
        !before.is_down
            || !is_within(ASK_INTERVAL, record.asked_at_ms)
            || record.results.has_wait_ended(record.asked_at_ms, now_ms())
    } else {
        !record.is_budget_full && !is_within(REVIEW_INTERVAL, record.asked_at_ms)
    };
    let asked_at_ms = now_ms();
    let Some(mut situation) = is_due.then(|| Situation::read(check)).flatten() else { return false };
    situation.settle(record);
    if !record.state.is_down {
        situation.review(record);
        record.asked_at_ms = asked_at_ms;
        return false;
    }
    if is_starting(check, &situation.cib, record) {
        record.state = before.clone();
    }
    let answer = situation.order_remedy(record, Fate::Stays);
    // An order may have been stored, even if its answer is missing.
    record.is_budget_full = false;
    if answer.is_some() {
        record.asked_at_ms = asked_at_ms;
    }
    answer == Some(true)
}

/// Whether a check that does not fail open goes on although it is down.
fn is_excused(check: &Check, before: &State, record: &mut Record) -> bool {
    if check.service().is_some_and(cluster::is_unmanaged) {
        return true;
    }
    let is_starting = cluster::read_cib().is_some_and(|cib| is_starting(check, &cib, record));
    if is_starting {
        record.state = before.clone();
    }
    is_starting
}

/// Whether the service is within its time for starting. It gets that after a restart without its check too.
fn is_starting(check: &Check, cib: &Cib, record: &mut Record) -> bool {
    let Some((service, node)) = check.service().zip(check.node()) else { return false };
    let start_timeout_ms = restart::start_timeout(cib, check.id()).as_millis() as u64;
    let results = &mut record.results;
    // Only one restart since the last pass counts, or a service that keeps crashing would never move.
    if results.starting_until_ms == 0 && results.has_passed() {
        results.starting_until_ms = restart::latest_ms(cib, service, node)
            .filter(|time_ms| *time_ms > results.passed_at_ms)
            .map_or(0, |time_ms| time_ms.saturating_add(start_timeout_ms));
    }
    // The clock may have been set back.
    results.starting_until_ms = results.starting_until_ms.min(now_ms().saturating_add(start_timeout_ms));
    now_ms() < results.starting_until_ms
}

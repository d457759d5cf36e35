//! Runs beside neighbours that keep the cluster busy (L7). The variables of the other random runs apply here too.

use super::{each, from_env, replays, seed_count};
use rhapsody_sim::busy;
use std::sync::Mutex;

#[test]
fn no_action_waits_for_an_unrelated_service() {
    if replays(busy::plan) {
        return;
    }
    let first = from_env("RHAPSODY_FIRST_SEED").unwrap_or(1);
    let failures = Mutex::new(Vec::new());
    each(first..=first + seed_count(1000).div_ceil(25) - 1, busy::plan, |seed, report| {
        let failure = report.failure.map(|failure| format!("{seed}: {}", failure.violations[0]));
        failures.lock().unwrap().extend(failure);
        true
    });
    let failures = failures.into_inner().unwrap();
    assert!(failures.is_empty(), "tests/tools/search-simulation replay busy SEED shows a log: {failures:#?}");
}

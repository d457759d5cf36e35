//! Runs in which clients keep writing (L6). The variables of the other random runs apply here too.

use super::{each, from_env, replays, seed_count};
use rhapsody_sim::load;
use std::sync::Mutex;

#[test]
fn a_busy_cluster_makes_progress() {
    if replays(load::plan) {
        return;
    }
    let first = from_env("RHAPSODY_FIRST_SEED").unwrap_or(1);
    let failures = Mutex::new(Vec::new());
    each(first..=first + seed_count(1000).div_ceil(10) - 1, load::plan, |seed, report| {
        assert!(report.tally.audit.checked("L6") > 0, "seed {seed}");
        failures
            .lock()
            .unwrap()
            .extend(report.failure.map(|failure| format!("{seed}: {}", failure.violations[0])));
        true
    });
    let failures = failures.into_inner().unwrap();
    assert!(failures.is_empty(), "tests/tools/search-simulation replay load SEED shows a log: {failures:#?}");
}

/// With the first bug, a member drops the install, and further changes keep the proposer waiting for it. The second bug
/// has only the first half, so another view follows.
#[cfg(debug_assertions)]
#[test]
fn a_member_that_stays_outside_the_view_is_noticed() {
    use rhapsody_sim::search::{Generator, Setup};
    let load = Generator::named("load").unwrap();
    let violation = |seed, bug| load.run(seed, Setup::with_bug(bug), false).violation;
    // The first seed avoids a search, as long as its run does not change.
    let found = [19]
        .into_iter()
        .chain(1..=100)
        .find_map(|seed| Some((seed, violation(seed, "StaysOutsideUnderLoad")?)));
    let (seed, text) = found.expect("the bug went unnoticed");
    println!("seed {seed}: {text}");
    assert!(text.contains("L6"), "{text}");
    assert!(rhapsody_node::is_hit_by("WriteEndedAfterFlush", || assert_eq!(
        violation(seed, "DropsInstall"),
        None
    )));
}

//! Runs of the second generator. The variables of the other random runs apply here too.

use super::{each, from_env, replays, seed_count};
use rhapsody_sim::aimed;
use rhapsody_sim::tally::Tally;
use std::sync::Mutex;

#[test]
fn aimed_runs_keep_the_invariants() {
    if replays(|seed| aimed::plan(seed, None)) {
        return;
    }
    let first = from_env("RHAPSODY_FIRST_SEED").unwrap_or(1);
    let count = seed_count(1000).div_ceil(3);
    let all = Mutex::new((Tally::default(), Vec::new()));
    each(
        first..=first + count - 1,
        |seed| aimed::plan(seed, None),
        |seed, report| {
            let (tally, failures) = &mut *all.lock().unwrap();
            tally.add(&report.tally);
            failures.extend(report.failure.map(|failure| format!("{seed}: {}", failure.violations[0])));
            true
        },
    );
    let (tally, failures) = all.into_inner().unwrap();
    println!("{count} aimed runs:\n{}", tally.audit);
    assert!(
        failures.is_empty(),
        "tests/tools/search-simulation replay aimed SEED shows a log: {failures:#?}"
    );
    if count >= 300 {
        for event in aimed::EVENTS {
            assert!(tally.of_sprung(event) > 0, "{event} in vain");
        }
        for invariant in ["S1", "S2", "S3", "S5", "S8", "S10", "S13", "S15", "S16", "S17", "L1", "L2", "L4"] {
            assert!(tally.audit.checked(invariant) > 0, "{invariant} is never checked");
        }
    }
}

#[test]
fn a_seed_gives_one_run() {
    let log = |seed| rhapsody_sim::run(seed, aimed::plan(seed, Some("records")), true).log;
    assert_eq!(log(1), log(1));
}

/// In the first run, a failed write had overtaken an earlier one. In the second, a change waits for a slow join. The others
/// have rare cases of S3, S10 and S15, and a late shutdown beside a witness.
#[test]
fn runs_that_have_shown_errors_of_the_simulation_pass() {
    for seed in
        [135805303, 135806492, 135807765, 135201562, 135207538, 135501315, 270108923, 146790062, 147140481]
    {
        let failure = rhapsody_sim::run(seed, aimed::plan(seed, None), false).failure;
        assert!(failure.is_none(), "{seed}: {failure:?}");
    }
}

/// Only one of two peers loses a node that pauses, and the view would keep the paused node in its place.
#[test]
fn a_pause_of_about_the_tolerated_silence_displaces_no_healthy_node() {
    let run = || assert!(rhapsody_sim::run(270151096, aimed::plan(270151096, None), false).failure.is_none());
    assert!(rhapsody_node::is_hit_by("LatePeerTrusted", run) || !cfg!(debug_assertions));
}

//! Runs in which a minority stays away (L5). The variables of the other random runs apply here too.

use super::{each, from_env, seed_count};
use rhapsody_sim::outage;
use rhapsody_sim::tally::Tally;
use std::sync::Mutex;

#[test]
fn services_run_while_a_minority_stays_away() {
    let (first, count) = (from_env("RHAPSODY_FIRST_SEED").unwrap_or(1), seed_count(1000).div_ceil(4));
    let all = Mutex::new((Tally::default(), Vec::new()));
    each(first..=first + count - 1, outage::plan, |seed, report| {
        let (tally, failures) = &mut *all.lock().unwrap();
        tally.add(&report.tally);
        failures.extend(report.failure.map(|failure| format!("{seed}: {}", failure.violations[0])));
        true
    });
    let (tally, failures) = all.into_inner().unwrap();
    println!("{count} outages:\n{tally}");
    assert!(failures.is_empty(), "tests/tools/search replay outages SEED shows a log: {failures:#?}");
    if count >= 10 {
        assert!(outage::KINDS.iter().all(|kind| tally.of_injection(kind) > 0));
        assert!(tally.of_injection(outage::HOLDS) > 3 * count, "L5 is waived too often");
    }
}

/// The DC waits for a fencing that has long succeeded. A node that returns brings a new view, which frees it.
#[cfg(debug_assertions)]
#[test]
fn only_an_outage_shows_a_dc_that_overlooks_a_fencing() {
    use rhapsody_sim::search::{Generator, invariant};
    let violation = |generator, seed| {
        Generator::named(generator).unwrap().run(seed, Some("OverlooksFencing"), false).violation
    };
    let first = (1..=50).find_map(|seed| violation("outages", seed)).expect("the bug went unnoticed");
    assert_eq!(invariant(&first), "L5", "{first}");
    // Even seeds have fencing.
    for seed in (2..=seed_count(500) / 5).step_by(2) {
        assert_eq!(violation("faults", seed), None, "seed {seed}");
    }
}

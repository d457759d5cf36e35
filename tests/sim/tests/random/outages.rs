//! Runs in which a minority stays away (L5). The variables of the other random runs apply here too.

use super::{each, from_env, replays, seed_count};
use rhapsody_sim::checks::Exemption;
use rhapsody_sim::outage;
use rhapsody_sim::plan::PlannedFault;
use rhapsody_sim::tally::{Fault, Tally};
use std::sync::Mutex;

#[test]
fn services_run_while_a_minority_stays_away() {
    if replays(outage::plan) {
        return;
    }
    let first = from_env("RHAPSODY_FIRST_SEED").unwrap_or(1);
    let count = seed_count(1000).div_ceil(4);
    let all = Mutex::new((Tally::default(), Vec::new()));
    each(first..=first + count - 1, outage::plan, |seed, report| {
        let (tally, failures) = &mut *all.lock().unwrap();
        tally.add(&report.tally);
        failures.extend(report.failure.map(|failure| format!("{seed}: {}", failure.violations[0])));
        true
    });
    let (tally, failures) = all.into_inner().unwrap();
    println!("{count} outages:\n{tally}");
    assert!(
        failures.is_empty(),
        "tests/tools/search-simulation replay outages SEED shows a log: {failures:#?}"
    );
    if count >= 10 {
        assert!(outage::KINDS.iter().all(|kind| tally.of_injection(kind) > 0));
        assert!(tally.of_injection(outage::HOLDS) > 3 * count, "L5 is waived too often");
    }
}

#[test]
fn a_node_whose_shutdown_is_blocked_need_not_take_over() {
    let mut plan = outage::plan(2243);
    let planned = |at, fault| PlannedFault { at, duration_ms: 100, fault, machine: 1, other: 0 };
    plan.faults = vec![planned(12_000, Fault::StopFailed), planned(13_000, Fault::OrderlyLeave)];
    let report = rhapsody_sim::run(2243, plan, false);
    assert!(report.failure.is_none(), "{:#?}", report.failure);
    assert!(report.tally.audit.waived(Exemption::ShutdownIsBlocked) > 0);
}

/// Each of two nodes acknowledges a change while the other is off, and the merge keeps only one.
#[test]
fn a_change_may_be_lost_without_wait_for_all() {
    let report = rhapsody_sim::run(3182, outage::plan(3182), false);
    assert!(report.failure.is_none(), "{:#?}", report.failure);
    assert!(report.tally.audit.waived(Exemption::NodeHasChangedAlone) > 0);
}

#[test]
fn a_node_that_is_new_or_was_declared_fenced_need_not_take_over() {
    for (seed, exemption) in
        [(135002343, Exemption::NodeHasNeverJoined), (135002988, Exemption::FencedNodeStaysOut)]
    {
        let report = rhapsody_sim::run(seed, outage::plan(seed), false);
        assert!(report.failure.is_none(), "{:#?}", report.failure);
        assert!(report.tally.audit.waived(exemption) > 0, "{exemption:?}");
    }
}

/// The DC waits for a fencing that has long succeeded. A node that returns brings a new view, which frees it.
#[cfg(debug_assertions)]
#[test]
fn an_outage_shows_a_dc_that_overlooks_a_fencing() {
    use rhapsody_sim::search::invariant;
    let violation = |seed| {
        let mut plan = outage::plan(seed);
        plan.inject(1, "only L5 has a time", |world| world.checks.times_actions = false);
        let report = rhapsody_node::with_bug("OverlooksFencing", || rhapsody_sim::run(seed, plan, false));
        report.failure?.violations.into_iter().next()
    };
    let first = (1..=50).find_map(violation).expect("the bug went unnoticed");
    assert_eq!(invariant(&first), "L5", "{first}");
}

/// The fence device has taken 3 s to start, and the survivor's process crashes.
#[test]
fn a_restarted_node_with_a_slow_device_fences_its_peer_in_the_end() {
    let report = rhapsody_sim::run(62, outage::plan(62), false);
    assert!(report.failure.is_none(), "{:#?}", report.failure);
    assert!(report.tally.audit.waived(Exemption::RestartedNodeAwaitsItsSlot) > 0);
}

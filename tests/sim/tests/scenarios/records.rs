//! Agents' records on disks that stall or are full (S15).

mod split;

use super::*;
use rhapsody_node::format::Versions;

/// Disks stall in odd seeds, and are full in even ones.
fn fail_disks(plan: &mut Plan, seed: u64, machines: std::ops::Range<usize>, until: u64) {
    plan.inject(7000, "disks fail", move |world| {
        for m in machines.clone() {
            let disk = &mut world.machines[m].disk;
            *(if seed % 2 == 1 { &mut disk.stalled_until } else { &mut disk.refuses_until }) = until;
        }
    });
}

fn on_failing_disks(seed: u64, nodes: usize, until: u64) -> Plan {
    let mut plan = quiet(seed, nodes, Rack::default());
    fail_disks(&mut plan, seed, 0..nodes, until);
    plan
}

fn record(plan: &mut Plan, at: u64, m: usize) {
    plan.inject(at, "record", move |world| drop(world.record(m)));
}

/// Whether the agent that wrote at this second went on within the next one.
fn goes_on(report: &Report, second: f64) -> bool {
    after(report, second, "IN FORCE").first().is_some_and(|at| *at < second + 1.0)
}

fn old_primary_returns(seed: u64, speaks: Versions) -> Result<(), String> {
    let mut plan = quiet(seed, 2, Rack::default());
    fail_disks(&mut plan, seed, 1..2, 29_000);
    // Its disk gets a higher version than the survivor has, which is never acknowledged.
    plan.inject(8000, "change", |world| drop(world.change(0, |_| {})));
    plan.inject(8100, "power cut", move |world| {
        world.power_off(0, "power cut");
        world.machines[0].speaks = speaks;
        world.machines[0].starts_at_boot = false;
    });
    record(&mut plan, 18_000, 1);
    plan.inject(22_000, "return", |world| {
        world.boot(0);
        rhapsody_sim::faults::start_again(world, 0);
    });
    let report = run(seed, plan, true);
    must(&report, goes_on(&report, 18.0), "the agent goes on within a second")
}

fn equal_primary_returns(seed: u64) -> Result<(), String> {
    old_primary_returns(seed, rhapsody_node::format::SPEAKS)
}

fn all_cores_crash(seed: u64) -> Result<(), String> {
    let mut plan = on_failing_disks(seed, 3, 25_000);
    record(&mut plan, 8000, 1);
    plan.inject(10_000, "crash", |world| (0..3).for_each(|m| restart(world, m)));
    let report = run(seed, plan, true);
    must(&report, goes_on(&report, 8.0), "the agent goes on within a second")
}

/// The deletion restores the configuration over which the record lay.
fn holder_misses_the_deletion(seed: u64) -> Result<(), String> {
    let mut plan = Plan { fencing: false, policy: "stop", ..on_failing_disks(seed, 3, 13_000) };
    plan.inject(8000, "record", |world| {
        let marker = world.record(0).unwrap();
        world.later(12_000, move |world: &mut World| world.delete_record(0, &marker));
    });
    cut_off(&mut plan, 10_000, 14_000);
    let report = run(seed, plan, true);
    must(&report, seen(&report, "lost against the other").len() == 1, "the log names the record")
}

/// No disk has the number of the first quorate view. n2 forgets it in a power cut, and n1 and n2 use a lower one.
fn view_number_is_reused(seed: u64) -> Result<(), String> {
    let mut plan = Plan { fencing: false, policy: "stop", ..quiet(seed, 3, Rack::default()) };
    fail_disks(&mut plan, 0, 0..3, 28_000);
    plan.inject(8000, "n1 is cut off", |world| world.isolate(0));
    for at in [10_000, 12_000, 14_000] {
        plan.inject(at, "n3 restarts", |world| restart(world, 2));
    }
    plan.inject(17_000, "n2 changes sides", |world| {
        world.power_off(1, "power cut");
        world.later(2000, |world: &mut World| world.boot(1));
        world.network.heal();
        world.isolate(2);
    });
    record(&mut plan, 23_000, 0);
    plan.inject(26_000, "the split ends", |world| world.network.heal());
    let report = run(seed, plan, true);
    must(&report, goes_on(&report, 23.0), "the agent goes on within a second")
}

#[test]
fn a_record_outranks_an_earlier_view_with_a_higher_number() {
    check(view_number_is_reused, "RecordsOrderedByIncarnation");
}

#[test]
fn a_returning_node_does_not_replace_a_record() {
    check(equal_primary_returns, "RecordsMerged");
}

#[test]
fn a_returning_node_of_the_last_release_gets_the_record() {
    check(|seed| old_primary_returns(seed, Versions(5, 6)), "RecordsMerged");
}

#[test]
fn a_record_outlives_a_crash_of_all_cores() {
    check(all_cores_crash, "RecordsRestored");
}

#[test]
fn a_record_does_not_outrank_an_acknowledged_change() {
    check(holder_misses_the_deletion, "RecordLostMerge");
}

#[test]
fn a_change_that_is_withdrawn_neither_delays_a_record_nor_takes_it_along() {
    let scenario = |seed| {
        let mut plan = quiet(seed, 3, Rack::default());
        fail_disks(&mut plan, 1, 0..3, 65_000);
        plan.inject(8000, "change", |world| drop(world.change(0, |_| {})));
        record(&mut plan, 9000, 2);
        let report = run(seed, plan, true);
        must(&report, goes_on(&report, 9.0) && report.acknowledged == 0, "only the record is acknowledged")
    };
    check(scenario, "RecordAcknowledgedUnstored");
}

#[test]
fn sound_disks_store_a_record_first_and_a_minority_refuses_one() {
    for seed in seeds() {
        let mut plan = Plan { fencing: false, policy: "stop", ..quiet(seed, 3, Rack::default()) };
        record(&mut plan, 8000, 2);
        cut_off(&mut plan, 10_000, 10_000);
        record(&mut plan, 16_000, 2);
        let report = run(seed, plan, true);
        let is_logged = seen(&report, "was refused: this partition has no quorum").len() == 1;
        must(&report, report.acknowledged == 1 && is_logged, "one is stored, and one is refused").unwrap();
    }
}

#[test]
fn a_record_needs_no_disk_beside_a_member_of_the_last_release() {
    for (seed, older) in seeds().flat_map(|seed| [0, 1, 2].map(|older| (seed, older))) {
        let mut plan = on_failing_disks(seed, 3, 15_000);
        plan.power_on[older] = 10;
        plan.inject(1, "older", move |world| world.machines[older].speaks = Versions(5, 6));
        record(&mut plan, 8000, 1);
        let report = run(seed, plan, true);
        must(&report, goes_on(&report, 8.0), "the agent goes on within a second").unwrap();
    }
}

#[test]
#[cfg(debug_assertions)]
fn the_checker_finds_the_planted_bugs() {
    let violation = |bug, scenario: fn(u64) -> Result<(), String>| {
        rhapsody_node::with_bug(bug, || scenario(2)).expect_err(bug)
    };
    assert!(violation("DropsRecordsInMerge", equal_primary_returns).contains("S15: view"));
    assert!(violation("ForgetsRecordsInCrash", all_cores_crash).contains("S15: view"));
    assert!(violation("GuessesOrderOfChanges", holder_meets_an_earlier_change).contains("S15: view"));
    assert!(violation("RevivesRecords", holder_misses_the_deletion).contains("has outranked"));
}

/// n1 has a change on its disk alone. The others boot without it on stalled disks, and acknowledge a record. n1 boots at 14 s.
fn record_beside_an_unknown_change(seed: u64) -> Plan {
    let mut plan = Plan { fencing: false, ..quiet(seed, 3, Rack::default()) };
    plan.inject(7000, "a new view", |world| restart(world, 2));
    plan.inject(8000, "a change, and a power cut", |world| {
        (1..3).for_each(|m| world.machines[m].disk.stalled_until = 20_000);
        world.change(0, |_| {});
        for (m, downtime_ms) in [(0, 6000), (1, 1000), (2, 1000)] {
            world.later(100, move |world| world.power_off(m, "power cut"));
            world.after(downtime_ms, Event::Boot { m });
        }
    });
    plan.inject(11_000, "record", |world| _ = world.record(1));
    plan
}

#[test]
fn a_quorum_keeps_its_records_against_a_change_that_one_disk_has() {
    let scenario = |seed| {
        let report = run(seed, record_beside_an_unknown_change(seed), true);
        must(&report, seen(&report, "IN FORCE").len() == 1, "the agent goes on")
    };
    check(scenario, "QuorumKeepsRecords");
}

/// The holder has lost its quorum when n1 returns.
fn holder_meets_an_earlier_change(seed: u64) -> Result<(), String> {
    let mut plan = record_beside_an_unknown_change(seed);
    cut_off(&mut plan, 12_000, 12_000);
    let report = run(seed, plan, true);
    must(&report, seen(&report, "IN FORCE").len() == 1, "the agent goes on")
}

#[test]
fn a_holder_without_quorum_keeps_its_records_against_an_earlier_change() {
    check(holder_meets_an_earlier_change, "ChangeOrderedByIncarnation");
}

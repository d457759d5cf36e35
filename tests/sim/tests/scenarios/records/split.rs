//! Records and forced changes on two nodes that cannot fence each other (S16).

use super::*;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_sim::topics::{arrangements, ban_from_nowhere};
use rhapsody_sim::world::FenceMode;
use std::sync::{Arc, Mutex};

/// A change waits for the race until this time.
const RACE_ENDS: u64 = 27_500;

/// A device that is called once for each attempt, and may hang for longer than the faults last.
fn patient_rack() -> Rack {
    Rack::one(|device| device.options = vec![("pcmk_reboot_timeout", "60s"), ("pcmk_reboot_retries", "1")])
}

/// The nodes are split from 6 s until the faults end, and their fencing fails.
fn split(seed: u64) -> Plan {
    let mut plan = quiet(seed, 2, patient_rack());
    plan.inject(6000, "the fencing fails", |world| world.fence_mode = FenceMode::Fails);
    cut_off(&mut plan, 6000, 23_900);
    plan
}

fn power_cut(plan: &mut Plan, at: u64, m: usize, boot_at: u64) {
    plan.inject(at, "power cut", move |world| world.power_off(m, "power cut"));
    plan.inject(boot_at, "power on", move |world| world.boot(m));
}

fn force_ban(plan: &mut Plan, at: u64, m: usize) {
    plan.inject(at, "forced ban", move |world| world.force_change(m, |cib| ban_from_nowhere(cib, at)));
}

/// Node `m` is told that its peer is down.
fn confirm_peer(plan: &mut Plan, at: u64, m: usize) {
    let node = format!("n{}", 2 - m);
    plan.inject(at, "confirm", move |world| {
        _ = world.request(m, Request::ConfirmFenced { node: node.clone() })
    });
}

/// Runs the plan, and returns the report with the stored configuration of n1 after the nodes have met.
fn run_to_reunion(seed: u64, mut plan: Plan) -> (Report, String) {
    let configuration = Arc::new(Mutex::new(String::new()));
    let copy = configuration.clone();
    plan.inject(29_000, "look later", move |world| {
        let copy = copy.clone();
        world.waiting_clients += 1;
        world.later(8000, move |world: &mut World| {
            world.waiting_clients -= 1;
            *copy.lock().unwrap() = world.machines[0].disk.stored.clone().unwrap().xml;
        });
    });
    let report = run(seed, plan, true);
    let configuration = configuration.lock().unwrap().clone();
    (report, configuration)
}

fn markers(configuration: &str) -> usize {
    configuration.matches("name=\"change-").count()
}

fn survivor_loses_power(seed: u64) -> Result<(), String> {
    let mut plan = split(seed);
    power_cut(&mut plan, 6000, 1, 16_000);
    record(&mut plan, 14_000, 0);
    power_cut(&mut plan, 15_000, 0, 20_000);
    let (report, configuration) = run_to_reunion(seed, plan);
    must(&report, goes_on(&report, 14.0) && markers(&configuration) == 1, "the record outlives the power cut")
}

/// The configuration of n2 has the higher version.
fn both_write_and_reboot(seed: u64) -> Result<(), String> {
    let mut plan = split(seed);
    (0..2).for_each(|m| record(&mut plan, 14_000, m));
    force_ban(&mut plan, RACE_ENDS, 1);
    (0..2).for_each(|m| power_cut(&mut plan, 28_500, m, 29_000));
    let (report, configuration) = run_to_reunion(seed, plan);
    must(&report, markers(&configuration) == 2 && configuration.contains("forced-"), "nothing is lost")
}

/// The forced change of n2 includes its record, and is the only change.
fn fenced_node_has_the_newest_configuration(seed: u64) -> Result<(), String> {
    let mut plan = split(seed);
    record(&mut plan, 14_000, 1);
    force_ban(&mut plan, RACE_ENDS, 1);
    power_cut(&mut plan, 28_000, 1, 29_500);
    confirm_peer(&mut plan, 28_100, 0);
    power_cut(&mut plan, 28_500, 0, 29_500);
    let (report, configuration) = run_to_reunion(seed, plan);
    let is_logged = seen(&report, "was made while the nodes were split, and lost").len() == 1;
    must(
        &report,
        markers(&configuration) == 0 && configuration.contains("forced-") && is_logged,
        "only the ban stays",
    )
}

#[test]
fn a_record_of_a_split_outlives_a_power_cut() {
    check(survivor_loses_power, "SplitRecordStored");
}

#[test]
fn both_nodes_keep_their_records_if_neither_was_fenced() {
    check(both_write_and_reboot, "SplitRecordKept");
}

#[test]
fn the_record_of_a_fenced_node_is_undone_in_its_configuration() {
    check(fenced_node_has_the_newest_configuration, "SplitRecordUndone");
}

#[test]
fn forced_changes_of_a_fenced_node_do_not_outrank_the_records_of_the_other() {
    let scenario = |seed| {
        let mut plan = split(seed);
        record(&mut plan, 14_000, 1);
        (0..3).for_each(|n| force_ban(&mut plan, RACE_ENDS + 100 * n, 1));
        power_cut(&mut plan, 28_000, 1, 29_500);
        confirm_peer(&mut plan, 28_100, 0);
        record(&mut plan, 28_200, 0);
        power_cut(&mut plan, 28_500, 0, 29_500);
        let (report, configuration) = run_to_reunion(seed, plan);
        let holds =
            report.acknowledged == 1 && markers(&configuration) == 1 && !configuration.contains("forced-");
        must(&report, holds, "only the record from after the fencing stays")
    };
    check(scenario, "SplitRecordDropped");
}

#[test]
fn both_nodes_keep_their_records_if_each_has_fenced_the_other() {
    let scenario = |seed| {
        let mut plan = split(seed);
        for m in 0..2 {
            record(&mut plan, 14_000, m);
            plan.inject(15_999, "a false report", move |world| world.checks.mark_falsely_fenced(m, 16_000));
            confirm_peer(&mut plan, 16_000, m);
            power_cut(&mut plan, 16_050, m, 29_000);
        }
        let (report, configuration) = run_to_reunion(seed, plan);
        must(&report, markers(&configuration) == 2, "both records stay")
    };
    check(scenario, "SplitRecordKept");
}

/// Calls `act` as soon as an operation of the resource runs on machine `m`.
fn during_operation(world: &mut World, m: usize, resource: &'static str, act: fn(&mut World, usize)) {
    if world.machines[m].running.values().any(|running| running.operation.resource.id == resource) {
        act(world, m);
    } else if !world.faults_have_ended {
        world.later(1, move |world: &mut World| during_operation(world, m, resource, act));
    }
}

/// Adds `database`, which is promoted on machine `primary`. Its monitors have a timeout of 5 s.
fn add_database(plan: &mut Plan, primary: usize) {
    arrangements::add(plan);
    plan.constraints += &format!(
        "<rsc_location id='p' rsc='database-c' role='Promoted' node='n{}' score='1000'/>",
        primary + 1
    );
}

fn name_the_primary(world: &mut World, m: usize) {
    world.log_line(m, || "the agent writes".to_owned());
    world.record_with(m, Some("database"), |cib: &mut Cib| {
        let config = cib.crm_config_mut();
        let set = cib.child(config, "cluster_property_set").unwrap();
        nvpair::set(cib, set, "primary", &format!("says-n{}", m + 1));
    });
}

#[test]
fn the_primary_wins_an_attribute_that_both_nodes_have_written() {
    for (seed, primary) in seeds().flat_map(|seed| [(seed, 0), (seed, 1)]) {
        let mut plan = split(seed);
        add_database(&mut plan, primary);
        for m in 0..2 {
            // The replica's monitors are cancelled for a promotion that waits for the fencing.
            let resource = if m == primary { "database" } else { "everywhere" };
            plan.inject(14_000, "records", move |world| {
                during_operation(world, m, resource, name_the_primary)
            });
        }
        force_ban(&mut plan, RACE_ENDS, 1 - primary);
        let (report, configuration) = run_to_reunion(seed, plan);
        let holds = configuration.contains(&format!("says-n{}", primary + 1)) && markers(&configuration) == 2;
        must(&report, holds, "the primary's value stays").unwrap();
    }
}

#[test]
fn a_record_waits_for_a_hanging_device_until_half_of_its_timeout() {
    let scenario = |seed| {
        let mut plan = split(seed);
        add_database(&mut plan, 0);
        plan.inject(6001, "the device hangs", |world| world.fence_mode = FenceMode::Hangs);
        plan.inject(9000, "record", |world| during_operation(world, 0, "database", name_the_primary));
        let report = run(seed, plan, true);
        let [written, in_force] = ["the agent writes", "IN FORCE"].map(|words| after(&report, 9.0, words));
        let is_on_time = written
            .first()
            .zip(in_force.first())
            .is_some_and(|(from, to)| (2.45..2.55).contains(&(to - from)));
        must(&report, is_on_time, "it takes effect 2.5 s after its operation began")
    };
    check(scenario, "RecordAwaitsRace");
}

#[test]
fn the_loser_of_a_race_acknowledges_no_record() {
    let scenario = |seed| {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        cut_off(&mut plan, 8000, 12_000);
        (0..2).for_each(|m| record(&mut plan, 9150, m));
        let report = run(seed, plan, true);
        must(
            &report,
            report.acknowledged == 1 && seen(&report, "IN FORCE").is_empty(),
            "only the winner's counts",
        )
    };
    check(scenario, "RecordAwaitsRace");
}

/// Agents read a value back to see whether they have written it.
#[test]
fn a_record_from_before_the_loss_is_noticed_cannot_be_read_during_the_race() {
    let scenario = |seed| {
        let mut plan = split(seed);
        plan.inject(6001, "the device hangs", |world| world.fence_mode = FenceMode::Hangs);
        (0..2).for_each(|m| record(&mut plan, 6050, m));
        plan.inject(12_000, "a look", |world| {
            let processes = world.machines.iter().flat_map(|machine| &machine.process);
            if processes.map(|process| markers(&process.node().configuration().to_xml())).sum::<usize>() > 0 {
                world.checks.violations.push("a record is in force during the race".to_owned());
            }
        });
        let report = run(seed, plan, true);
        must(&report, after(&report, 16.0, "IN FORCE").len() == 2, "both take effect after the wait")
    };
    check(scenario, "RecordAwaitsPeer");
}

#[test]
fn a_replica_is_not_promoted_on_a_score_from_before_the_records_of_its_primary() {
    let scenario = |seed| {
        let mut plan = quiet(seed, 2, patient_rack());
        arrangements::add(&mut plan);
        plan.inject(6000, "the fencing fails", |world| world.fence_mode = FenceMode::Fails);
        cut_off(&mut plan, 6000, 12_000);
        plan.inject(11_000, "record", |world| during_operation(world, 0, "database", name_the_primary));
        power_cut(&mut plan, 17_500, 0, 18_000);
        plan.inject(18_000, "n1 starts slowly", |world| world.slow_agents.push(("start", 4000)));
        for (at, is_on) in [(19_000, true), (29_000, false)] {
            plan.inject(at, "standby", move |world| {
                world.change(1, |cib| rhapsody_sim::topics::attribute(cib, 0, "standby", is_on));
            });
        }
        let report = run(seed, plan, true);
        let is_promoted = !after(&report, 18.0, "database_promote_0 on n2").is_empty();
        let is_monitored = !after(&report, 18.0, "database_monitor_5000 on n2: rc 0").is_empty();
        must(&report, is_monitored && !is_promoted, "n2 is monitored again, and needs a new score")
    };
    check(scenario, "OutdatedScoreDeleted");
}

#[test]
fn a_failure_in_an_earlier_split_does_not_end_the_next_race() {
    let scenario = |seed| {
        let mut plan = quiet(seed, 2, patient_rack());
        plan.inject(6000, "the fencing fails", |world| world.fence_mode = FenceMode::Fails);
        cut_off(&mut plan, 6000, 6000);
        plan.inject(18_000, "the device hangs", |world| world.fence_mode = FenceMode::Hangs);
        cut_off(&mut plan, 18_000, 11_000);
        (0..2).for_each(|m| record(&mut plan, 21_000, m));
        let report = run(seed, plan, true);
        must(&report, after(&report, 21.0, "IN FORCE").is_empty(), "the records wait")
    };
    check(scenario, "RecordAwaitsRace");
}

#[test]
fn a_node_that_has_not_seen_its_peer_refuses() {
    for seed in seeds() {
        let mut plan = split(seed);
        power_cut(&mut plan, 8000, 0, 9000);
        record(&mut plan, 14_000, 0);
        force_ban(&mut plan, RACE_ENDS, 0);
        let (report, configuration) = run_to_reunion(seed, plan);
        must(&report, markers(&configuration) == 0 && !configuration.contains("forced-"), "both are refused")
            .unwrap();
    }
}

#[test]
fn force_allows_only_a_restriction_and_only_after_a_failed_fencing() {
    for (seed, mode) in seeds().flat_map(|seed| [(seed, FenceMode::Fails), (seed, FenceMode::Hangs)]) {
        let mut plan = split(seed);
        plan.inject(6001, "the device's fault", move |world| world.fence_mode = mode);
        force_ban(&mut plan, RACE_ENDS, 0);
        plan.inject(28_000, "no restriction", |world| {
            world.force_change(0, |cib| rhapsody_sim::topics::attribute(cib, 0, "maintenance", true));
        });
        let report = run(seed, plan, true);
        let refusals = after(&report, 27.0, "is lost and not fenced").len();
        must(&report, refusals == if mode == FenceMode::Fails { 1 } else { 2 }, "the rest is refused")
            .unwrap();
    }
}

#[test]
#[cfg(debug_assertions)]
fn the_checker_finds_the_planted_bugs() {
    let violation = |bug, scenario: fn(u64) -> Result<(), String>| {
        rhapsody_node::with_bug(bug, || scenario(2)).expect_err(bug)
    };
    assert!(violation("KeepsSplitRecordsInMemory", survivor_loses_power).contains("but not on the disk"));
    assert!(violation("DropsRecordsOfSplit", both_write_and_reboot).contains("which was not fenced"));
    let text = violation("FencedNodeKeepsRecords", fenced_node_has_the_newest_configuration);
    assert!(text.contains("which was fenced"));
}

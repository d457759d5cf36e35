//! Scenarios with events that coincide with a live migration.

use super::*;
use rhapsody_sim::topics::attribute;
use rhapsody_sim::topics::migration::{add_guest, change_parameter, manage, prefer};

/// About one in four simulated migrations fails.
#[test]
fn a_failed_migration_raises_no_fail_count() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        plan.inject(8000, "migrate", |world| drop(world.change(1, |cib| prefer(cib, 1))));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "fail-count-guest").is_empty(), "no count")
    }
    check(scenario, "FailedMigrationNotCounted");
}

#[test]
fn update_during_migration_causes_no_failure() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        plan.inject(8000, "migrate", |world| drop(world.change(1, |cib| prefer(cib, 1))));
        plan.reloads = true;
        let parameter = ["value", "reloadable"][seed as usize % 2];
        plan.inject(8030 + 5 * seed, "update", move |world| {
            drop(world.change(1, |cib| change_parameter(cib, parameter)))
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "fail-count-guest").is_empty(), "no count")
    }
    check(scenario, "StaleParametersAbort");
}

#[test]
fn refresh_during_migration_causes_no_failure() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        plan.inject(8000, "migrate", |world| drop(world.change(1, |cib| prefer(cib, 1))));
        plan.inject(8030 + 5 * seed, "refresh, and back", move |world| {
            let node = seed.is_multiple_of(2).then(|| "n2".to_owned());
            world.request(0, Request::Refresh { resource: Some("guest".to_owned()), node, strict: false });
            world.change(0, |cib| prefer(cib, 0));
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "fail-count-guest").is_empty(), "no count")
    }
    check(scenario, "RefreshSparesMigrationTarget");
}

#[test]
fn unmanage_during_migration_causes_no_failure() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        plan.inject(8000, "migrate", |world| drop(world.change(1, |cib| prefer(cib, 1))));
        for (at, value) in [(8030 + 5 * seed, "false"), (10_500, "true")] {
            plan.inject(at, "manage", move |world| drop(world.change(1, |cib| manage(cib, value))));
        }
        let report = run(seed, plan, true);
        must(&report, seen(&report, "fail-count-guest").is_empty(), "no count")
    }
    check(scenario, "MonitorSkippedDuringMigration");
}

#[test]
fn migration_waits_until_its_target_expects_it() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        plan.inject(8000, "migrate to a node that hears nothing for a while", |world| {
            [0, 2].into_iter().for_each(|from| world.network.link(from, 1).loss_percent = 100);
            world.change(0, |cib| prefer(cib, 1));
            world.later(500, |world| world.network.heal());
        });
        let report = run(seed, plan, true);
        let begins = after(&report, 8.0, "EXEC migrate_to");
        must(
            &report,
            begins.first().is_some_and(|at| *at >= 8.5),
            "it begins when the target is connected again",
        )
    }
    check(scenario, "MigrationAwaitsTarget");
}

/// A source that is cut off from the cluster may keep sending until it is fenced.
#[test]
fn the_target_of_a_migration_is_cleared_after_its_source_is_fenced() {
    for seed in 1..=20 {
        let mut plan = Plan { token_ms: 300, ..quiet(seed, 3, Rack::default()) };
        add_guest(&mut plan);
        plan.faults =
            vec![PlannedFault { at: 7000, duration_ms: 8000, fault: Fault::FenceSlow, machine: 0, other: 0 }];
        plan.inject(8000, "to the second", |world| drop(world.change(1, |cib| prefer(cib, 1))));
        plan.inject(8040, "cut off", |world| world.isolate(0));
        plan.inject(8600, "to the third", |world| drop(world.change(1, |cib| prefer(cib, 2))));
        no_violation(&run(seed, plan, true)).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn migration_target_is_stopped_when_the_source_rejoins_quickly() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        add_guest(&mut plan);
        for (at, m) in [(8000, 1), (8100, 2)] {
            plan.inject(at, "migrate", move |world| drop(world.change(1, |cib| prefer(cib, m))));
        }
        plan.inject(8200, "the source boots", |world| {
            world.power_off(0, "crash");
            world.after(100, Event::Boot { m: 0 });
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "ArrivalRecorded");
}

#[test]
fn resource_that_needs_a_restart_is_not_migrated() {
    let cases = [("value", 0), ("reloadable", 1)];
    for ((parameter, migrations), by_standby) in
        cases.into_iter().flat_map(|case| [(case, false), (case, true)])
    {
        let mut plan = Plan { reloads: true, ..quiet(1, 3, Rack::default()) };
        add_guest(&mut plan);
        plan.inject(8000, "update and move", move |world| {
            world.change(1, |cib| {
                change_parameter(cib, parameter);
                if by_standby { attribute(cib, 0, "standby", true) } else { prefer(cib, 1) }
            });
        });
        let report = run(1, plan, true);
        must(&report, after(&report, 8.0, "EXEC migrate_to").len() == migrations, parameter).unwrap();
    }
}

#[test]
fn migration_waits_for_unfencing_of_its_target() {
    // The planted bug is the simplest way to get a node that is not unfenced and needs no probes.
    let mut plan = Plan { bug: Some("UnfencesLazily"), ..quiet(1, 3, Rack::storage()) };
    add_guest(&mut plan);
    plan.inject(5000, "migrate", |world| drop(world.change(1, |cib| prefer(cib, 2))));
    cut_off(&mut plan, 8000, 4000);
    plan.inject(11_900, "the device takes its time", |world| world.plan.rack.devices[0].slow_ms = 3000);
    let report = run(1, plan, true);
    let (let_in, begins) = (after(&report, 12.0, "STORAGE on"), after(&report, 12.0, "EXEC migrate_to"));
    must(&report, !let_in.is_empty() && begins.first() >= let_in.first(), "it waits").unwrap();
}

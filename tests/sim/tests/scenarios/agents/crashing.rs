//! Scenarios with a service that crashes between its monitors, which run every 10 s.

use super::*;
use rhapsody_cib::nvpair;
use rhapsody_sim::world::defects::{Broken, Defect, crash, crash_with_recovery};

const COUNTED: &str = "fail-count-r1#monitor_10000";

/// A cluster in which r1 crashes at these times.
fn crashing(seed: u64, times: &[u64]) -> Plan {
    let mut plan = quiet(seed, 3, Rack::default());
    for at in times {
        plan.inject(*at, "a service crashes", |world| crash(world, "r1"));
    }
    plan
}

fn set_meta(world: &mut World, name: &str, value: &str) {
    world.change(0, |cib| {
        let resource = element(cib, "r1");
        let set = nvpair::block_mut(cib, resource, "meta_attributes");
        nvpair::set(cib, set, name, value);
    });
}

fn host(world: &World) -> usize {
    world.machines.iter().position(|machine| machine.active.contains("r1")).expect("r1 runs")
}

fn refresh(world: &mut World) {
    world.request(0, Request::Refresh { resource: None, node: None, strict: false });
}

/// A cluster in which r1 crashes at this time, and then needs `recovery_ms` to start on its node. A start may take 5 s.
fn recovering(seed: u64, at: u64, recovery_ms: u64) -> Plan {
    let mut plan = crashing(seed, &[]);
    plan.inject(at, "a service crashes", move |world| crash_with_recovery(world, "r1", recovery_ms));
    plan
}

#[test]
fn counting_a_crash_never_restarts_the_service_again() {
    /// What happens after the crash is counted. Most of these erase or replace a record of the history.
    const SEQUELS: [fn(&mut World); 5] = [
        |_| {},
        |world| {
            set_meta(world, "maintenance", "true");
            world.later(3000, |world: &mut World| set_meta(world, "maintenance", "false"));
        },
        |world| set_meta(world, "failure-timeout", "2s"),
        |world| {
            world.change(0, |cib| {
                let monitor = element(cib, "r1-m");
                cib.set_attr(monitor, "interval", "7s");
            });
        },
        |world| (0..3).for_each(|m| restart(world, m)),
    ];
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = crashing(seed, &[6500]);
        // The history then has a probe in place of the start.
        if seed.is_multiple_of(2) {
            plan.inject(4000, "refresh", refresh);
        }
        plan.inject(20_000, "the sequel", SEQUELS[seed as usize % SEQUELS.len()]);
        let report = run(seed, plan, true);
        let counts = seen(&report, COUNTED);
        let holds = after(&report, 6.5, "EXEC start r1").len() == 1
            && after(&report, 6.5, "EXEC stop r1").len() == 1
            && counts.first().is_some_and(|(at, _)| *at > 10.0)
            && seen(&report, " is 2 now").is_empty();
        must(&report, holds, "r1 is restarted once, and its regular monitor counts one failure")
    }
    check(scenario, "RestartedCrashCounted");
}

#[test]
fn crashes_in_different_intervals_reach_the_migration_threshold() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = crashing(seed, &[7000, 17_000]);
        plan.inject(6000, "a threshold", |world| set_meta(world, "migration-threshold", "2"));
        let report = run(seed, plan, true);
        let starts: Vec<_> =
            seen(&report, "EXEC start r1").into_iter().filter(|(at, _)| *at < 30.0).collect();
        let holds = matches!(starts[..], [.., (_, home), (7.0..8.0, in_place), (20.0..27.0, spare)]
            if in_place == home && spare != home);
        must(&report, holds, &format!("r1 is restarted in place, and then moves: {starts:?}"))
    }
    check(scenario, "RestartedCrashCounted");
}

#[test]
fn a_recovery_outlasts_the_monitor() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = recovering(seed, 11_000, 4900);
        // The monitors begin again, so the next one is due at 14 s.
        plan.inject(4000, "refresh", refresh);
        let report = run(seed, plan, true);
        let (starts, counts) = (after(&report, 11.0, "EXEC start r1"), after(&report, 11.0, COUNTED));
        let holds = matches!((&starts[..], &counts[..]), ([11.0..12.0], [15.9..18.0, ..]));
        must(&report, holds, &format!("r1 starts once, and is counted then: {starts:?} {counts:?}"))
    }
    check(scenario, "RestartedCrashCounted");
}

#[test]
fn a_start_in_place_that_times_out_is_not_repeated() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = recovering(seed, 7000, 6000);
        // A failure that is reported meanwhile, as by a health check, makes the cluster order a stop.
        if seed.is_multiple_of(2) {
            plan.inject(8000, "a failure is reported", |world| {
                let (name, value) =
                    (format!("{}r1", rhapsody_protocol::REPORT_FAILURE), Some("1".to_owned()));
                world
                    .request(host(world), Request::SetAttribute { node: None, name, value, dampen_ms: None });
            });
        }
        let report = run(seed, plan, true);
        let starts: Vec<_> =
            seen(&report, "EXEC start r1").into_iter().filter(|(at, _)| (7.0..30.0).contains(at)).collect();
        let holds = matches!(starts[..], [(7.0..8.0, home), (12.0..13.0, spare)] if spare != home);
        must(&report, holds, &format!("r1 moves after the timeout: {starts:?}"))
    }
    check(scenario, "FailedStartInPlaceReported");
}

#[test]
fn no_start_in_place_follows_a_start_elsewhere_during_a_split() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, policy: "stop", ..quiet(seed, 2, Rack::default()) };
        plan.inject(6000, "a service crashes, and its stop is slow", move |world| {
            // The stop has to end after the nodes have met, and before the DC's next transition.
            world.slow_agents.push(("stop", 2050 + 30 * seed));
            crash(world, "r1");
        });
        cut_off(&mut plan, 6050, 2000);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "RestartYieldsToCopy");
}

#[test]
fn a_move_waits_for_a_recovery() {
    for seed in seeds() {
        let mut plan = recovering(seed, 7000, 4000);
        plan.inject(7500, "standby", |world| standby(world, host(world), true));
        let report = run(seed, plan, true);
        let starts = after(&report, 7.0, "EXEC start r1");
        let holds = matches!(starts[..], [_, 11.0..12.0]) && seen(&report, COUNTED).is_empty();
        must(&report, holds, &format!("r1 moves when it has started: {starts:?}")).unwrap();
    }
}

#[test]
fn a_restart_that_fails_at_once_is_repeated_after_the_regular_monitor() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = crashing(seed, &[7000]);
        plan.inject(6900, "starts fail", |world| {
            let broken = Broken { action: "start", machine: None, defect: Defect::Fails, until: 8000 };
            world.broken_agents.push(broken);
        });
        let report = run(seed, plan, true);
        let starts = after(&report, 7.0, "EXEC start r1");
        let holds = matches!(starts[..], [7.0..8.0, 10.0..17.0]) && seen(&report, "r1#start_0").is_empty();
        must(&report, holds, &format!("r1 is started again, and is not banned: {starts:?}"))
    }
    check(scenario, "IncompleteRestartReported");
}

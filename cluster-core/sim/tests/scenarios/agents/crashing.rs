//! Scenarios with a service that crashes between its monitors, which run every 10 s.

use super::*;
use rhapsody_cib::nvpair;
use rhapsody_sim::world::defects::{Broken, Defect, crash};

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

/// Makes every start hang from now until 12 s.
fn hang_starts(world: &mut World) {
    world.broken_agents.push(Broken { action: "start", machine: None, defect: Defect::Hangs, until: 12_000 });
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
fn a_restart_that_hangs_ends_when_the_monitor_is_due() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = crashing(seed, &[11_000]);
        // The monitors begin again, so the next one is due at 14 s, and the timeout of the start ends at 16 s.
        plan.inject(4000, "refresh", refresh);
        plan.inject(10_900, "starts hang", hang_starts);
        let report = run(seed, plan, true);
        let monitors = seen(&report, "r1_monitor_10000 on");
        let due = monitors.iter().map(|(at, _)| at + 10.0).rfind(|at| *at < 20.0).unwrap_or(0.0);
        let starts = after(&report, 11.0, "EXEC start r1");
        let holds = matches!(starts[..], [11.0..12.0, second] if (due..due + 0.6).contains(&second));
        must(&report, holds, &format!("r1 is recovered at {due}: {starts:?}"))
    }
    check(scenario, "IncompleteRestartReported");
}

#[test]
fn a_move_does_not_wait_for_a_restart_that_hangs() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = crashing(seed, &[7000]);
        plan.inject(6900, "starts hang", hang_starts);
        plan.inject(7500, "standby", |world| {
            world.broken_agents.clear();
            standby(world, host(world), true);
        });
        let report = run(seed, plan, true);
        let starts = after(&report, 7.0, "EXEC start r1");
        let holds = matches!(starts[..], [_, 7.5..8.5]) && seen(&report, COUNTED).is_empty();
        must(&report, holds, &format!("r1 moves at once, and nothing is counted: {starts:?}"))
    }
    check(scenario, "RestartCancelledByStop");
}

//! Cleanups and refreshes of a promoted instance, which the group `g` follows.

use super::*;
use rhapsody_sim::topics::arrangements;

const REFRESH_MS: u64 = 18_000;
const REFRESH_S: f64 = 18.0;
const PROBE_MS: u64 = 4000;

/// The primary is on n1. The probes after the refresh take `probe_ms`.
fn refreshed(seed: u64, nodes: usize, probe_ms: u64) -> Plan {
    let mut plan = quiet(seed, nodes, Rack::default());
    arrangements::add(&mut plan);
    plan.constraints += arrangements::AFTER_PROMOTION;
    plan.constraints +=
        "<rsc_colocation id='with' rsc='g' with-rsc='database-c' with-rsc-role='Promoted' score='INFINITY'/>";
    plan.inject(REFRESH_MS, "refresh", move |world| {
        world.slow_agents.extend(vec![("monitor", probe_ms); nodes]);
        let node = seed.is_multiple_of(2).then(|| "n1".to_owned());
        world.request(0, Request::Refresh { resource: Some("database".to_owned()), node, strict: false });
    });
    plan
}

fn stops(report: &Report) -> Vec<f64> {
    ["EXEC stop", "EXEC demote"].iter().flat_map(|words| after(report, REFRESH_S, words)).collect()
}

#[test]
fn a_refresh_of_a_primary_stops_nothing() {
    let scenario = |seed| {
        [(2, 5), (2, PROBE_MS), (3, PROBE_MS)].into_iter().try_for_each(|(nodes, probe_ms)| {
            let report = run(seed, refreshed(seed, nodes, probe_ms), true);
            let is_probed = !after(&report, REFRESH_S, "EXEC monitor database").is_empty();
            must(&report, is_probed && stops(&report).is_empty(), "it is only probed")
        })
    };
    check(scenario, "LastKnownRoleCounts");
}

#[test]
fn a_refresh_beside_an_unfenced_replica_stops_nothing() {
    let scenario = |seed| {
        let mut plan = refreshed(seed, 2, PROBE_MS);
        plan.inject(REFRESH_MS - 4000, "the replica and its board die", |world| {
            world.plan.rack.devices[0].broken = true;
            world.power_off(1, "crash");
            world.later(14_000, |world| world.plan.rack.devices[0].broken = false);
        });
        let report = run(seed, plan, true);
        let is_unfenced = seen(&report, "n2 is fenced").iter().all(|(at, _)| *at > 27.0);
        must(&report, is_unfenced && after(&report, REFRESH_S, "EXEC stop g").is_empty(), "the group stays")
    };
    check(scenario, "PrimaryProbedFirst");
}

#[test]
fn a_stop_for_another_cause_does_not_wait_for_the_probe() {
    let scenario = |seed| {
        let mut plan = refreshed(seed, 2, PROBE_MS);
        plan.inject(REFRESH_MS + 100, "n1 stops", |world| _ = world.request(0, Request::Stop));
        let report = run(seed, plan, true);
        let has_stopped =
            after(&report, REFRESH_S, "EXEC stop g1").first().is_some_and(|at| *at < REFRESH_S + 2.0);
        let has_waited =
            after(&report, REFRESH_S, "EXEC promote").first().is_some_and(|at| *at > REFRESH_S + 4.0);
        must(&report, has_stopped && has_waited, "the group stops at once, and the promotion waits")
    };
    check(scenario, "LastKnownRoleCounts");
}

#[test]
fn the_probe_ends_a_role_that_was_wrong() {
    let scenario = |seed| {
        let mut plan = refreshed(seed, 2, PROBE_MS);
        plan.inject(REFRESH_MS + 100, "the primary dies", |world| {
            world.machines[0].active.retain(|id| !id.starts_with("database"));
        });
        let report = run(seed, plan, true);
        let is_recovered = !after(&report, REFRESH_S + 4.0, "EXEC promote").is_empty();
        must(&report, is_recovered && !stops(&report).is_empty(), "the group restarts after a promotion")
    };
    check(scenario, "LastKnownRoleCounts");
}

//! All machines pause, and do not resume together.

use super::*;

const TOKEN_MS: u64 = 4000;
const PAUSE_MS: u64 = 8000;
const RESUME_MS: u64 = 18_000;
const RESUME_S: f64 = 18.0;

/// Machine `m` resumes `late_ms(m)` after [`RESUME_MS`].
fn paused(seed: u64, nodes: usize, late_ms: impl Fn(usize) -> u64) -> Plan {
    let mut plan = Plan {
        token_ms: TOKEN_MS,
        consensus_ms: 4800,
        policy: "stop",
        ..quiet(seed, nodes, Rack::default())
    };
    for m in 0..nodes {
        let ms = RESUME_MS - PAUSE_MS + late_ms(m);
        plan.inject(PAUSE_MS, "pause", move |world| world.pause_machine(m, ms));
    }
    plan
}

/// Seconds from the end of the pause to the first call of a fence device.
fn fencing_delay_s(report: &Report) -> f64 {
    after(report, RESUME_S, "FENCE n").first().map_or(f64::INFINITY, |at| at - RESUME_S)
}

#[test]
fn the_node_that_resumes_last_keeps_its_power_and_its_resources() {
    let scenario = |seed| {
        [(2, 1500), (2, 3500), (3, 1500), (3, 3500), (5, 2500)].into_iter().try_for_each(
            |(nodes, late_ms)| {
                let last = seed as usize % nodes;
                let report = run(seed, paused(seed, nodes, |m| if m == last { late_ms } else { 0 }), true);
                let is_unharmed = fenced(&report).is_empty() && after(&report, 8.0, "EXEC stop").is_empty();
                must(&report, is_unharmed, "nothing is fenced or stopped")
            },
        )
    };
    check(scenario, "ViewAwaitsPausedPeer");
}

#[test]
fn the_node_that_resumes_first_loses_quorum_in_time_and_fences_nobody() {
    let scenario = |seed| {
        let report = run(seed, paused(seed, 3, |m| [0, 1500, 3800][(m + seed as usize) % 3]), true);
        let is_timely =
            after(&report, RESUME_S, "quorum lost").first().is_some_and(|at| *at < RESUME_S + 1.3);
        must(&report, is_timely && fenced(&report).is_empty(), "it only stops its resources")
    };
    check(scenario, "ViewAwaitsPausedPeer");
}

#[test]
fn a_view_that_another_loss_needs_does_not_fence_the_late_node() {
    let scenario = |seed| {
        let mut plan = paused(seed, 5, |m| if m == 4 { 3000 } else { 0 });
        plan.inject(RESUME_MS - 1000, "n4 dies", |world| world.power_off(3, "crash"));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).iter().all(|node| *node == "n4"), "n5 keeps its power")
    };
    check(scenario, "FencingAwaitsPausedPeer");
}

#[test]
fn a_peer_that_does_not_resume_gets_one_token_however_often_the_others_pause() {
    let scenario = |seed| {
        let mut plan = paused(seed, 3, |m| if m == 2 { 11_000 } else { 0 });
        if seed % 2 == 0 {
            plan.inject(RESUME_MS + 500, "another pause", |world| {
                (0..2).for_each(|m| world.pause_machine(m, 4100))
            });
        }
        let report = run(seed, plan, true);
        let expected = if seed % 2 == 0 { 4.6..6.5 } else { 4.0..4.5 };
        must(&report, expected.contains(&fencing_delay_s(&report)), "it is fenced after its time")
    };
    check(scenario, "ViewAwaitsPausedPeer");
}

#[test]
fn a_peer_that_is_found_off_after_the_pause_is_not_awaited() {
    let scenario = |seed| {
        let mut plan = paused(seed, 3, |_| 0);
        plan.inject(RESUME_MS - 1000, "power cut", move |world| world.power_off(seed as usize % 3, "crash"));
        let report = run(seed, plan, true);
        must(&report, fencing_delay_s(&report) < 1.5, "it is fenced at once")
    };
    check(scenario, "PowerOffEndsWait");
}

#[test]
fn two_nodes_that_resume_apart_from_each_other_have_one_winner() {
    for seed in 1..=24 {
        let mut plan = paused(seed, 2, |m| if m == seed as usize % 2 { seed * 211 % 3000 } else { 0 });
        plan.rack = Rack::one(|device| device.slow_ms = 500);
        cut_off(&mut plan, RESUME_MS - 1000, 12_500);
        let report = run(seed, plan, true);
        let is_decided = fenced(&report).len() == 1 && fencing_delay_s(&report) >= 4.0;
        must(&report, is_decided, "one is fenced, after a token")
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn the_delay_of_a_device_still_decides_the_race() {
    for seed in 1..=4 {
        let mut plan = paused(seed, 2, |_| 0);
        let (delay, loser) = [("n1:2s", "n2"), ("n2:2s", "n1")][seed as usize % 2];
        plan.rack.devices[0].options.push(("pcmk_delay_base", delay));
        cut_off(&mut plan, RESUME_MS - 1000, 12_500);
        let report = run(seed, plan, true);
        must(&report, fenced(&report) == [loser], "the usual node loses")
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn the_wait_for_a_late_peer_does_not_starve_the_watchdogs() {
    let scenario = |seed| {
        let mut plan = Plan { token_ms: 3000, policy: "stop", ..quiet(seed, 3, Rack::default()) };
        rhapsody_sim::topics::watchdogs::arm(&mut plan, 5, 0);
        let last = seed as usize % 3;
        plan.inject(PAUSE_MS, "pause", move |world| {
            (0..3).for_each(|m| world.pause_machine(m, if m == last { 15_000 } else { 3100 }));
        });
        let report = run(seed, plan, true);
        let name = format!("n{}", last + 1);
        must(&report, seen(&report, "POWER OFF").iter().all(|(_, node)| *node == name), "the others stay up")
    };
    check(scenario, "ViewAwaitsPausedPeer");
}

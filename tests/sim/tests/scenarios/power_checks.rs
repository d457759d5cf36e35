//! Scenarios for the power check. A fence device that reports a silent node as off ends the wait for that node, and
//! no other response does.

use super::*;
use rhapsody_sim::world::StatusMode;

const FAULT_MS: u64 = 8000;
const FAULT_S: f64 = 8.0;

/// Each scenario varies only by the target and one more choice, so a few seeds cover it.
fn check_each(scenario: fn(u64) -> Result<(), String>, mark: &'static str) {
    let all = || (1..=12).for_each(|seed| scenario(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}")));
    assert!(is_hit_by(mark, all) || !cfg!(debug_assertions), "the scenario no longer reaches {mark:?}");
}

/// A plan whose full wait for a silent node is 6.6 s.
fn with_long_wait(seed: u64, nodes: usize, rack: Rack) -> Plan {
    Plan { token_ms: 3000, consensus_ms: 3600, ..quiet(seed, nodes, rack) }
}

fn cut_power(plan: &mut Plan, m: usize) {
    plan.inject(FAULT_MS, "power cut", move |world| world.power_off(m, "crash"));
}

fn set_mode(plan: &mut Plan, at: u64, mode: StatusMode) {
    plan.inject(at, "the device changes", move |world| world.set_status_mode(mode));
}

/// Seconds from the fault to the first line with these words.
fn delay_s(report: &Report, words: &str) -> f64 {
    after(report, FAULT_S, words).first().map_or(f64::INFINITY, |at| at - FAULT_S)
}

fn waits_in_full(report: &Report) -> bool {
    (6.4..7.0).contains(&delay_s(report, "FENCE n")) && delay_s(report, "the timeout has expired") < 7.0
}

#[test]
fn a_node_that_is_off_is_fenced_at_once_whatever_the_token() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan =
            Plan { token_ms: [3000, 30_000][seed as usize % 2], ..with_long_wait(seed, 3, Rack::default()) };
        cut_power(&mut plan, seed as usize % 3);
        let report = run(seed, plan, true);
        must(&report, delay_s(&report, "FENCE n") < 0.5, "it is fenced at once")?;
        must(&report, seen(&report, "misses heartbeats").len() == 1, "one member asks")?;
        must(&report, seen(&report, "the power is off").len() == 2, "both survivors log the reason")
    }
    check_each(scenario, "PowerOffEndsWait");
}

#[test]
fn two_nodes_that_lose_power_together_are_both_found() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 5, Rack::default());
        plan.constraints += "<rsc_location id='l' rsc='fence' node='n5' score='INFINITY'/>";
        cut_power(&mut plan, seed as usize % 3);
        cut_power(&mut plan, 3);
        let report = run(seed, plan, true);
        must(&report, delay_s(&report, "FENCE n") < 0.6, "the first is fenced at once")
    }
    check_each(scenario, "PowerOffEndsWait");
}

#[test]
fn a_new_boot_ends_the_wait_without_a_device() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { token_ms: 30_000, ..with_long_wait(seed, 3, Rack::default()) };
        plan.properties.push(("fencing-power-check", "false".to_owned()));
        let m = seed as usize % 3;
        cut_power(&mut plan, m);
        plan.inject(FAULT_MS + 2000, "boot", move |world| world.boot(m));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "STATUS").is_empty(), "the property turns all queries off")?;
        must(
            &report,
            delay_s(&report, "from a new boot") < 2.5 && delay_s(&report, "_start_0") < 3.5,
            "recovery follows the boot",
        )
    }
    check_each(scenario, "NewBootEndsWait");
}

#[test]
fn any_other_answer_means_the_full_wait_and_no_more() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        let modes = [StatusMode::SaysOn, StatusMode::Hangs, StatusMode::Throttles, StatusMode::Late(9000)];
        set_mode(&mut plan, FAULT_MS - 1, modes[seed as usize % 4]);
        cut_power(&mut plan, seed as usize % 3);
        let report = run(seed, plan, true);
        let queries = after(&report, FAULT_S, "STATUS").into_iter().filter(|at| *at < FAULT_S + 6.5).count();
        let expected = if modes[seed as usize % 4] == StatusMode::SaysOn { 4 } else { 1 };
        must(&report, queries == expected, "only an `on` is followed by more queries")?;
        must(&report, waits_in_full(&report), "fencing at the timeout")
    }
    check_each(scenario, "PowerQueryYieldsToFencing");
}

#[test]
fn a_switch_that_notices_the_cut_late_is_asked_again() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::one(|device| device.one_login = true));
        set_mode(&mut plan, 1, StatusMode::Lags(1000));
        cut_power(&mut plan, seed as usize % 3);
        let report = run(seed, plan, true);
        must(&report, (1.0..2.0).contains(&delay_s(&report, "FENCE n")), "the third query ends the wait")
    }
    check(scenario, "PowerQueryRepeated");
}

#[test]
fn no_query_is_repeated_that_could_run_into_the_fencing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        set_mode(&mut plan, FAULT_MS - 1, StatusMode::Late(1500));
        cut_off(&mut plan, FAULT_MS, 10_000);
        let report = run(seed, plan, true);
        let queries = after(&report, FAULT_S, "STATUS").into_iter().filter(|at| *at < FAULT_S + 6.5).count();
        must(&report, queries == 2 && waits_in_full(&report), "a slow device is asked twice")
    }
    check(scenario, "PowerQueryRepeated");
}

#[test]
fn a_requested_fencing_does_not_wait_for_a_hung_query() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        set_mode(&mut plan, 1, StatusMode::Hangs);
        plan.inject(FAULT_MS, "fence", move |world| {
            world.request(
                0,
                Request::Fence { node: format!("n{}", 2 + seed % 2), action: FenceAction::Reboot },
            );
        });
        let report = run(seed, plan, true);
        must(&report, delay_s(&report, "FENCE n") < 0.05, "the device is called at once")
    }
    check_each(scenario, "PowerQueryYieldsToFencing");
}

#[test]
fn a_device_that_reports_a_running_node_as_off_is_not_trusted() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        set_mode(&mut plan, 1, StatusMode::SaysOff);
        plan.inject(FAULT_MS, "pause", move |world| world.pause_machine(seed as usize % 3, 2500));
        let report = run(seed, plan, true);
        must(&report, after(&report, FAULT_S, "view_installed").is_empty(), "the pause changes nothing")
    }
    check_each(scenario, "WrongPowerStateDistrusted");
}

#[test]
fn a_late_answer_is_not_held_against_the_next_boot() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (mut plan, m) = (with_long_wait(seed, 3, Rack::default()), seed as usize % 3);
        set_mode(&mut plan, FAULT_MS - 1, StatusMode::Late(3000));
        cut_power(&mut plan, m);
        plan.inject(FAULT_MS + 1000, "boot", move |world| world.boot(m));
        plan.inject(FAULT_MS + 2500, "pause", move |world| world.pause_machine(m, 2000));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty(), "no node is fenced")
    }
    check_each(scenario, "NewBootEndsWait");
}

#[test]
fn both_supplies_must_be_off() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (mut plan, m) = (with_long_wait(seed, 3, Rack::two_switches()), seed as usize % 3);
        let supplies = [seed & 1 == 0, seed & 2 == 0];
        plan.inject(FAULT_MS, "outlets", move |world| world.machines[m].supplies = supplies);
        cut_power(&mut plan, m);
        let report = run(seed, plan, true);
        let holds =
            if supplies == [false; 2] { delay_s(&report, "FENCE n") < 0.5 } else { waits_in_full(&report) };
        must(&report, holds, "only two outlets that are off end the wait")
    }
    check_each(scenario, "PowerCheckInconclusive");
}

#[test]
fn storage_fencing_is_no_evidence() {
    let mut plan = with_long_wait(1, 3, Rack::storage());
    cut_power(&mut plan, 2);
    let report = run(1, plan, true);
    must(&report, waits_in_full(&report), "the full wait").unwrap();
}

#[test]
fn a_node_that_keeps_stalling_causes_few_queries() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        for i in 0..18 {
            plan.inject(FAULT_MS + 1000 * i, "pause", move |world| {
                world.pause_machine(seed as usize % 3, 600)
            });
        }
        let report = run(seed, plan, true);
        let queries = seen(&report, &format!("STATUS of n{}", seed % 3 + 1));
        must(
            &report,
            queries.iter().filter(|(at, _)| *at > FAULT_S).count() == 3 && fenced(&report).is_empty(),
            "three queries",
        )
    }
    check_each(scenario, "PowerQueriesLimited");
}

#[test]
fn either_of_two_nodes_takes_over_within_one_time_slot() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { token_ms: 30_000, ..with_long_wait(seed, 2, Rack::default()) };
        cut_power(&mut plan, seed as usize % 2);
        let report = run(seed, plan, true);
        // The slots grow with the duration of the device's start.
        let start = seen(&report, "operation: fence_start_0");
        let latency_s = start[1].0 - start[0].0;
        let slot_s = if seed.is_multiple_of(2) { 1.7 + 2.0 * latency_s } else { 0.0 };
        must(&report, delay_s(&report, "FENCE n") < 0.5 + latency_s + slot_s, "an early slot is used")
    }
    check_each(scenario, "RaceUsesEarlySlot");
}

#[test]
fn fence_race_has_one_survivor_if_the_device_lies_to_both() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 2, Rack::one(|device| device.slow_ms = 500));
        (plan.token_ms, plan.consensus_ms) = (1000, 120 * seed);
        set_mode(&mut plan, FAULT_MS - 1, StatusMode::SaysOff);
        if seed.is_multiple_of(3) {
            let deaf = seed as usize % 2;
            plan.inject(FAULT_MS, "one is deaf", move |world| world.network.link(1 - deaf, deaf).cut = true);
        }
        cut_off(&mut plan, FAULT_MS + 37 * seed, 14_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    }
    check(scenario, "RaceUsesEarlySlot");
}

#[test]
fn a_resource_that_does_not_wait_for_fencing_waits_for_the_full_silence() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::one(|device| device.slow_ms = 8000));
        plan.add_resource("eager", ("requires", "quorum"), "n3");
        cut_power(&mut plan, 2);
        let report = run(seed, plan, true);
        let start_s = delay_s(&report, "eager_start_0");
        must(
            &report,
            delay_s(&report, "FENCE n") < 0.6 && (6.4..7.5).contains(&start_s),
            "only the start waits",
        )
    }
    check_each(scenario, "UnfencedStartAwaitsFullSilence");
}

#[test]
fn a_detached_node_is_recovered_as_fast_as_a_member() {
    fn scenario(seed: u64) -> Result<(), String> {
        let (nodes, is_checked, m) = (2 + seed as usize % 2, seed > 4, seed as usize / 2 % 2);
        let mut plan = with_long_wait(seed, nodes, Rack::default());
        plan.properties.push(("fencing-power-check", is_checked.to_string()));
        plan.inject(FAULT_MS - 3000, "a long upgrade", move |world| {
            world.request(m, Request::Detach);
            world.machines[m].enabled = false;
        });
        cut_power(&mut plan, m);
        let report = run(seed, plan, true);
        let range = if is_checked { 0.0..0.8 } else { 6.4..7.0 };
        must(&report, range.contains(&delay_s(&report, "FENCE n")), "no more than a member's wait")
    }
    check_each(scenario, "PowerOffEndsWait");
}

#[test]
fn the_queries_of_all_members_do_not_overlap() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 3, Rack::default());
        set_mode(&mut plan, 1, StatusMode::Late(1000));
        let report = run(seed, plan, true);
        let queries = after(&report, 0.0, "STATUS");
        let are_apart = queries.windows(2).all(|two| two[1] - two[0] > 0.9995);
        must(&report, queries.len() == 3 && are_apart, "each node is verified, one after the other")
    }
    check_each(scenario, "PermitOfAnotherMember");
}

#[test]
fn the_survivors_do_not_wait_for_a_dc_that_they_have_fenced() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = with_long_wait(seed, 2 + seed as usize % 2, Rack::default());
        plan.properties.push(("fencing-power-check", "false".to_owned()));
        plan.inject(FAULT_MS, "the DC is fenced", |world| {
            let dc = world.dc().unwrap();
            world.request(dc, Request::Fence { node: format!("n{}", dc + 1), action: FenceAction::Reboot });
        });
        let report = run(seed, plan, true);
        let waited_s = delay_s(&report, "is the DC") - delay_s(&report, "POWER OFF (fenced)");
        must(&report, waited_s < 1.0 && fenced(&report).len() == 1, "another DC follows at once")
    }
    check_each(scenario, "FencedDcAdvertisedOff");
}

#[test]
fn the_node_that_finds_a_peer_off_waits_for_the_others_on_slow_links() {
    let scenario = |seed| {
        let mut plan =
            Plan { token_ms: 300, consensus_ms: 360, policy: "stop", ..quiet(seed, 5, Rack::default()) };
        plan.inject(11_000, "slow links", |world| {
            for (from, to) in (0..5).flat_map(|from| (0..5).map(move |to| (from, to))) {
                world.network.link(from, to).delay_ms = 30;
            }
        });
        plan.inject(12_000, "a node dies", move |world| world.power_off(seed as usize % 5, "crash"));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "no quorum").is_empty(), "no node is left alone")
    };
    check(scenario, "ViewAwaitsRowsAfterPowerCheck");
}

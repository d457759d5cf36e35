//! Splits of two nodes, one of which has a promoted instance.

use super::*;
use rhapsody_sim::world::{FenceMode, StatusMode, witness};
use rhapsody_witness::{Algorithm, Settings};

const SPLIT_MS: u64 = 8000;
const SPLIT_S: f64 = 8.0;
const NAMES: [&str; 2] = ["n1", "n2"];

/// The primary is on machine `m`.
fn with_primary(seed: u64, m: usize, rack: Rack) -> Plan {
    let mut plan = with_database(seed, rack);
    plan.constraints += &format!(
        "<rsc_location id='primary' rsc='database-c' role='Promoted' node='{}' score='100'/>",
        NAMES[m]
    );
    plan
}

fn move_primary(cib: &mut rhapsody_cib::Cib, m: usize) {
    let location = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some("primary"));
    cib.set_attr(location.unwrap(), "node", NAMES[m]);
}

/// Boards that take 4 s, and a delay that lets n1 win.
fn slow_boards() -> Rack {
    let options = vec![("pcmk_delay_base", "n1:6s"), ("pcmk_reboot_timeout", "20s")];
    Rack::one(|device| (device.slow_ms, device.options) = (4000, options))
}

fn survives(seed: u64, plan: Plan, m: usize) -> Result<(), String> {
    let report = run(seed, plan, true);
    must(&report, fenced(&report) == [NAMES[1 - m]], &format!("{} alone is fenced", NAMES[1 - m]))
}

/// The seconds from a fault at `fault_s` until a device is called.
fn fencing_delay_s(report: &Report, fault_s: f64) -> f64 {
    after(report, fault_s, "FENCE n").first().map_or(f64::INFINITY, |at| at - fault_s)
}

#[test]
fn the_primary_wins_whatever_else_runs_and_whatever_the_delays() {
    const DELAYS: [Option<(&str, &str)>; 6] = [
        None,
        Some(("pcmk_delay_base", "n1:3s")),
        Some(("pcmk_delay_base", "n2:3s")),
        Some(("pcmk_delay_base", "2s")),
        Some(("pcmk_delay_base", "0")),
        Some(("pcmk_delay_max", "4s")),
    ];
    check_variants(24, "ReplicaYieldsRace", |seed| {
        let (m, busy, delay) = (seed as usize % 2, seed as usize / 2 % 2, DELAYS[seed as usize / 4 % 6]);
        let mut plan = with_primary(seed, m, Rack::one(|device| device.options.extend(delay)));
        for name in ["one", "two", "three", "four", "five", "six", "seven"] {
            plan.add_resource(name, ("priority", "0"), NAMES[busy]);
        }
        cut_off(&mut plan, SPLIT_MS + 13 * seed, 16_000);
        survives(seed, plan, m)
    });
}

#[test]
fn the_primary_wins_if_one_direction_fails_first_or_the_schedule_is_late() {
    check_variants(12, "ReplicaYieldsRace", |seed| {
        let (m, deaf) = (seed as usize % 2, seed as usize / 2 % 2);
        let mut plan = with_primary(seed, m, Rack::one(|device| device.slow_ms = 500));
        if seed.is_multiple_of(3) {
            plan.properties.push(("transition-delay", format!("{}ms", 500 + seed * 97 % 1000)));
        }
        plan.inject(12_000, "one is deaf", move |world| world.network.link(1 - deaf, deaf).cut = true);
        cut_off(&mut plan, 12_000 + seed * 237 % 3000, 14_000);
        survives(seed, plan, m)
    });
}

/// The primary first waits twice `token` for its replica to join. The slow boards need the whole gap between the delays.
#[test]
fn the_primary_wins_if_it_still_hears_the_replica() {
    const DEVICES: [(Option<(&str, &str)>, u64); 5] = [
        (None, 0),
        (Some(("pcmk_delay_base", "n1:4s")), 3000),
        (Some(("pcmk_delay_base", "n2:4s")), 3000),
        (Some(("pcmk_delay_base", "2s")), 0),
        (Some(("pcmk_delay_max", "3s")), 0),
    ];
    check_variants(10, "ReplicaAllowsForOneWayLink", |seed| {
        let (m, (delay, slow_ms)) = (seed as usize % 2, DEVICES[seed as usize / 2 % 5]);
        let rack = Rack::one(|device| {
            device.slow_ms = slow_ms;
            device.options.extend(delay.into_iter().chain([("pcmk_reboot_timeout", "20s")]));
        });
        let token_ms = [2150, 1000, 3000, 1500][seed as usize / 10 % 4];
        let mut plan = Plan { token_ms, ..with_primary(seed, m, rack) };
        plan.inject(SPLIT_MS + 13 * seed, "the replica is deaf", move |world| {
            world.network.link(m, 1 - m).cut = true;
            world.later(20_000, |world| world.network.heal());
        });
        survives(seed, plan, m)
    });
}

#[test]
fn an_explicit_priority_fencing_delay_turns_the_yielding_off() {
    for delay in ["0", "5s"] {
        let mut plan = with_primary(1, 1, slow_boards());
        plan.properties.push(("priority-fencing-delay", delay.to_owned()));
        cut_off(&mut plan, SPLIT_MS, 16_000);
        survives(1, plan, 0).unwrap();
    }
}

/// The nodes may disagree about the primary, or see none.
#[test]
fn a_split_during_a_switchover_leaves_one_node_on() {
    check_variants(24, "ReplicaYieldsRace", |seed| {
        let from = seed as usize % 2;
        let mut plan = with_primary(seed, from, slow_boards());
        plan.inject(SPLIT_MS, "switchover", move |world| {
            world.slow_agents.extend([("demote", 100), ("promote", 100)]);
            world.change(seed as usize / 2 % 2, |cib| move_primary(cib, 1 - from));
        });
        cut_off(&mut plan, SPLIT_MS + seed * 17 % 400, 21_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    });
}

/// The DC orders the promotion before it has noticed the split. Only the old primary has the last writes.
#[test]
fn a_primary_that_is_demoted_during_a_split_wins() {
    for from in 0..2 {
        let mut plan = Plan { token_ms: 3000, ..with_primary(1, from, slow_boards()) };
        plan.inject(SPLIT_MS, "switchover", move |world| {
            world.slow_agents.push(("demote", 1500));
            world.change(0, |cib| move_primary(cib, 1 - from));
        });
        // Notifications would hold up the promotion.
        let notify = r#"name="notify" value="true""#;
        assert!(plan.extra_resources.contains(notify));
        plan.extra_resources = plan.extra_resources.replace(notify, r#"name="notify" value="false""#);
        cut_off(&mut plan, SPLIT_MS + 500, 21_000);
        survives(1, plan, from).unwrap();
    }
}

/// A new process that did not yield would fence at the same time as the primary.
#[test]
fn a_replica_still_yields_after_its_process_has_crashed() {
    check_variants(10, "ReplicaYieldsRace", |seed| {
        let mut plan = with_primary(seed, 1, slow_boards());
        cut_off(&mut plan, SPLIT_MS, 21_000);
        plan.inject(SPLIT_MS + seed * 700 % 7000, "restart", |world| restart(world, 0));
        survives(seed, plan, 1)
    });
}

/// The manual's delay, which makes a replica on n1 wait 22.6 s.
fn with_long_delay(seed: u64) -> Plan {
    let options = vec![("pcmk_delay_base", "n1:10s"), ("pcmk_reboot_timeout", "20s")];
    with_primary(seed, 1, Rack::one(|device| (device.slow_ms, device.options) = (4000, options)))
}

/// A delay that began again would end together with the replica's wait.
#[test]
fn a_primary_still_wins_after_its_process_has_crashed() {
    check_variants(10, "PrimaryResumesDelay", |seed| {
        let mut plan = with_long_delay(seed);
        cut_off(&mut plan, 4000, 26_000);
        plan.inject(5200 + seed * 950 % 9800, "restart", |world| restart(world, 1));
        survives(seed, plan, 1)
    });
}

#[test]
fn a_primary_that_is_too_late_leaves_one_node_on() {
    check_variants(8, "LatePrimaryAwaitsPeer", |seed| {
        let mut plan = with_primary(seed, 1, slow_boards());
        cut_off(&mut plan, 4000, 26_000);
        // The primary's turn comes at 11 s, and that of the replica at 19.6 s.
        let until = 12_500 + seed / 2 * 1700 % 7000;
        if seed.is_multiple_of(2) {
            plan.inject(10_000, "the devices fail", |world| world.fence_mode = FenceMode::Fails);
            plan.inject(until.min(16_000), "they work", |world| world.fence_mode = FenceMode::Works);
        } else {
            plan.inject(10_000, "the process is down for long", move |world| {
                world.kill_process(1);
                world.after(until - 10_000, Event::StartProcess { m: 1, boot: world.machines[1].boot });
            });
        }
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    });
}

#[test]
fn a_primary_that_shuts_down_outwaits_the_replica() {
    check_variants(8, "LeavingNodeYieldsRace", |seed| {
        let m = seed as usize % 2;
        let delay = (seed / 2 % 2 == 1).then_some(("pcmk_delay_base", "n1:3s"));
        let mut plan = with_primary(seed, m, Rack::one(|device| device.options.extend(delay)));
        let at = if seed / 4 % 2 == 1 { SPLIT_MS + 500 } else { SPLIT_MS - 20 };
        plan.inject(at, "stop", move |world| _ = world.request(m, Request::Stop));
        cut_off(&mut plan, SPLIT_MS, 21_000);
        let report = run(seed, plan, true);
        must(&report, !fenced(&report).contains(&NAMES[1 - m]), "the one that stays is not fenced")
    });
}

#[test]
fn a_primary_that_is_found_off_is_not_waited_for() {
    check_variants(4, "PrimaryFoundOff", |seed| {
        let delay_s = |is_off: bool| {
            let delay = (seed / 2 % 2 == 1).then_some(("pcmk_delay_base", "n1:3s"));
            let rack = Rack::one(|device| device.options.extend(delay));
            let mut plan = Plan { token_ms: 3000, ..with_primary(seed, seed as usize % 2, rack) };
            plan.properties.extend(is_off.then(|| ("priority-fencing-delay", "0".to_owned())));
            plan.inject(SPLIT_MS, "power cut", move |world| world.power_off(seed as usize % 2, "crash"));
            let report = run(seed, plan, true);
            no_violation(&report).map(|()| fencing_delay_s(&report, SPLIT_S))
        };
        let (by_default, without_yielding) = (delay_s(false)?, delay_s(true)?);
        let is_as_fast = by_default < without_yielding + 0.1;
        is_as_fast.then_some(()).ok_or_else(|| format!("{by_default} s against {without_yielding} s"))
    });
}

/// The primary is lost after 1 s. It would have its turn 10 s later, and that is left to it in case the device is wrong.
/// The device then starts on the replica's node, so a running query begins again.
#[test]
fn a_report_after_the_loss_ends_the_wait() {
    for (mode, delay_s) in [
        (StatusMode::Late(2500), 2.5..3.8),
        (StatusMode::Lags(2000), 2.0..4.5),
        (StatusMode::Late(9000), 15.0..17.0),
        (StatusMode::Hangs, 22.6..24.6),
    ] {
        let mut plan = with_long_delay(1);
        plan.inject(4900, "the device changes", move |world| world.set_status_mode(mode));
        plan.inject(5000, "power cut", |world| world.power_off(1, "crash"));
        let report = run(1, plan, true);
        let waited_s = fencing_delay_s(&report, 5.0);
        let what = format!("with {mode:?} it waits {delay_s:?} s, and not {waited_s}");
        must(&report, delay_s.contains(&waited_s), &what).unwrap();
    }
}

#[test]
fn a_dead_primary_that_is_not_found_off_is_fenced_after_the_wait() {
    let mut plan = with_primary(1, 1, slow_boards());
    plan.inject(SPLIT_MS - 100, "the device changes", |world| world.set_status_mode(StatusMode::SaysOn));
    plan.inject(SPLIT_MS, "power cut", |world| world.power_off(1, "crash"));
    let report = run(1, plan, true);
    // The peer is lost a little before its token ends.
    let is_in_time = (15.1..16.1).contains(&fencing_delay_s(&report, SPLIT_S));
    must(&report, is_in_time, "it waits twice the delay, and 2.6 s for a one-way link").unwrap();
}

#[test]
fn only_the_first_attempt_of_a_race_allows_for_a_one_way_link() {
    let mut plan =
        with_primary(1, 1, Rack::one(|device| device.options = vec![("pcmk_delay_base", "n1:3s")]));
    plan.inject(SPLIT_MS - 100, "the device changes", |world| {
        world.set_status_mode(StatusMode::SaysOn);
        world.fence_mode = FenceMode::Fails;
    });
    plan.inject(SPLIT_MS, "power cut", |world| world.power_off(1, "crash"));
    plan.inject(22_000, "the device works", |world| world.fence_mode = FenceMode::Works);
    let report = run(1, plan, true);
    let failed_s = seen(&report, "(attempt 1)").first().map_or(f64::NAN, |(at, _)| *at);
    let calls = seen(&report, "FENCE n");
    let wait_s = calls.iter().map(|(at, _)| at - failed_s).find(|wait_s| *wait_s > 0.0);
    let is_in_time = wait_s.is_some_and(|wait_s| (6.0..8.0).contains(&wait_s));
    must(&report, is_in_time, &format!("it waits twice the delay and a second, and not {wait_s:?} s"))
        .unwrap();
}

#[test]
fn a_device_that_reports_both_nodes_as_off_leaves_one_on() {
    check_variants(8, "PrimaryFoundOff", |seed| {
        let rack = if seed / 2 % 2 == 1 { slow_boards() } else { Rack::default() };
        let mut plan = Plan { token_ms: 3000, ..with_primary(seed, seed as usize % 2, rack) };
        plan.inject(SPLIT_MS - 100, "the device changes", |world| world.set_status_mode(StatusMode::SaysOff));
        cut_off(&mut plan, SPLIT_MS + 13 * seed, 20_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    });
}

fn witnessed(seed: u64, m: usize, has_explicit_tie_breaker: bool) -> Plan {
    let device = Settings { has_explicit_tie_breaker, ..witness::device(Algorithm::FiftyFiftySplit, 2) };
    let quorum = QuorumConfig { device: Some(device), ..QuorumConfig::default() };
    let rack = Rack::one(|device| device.options.push(("pcmk_delay_base", "n1:3s")));
    let mut plan = Plan { quorum, policy: "stop", ..with_primary(seed, m, rack) };
    cut_off(&mut plan, SPLIT_MS, 16_000);
    plan
}

#[test]
fn our_witness_votes_for_the_primary_unless_a_tie_breaker_is_set() {
    for m in 0..2 {
        survives(1, witnessed(1, m, false), m).unwrap();
        survives(1, witnessed(1, m, true), 0).unwrap();
        survives(1, Plan { witness_is_stateless: true, ..witnessed(1, m, false) }, 0).unwrap();
    }
}

#[test]
fn a_replica_with_the_vote_does_not_yield() {
    for policy in ["stop", "ignore"] {
        let report = run(1, Plan { policy, ..witnessed(1, 1, true) }, true);
        let is_prompt = fenced(&report).first() == Some(&"n2") && fencing_delay_s(&report, SPLIT_S) < 2.5;
        must(&report, is_prompt, "n2 is fenced at once").unwrap();
    }
}

//! Scenarios in which slowness must cost only time. Plans from `healthy` include the checks for that.

use super::*;
use rhapsody_sim::topics::slowness::{change, healthy, narrow, rejoin, stall_disks};
use rhapsody_sim::topics::watchdogs::arm;

fn reaches(mark: &'static str, plan: Plan) -> Report {
    let mut report = None;
    let is_hit = is_hit_by(mark, || report = Some(passes(plan)));
    assert!(is_hit || !cfg!(debug_assertions), "the scenario no longer reaches {mark:?}");
    report.unwrap()
}

fn passes(plan: Plan) -> Report {
    let report = run(1, plan, true);
    no_violation(&report).unwrap_or_else(|why| panic!("{why}"));
    report
}

fn armed(nodes: usize) -> Plan {
    let mut plan = healthy(nodes);
    arm(&mut plan, 3, 0);
    plan
}

#[test]
fn a_pause_or_a_cut_of_two_seconds_stops_nothing() {
    for (nodes, m) in [(2, 0), (2, 1), (3, 0), (3, 2)] {
        let mut plan = healthy(nodes);
        plan.inject(8000, "pause", move |world| world.pause_machine(m, 2150));
        change(&mut plan, 8010, usize::from(m == 0), 10);
        cut_off(&mut plan, 16_000, 2050);
        assert!(after(&passes(plan), 7.0, "EXEC stop").is_empty());
    }
}

#[test]
fn members_stay_in_their_view_while_a_node_catches_up() {
    for queue_ms in [200, 5000] {
        let mut plan = armed(3);
        rejoin(&mut plan, 8000, 400_000);
        narrow(&mut plan, 7000, 512, queue_ms);
        change(&mut plan, 10_000, 1, 10);
        let report = reaches("ViewAwaitsCatchUp", plan);
        let views = after(&report, 8.0, "view_installed");
        assert!(views.len() == 3 && views[2] < views[0] + 0.5, "{views:?}");
        assert!(after(&report, 10.0, "ACKNOWLEDGED")[0] < 11.0);
    }
}

#[test]
fn a_join_that_stalls_is_logged_and_holds_up_no_view() {
    let mut plan = healthy(3);
    rejoin(&mut plan, 8000, 10);
    plan.inject(7900, "the loop of n3 hangs", |world| {
        world.checks.mark_disturbed(Some(2), 20_000);
        world.machines[2].busy_until = Some(20_000);
    });
    plan.inject(14_000, "the core of n2 crashes", |world| restart(world, 1));
    let report = reaches("LaggingJoinerLeftOut", plan);
    assert!(after(&report, 8.0, "n3 has not joined")[0] < 11.0);
    assert!((14.0..14.5).contains(&after(&report, 8.0, "view_installed")[0]));
}

#[test]
fn a_view_change_without_quorum_lasts_as_long_as_its_transfer() {
    let mut plan = healthy(2);
    change(&mut plan, 2000, 0, 200_000);
    rejoin(&mut plan, 9000, 10);
    plan.inject(6000, "n1 stops", |world| _ = world.request(0, Request::Stop));
    plan.inject(9000, "n1 starts", |world| rhapsody_sim::faults::start_again(world, 0));
    narrow(&mut plan, 8000, 512, 200);
    reaches("ProgressExtendsViewChange", plan);
}

#[test]
fn a_long_change_does_not_starve_the_watchdogs() {
    let mut plan = armed(3);
    narrow(&mut plan, 6000, 512, 200);
    change(&mut plan, 7000, 0, 250_000);
    passes(plan);
}

#[test]
fn a_long_view_change_does_not_starve_the_watchdogs() {
    let mut plan = armed(3);
    narrow(&mut plan, 6000, 512, 200);
    change(&mut plan, 7000, 0, 220_000);
    // The new view's messages queue behind the change.
    plan.inject(7100, "n3 stalls for over a token", |world| world.pause_machine(2, 1200));
    reaches("LeaseRenewedBetweenViews", plan);
}

#[test]
fn a_change_waits_for_stalled_disks() {
    for (nodes, two_node) in [(2, true), (2, false), (3, false)] {
        for (stalled, asked) in (1..1 << nodes).flat_map(|stalled| [(stalled, 0), (stalled, 1)]) {
            let mut plan = healthy(nodes);
            plan.quorum.two_node = two_node;
            stall_disks(&mut plan, 6000, stalled, 20_000);
            change(&mut plan, 7000, asked, 10);
            passes(plan);
        }
    }
}

#[test]
fn a_change_behind_another_is_stale_and_not_uncertain_when_the_dc_crashes() {
    let mut plan = healthy(3);
    stall_disks(&mut plan, 6000, 1, 5000);
    change(&mut plan, 7000, 2, 10);
    plan.inject(7700, "a second change", |world| _ = world.change(2, |_| {}));
    plan.inject(8000, "the core of n1 crashes", |world| restart(world, 0));
    let report = reaches("OvertakenChangeResent", plan);
    assert_eq!(
        (seen(&report, "Stale").len(), seen(&report, "Uncertain").len()),
        (1, 0),
        "{}",
        log_tail(&report)
    );
}

#[test]
fn a_fence_race_has_one_winner_with_consensus() {
    for seed in 1..=60 {
        let mut plan =
            Plan { consensus_ms: 1200, ..quiet(seed, 2, Rack::one(|device| device.slow_ms = 500)) };
        let (m, gap) = (seed as usize % 2, 300 + seed * 97 % 1700);
        match seed / 2 % 4 {
            0 => cut_off(&mut plan, 12_000 - gap, gap),
            1 => plan.inject(12_000 - gap, "a pause", move |world| world.pause_machine(m, gap)),
            2 => plan.inject(12_000 - gap, "one way", move |world| world.network.link(m, 1 - m).cut = true),
            _ => plan.inject(6000, "a restart", move |world| restart(world, m)),
        }
        cut_off(&mut plan, 12_005 + seed * 37 % 600, 14_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn results_that_arrive_together_share_datagrams() {
    let datagrams = |step_ms| {
        let (listener, sent) = std::sync::mpsc::channel();
        let mut plan = Plan { listener: Some(listener), ..healthy(3) };
        plan.resources = (1..=100).map(|number| format!("r{number}")).collect();
        plan.inject(1, "processors", move |world| {
            world.machines.iter_mut().for_each(|machine| machine.step_ms = step_ms)
        });
        passes(plan);
        sent.try_iter().filter(|sent| !sent.beat).count()
    };
    // Inputs queue up only where a step takes time.
    let (alone, together) = (datagrams(0), datagrams(1));
    assert!(4 * together < 3 * alone, "{together} datagrams, against {alone}");
}

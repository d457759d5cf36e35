//! Scenarios with events that coincide with the fencing, shutdown or detachment of a node.

use super::*;
use rhapsody_sim::faults::start_again;
use rhapsody_sim::topics::attribute;

#[test]
fn node_rejoining_during_fencing_is_fenced_once() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, Rack::one(|device| device.slow_ms = 4000)) };
        plan.add_resource("far", ("priority", "0"), "n3");
        cut_off(&mut plan, 8000, 1500 + 30 * seed);
        let report = run(seed, plan, true);
        must(&report, fenced(&report) == ["n3"], "n3 is fenced once")
    }
    check(scenario, "FencedMemberSkipped");
}

#[test]
fn reboot_loop_is_broken() {
    fn scenario(seed: u64) -> Result<(), String> {
        let rack = Rack::one(|device| (device.slow_ms, device.late_ms) = (6000, seed % 3 * 1000));
        let mut plan = quiet(seed, 3, rack);
        plan.inject(8000, "n3 boots", move |world| {
            world.power_off(2, "crash");
            world.after(1500 + 50 * seed, Event::Boot { m: 2 });
        });
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() <= 3, "n3 is fenced at most three times")
    }
    check(scenario, "RebootLoopBacksOff");
}

#[test]
fn late_on_between_two_offs_does_not_defeat_fencing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut rack = Rack::two_switches();
        (rack.devices[1].broken, rack.devices[1].slow_ms) = (true, 3000);
        let mut plan = quiet(seed, 5, rack);
        plan.add_resource("far", ("priority", "0"), "n5");
        cut_off(&mut plan, 8000, 3000);
        plan.inject(10_900, "the first switch takes its time", |world| {
            world.plan.rack.devices[0].slow_ms = 4000
        });
        plan.inject(12_000 + 20 * seed, "n4, which switches it on, is cut off with n5", |world| {
            (world.plan.rack.devices[0].slow_ms, world.plan.rack.devices[1].broken) = (0, false);
            world.split(&[3, 4]);
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "PowerOffRepeated");
}

#[test]
fn refresh_keeps_the_history_of_a_leaving_node() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n3");
        plan.inject(7000, "maintenance", |world| {
            drop(world.change(0, |cib| attribute(cib, 2, "maintenance", true)))
        });
        plan.inject(9000, "n3 is stopped", |world| {
            // The delay keeps n3 a member for a moment after it has been dismissed.
            world.network.link(2, 0).delay_ms = 20;
            world.network.link(2, 1).delay_ms = 20;
            world.request(2, Request::Stop);
        });
        plan.inject(9000 + 3 * seed, "refresh", |world| {
            world.request(0, Request::Refresh { resource: None, node: None, strict: false });
        });
        plan.inject(16_000, "start", |world| start_again(world, 2));
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "RefreshSkipsDismissedNode");
}

#[test]
fn a_detached_node_is_lost_only_when_its_heartbeats_end() {
    for seed in 1..=8 {
        let nodes = 2 + seed as usize % 2;
        let mut plan = quiet(seed, nodes, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n2");
        plan.inject(6000, "a long upgrade", |world| {
            world.request(1, Request::Detach);
            world.machines[1].enabled = false;
        });
        plan.inject(18_000, "n2 is lost", move |world| {
            if seed > 4 { world.isolate(1) } else { world.power_off(1, "crash") }
        });
        let report = run(seed, plan, true);
        let moves = after(&report, 6.0, "EXEC start far").first().is_some_and(|at| (18.0..28.0).contains(at));
        must(&report, moves, "far moves after the loss").unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn a_node_that_dies_while_both_are_detached_is_fenced() {
    for seed in 1..=6 {
        let mut plan = quiet(seed, 2, Rack::default());
        for (at, m) in [(6000, 1), (8000, 0)] {
            plan.inject(at, "a long upgrade", move |world| {
                world.request(m, Request::Detach);
                world.machines[m].enabled = false;
            });
        }
        plan.inject(10_000, "n2 is lost", |world| world.power_off(1, "crash"));
        plan.inject(12_000, "the upgrade of n1 ends", |world| {
            world.machines[0].enabled = true;
            let boot = world.machines[0].boot;
            world.after(1, Event::StartProcess { m: 0, boot });
        });
        let report = run(seed, plan, true);
        let fenced_at = after(&report, 12.0, "FENCE n2");
        must(&report, fenced_at.first().is_some_and(|at| *at < 18.0), "n2 is fenced").unwrap();
    }
}

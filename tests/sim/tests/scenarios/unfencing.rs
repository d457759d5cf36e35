//! Scenarios with devices that cut a node off from its storage, and leave it running.

use super::*;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::topics::migration;

/// Checks that an `on` follows the last `off` for n3, and that nothing starts there between the two.
fn is_unfenced_again(report: &Report) -> Result<(), String> {
    let of_n3 = |words| seen(report, words).into_iter().filter(|(_, node)| *node == "n3").map(|(at, _)| at);
    let off = of_n3("STORAGE off").next_back().ok_or("n3 is never shut out")?;
    let on = of_n3("STORAGE on").find(|at| *at > off);
    let is_in_order =
        on.is_some_and(|on| on < 30.0 && !of_n3("EXEC start r").any(|at| (off..on).contains(&at)));
    must(report, is_in_order, "n3 is unfenced before it works")
}

#[test]
fn fabric_fencing_is_remembered_across_reboots() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::storage());
        cut_off(&mut plan, 8000, 9000);
        plan.inject(12_000, "the others boot", |world| {
            for m in 0..2 {
                world.power_off(m, "crash");
                world.after(1000, Event::Boot { m });
            }
        });
        is_unfenced_again(&run(seed, plan, true))
    }
    check(scenario, "FabricFencingPersisted");
}

#[test]
fn late_or_failed_fabric_fencing_is_undone() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut rack = Rack::storage();
        let is_late = seed.is_multiple_of(2);
        rack.devices[0].reports_failure = !is_late;
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, rack) };
        plan.add_resource("r9", ("priority", "0"), "n3");
        if is_late {
            plan.inject(8000, "n3 boots while the device is slow", |world| {
                world.plan.rack.devices[0].slow_ms = 4000;
                world.power_off(2, "crash");
                world.later(1500, |world| world.plan.rack.devices[0].slow_ms = 0);
                world.after(2000, Event::Boot { m: 2 });
            });
        } else {
            cut_off(&mut plan, 8000, 1800);
        }
        is_unfenced_again(&run(seed, plan, true))
    }
    check(scenario, "PartialLevelUndone");
}

#[test]
fn fabric_fenced_node_does_not_fence_its_peer() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::storage());
        cut_off(&mut plan, 8000 + 13 * seed, 12_000);
        let report = run(seed, plan, true);
        must(&report, seen(&report, "STORAGE off").len() == 1, "one is shut out")
    }
    check(scenario, "FabricFencedNodeYieldsRace");
}

#[test]
fn loser_of_a_fence_race_is_unfenced_only_when_it_reaches_its_peer() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::storage());
        cut_off(&mut plan, 8000, 18_000);
        let report = run(seed, plan, true);
        let unfencings = after(&report, 8.0, "STORAGE on");
        must(&report, unfencings.first().is_some_and(|at| *at >= 26.0), "the link is back first")
    }
    check(scenario, "FabricFencedNodeYieldsRace");
}

#[test]
fn loser_of_a_fence_race_shuts_down_without_unfencing_itself() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::storage());
        cut_off(&mut plan, 8000, 21_000);
        plan.inject(20_000, "both are stopped", |world| {
            (0..2).for_each(|m| _ = world.request(m, Request::Stop));
            world.later(8000, |world| {
                if world.machines.iter().any(|machine| machine.process.is_some()) {
                    Checks::fail(world, "a node has not shut down".to_owned());
                }
            });
        });
        let report = run(seed, plan, true);
        must(&report, after(&report, 8.0, "STORAGE on").is_empty(), "it stays fenced")
    }
    check(scenario, "FabricFencedNodeYieldsRace");
}

#[test]
fn node_fabric_fenced_for_a_failed_stop_stops_the_rest() {
    for seed in 1..=10 {
        let mut plan = quiet(seed, 3, Rack::storage());
        migration::add_guest(&mut plan);
        plan.extra_resources = plan.extra_resources.replace("allow-migrate", "unread");
        plan.add_resource("other", ("priority", "0"), "n1");
        plan.faults =
            vec![PlannedFault { at: 7900, duration_ms: 300, fault: Fault::StopFailed, machine: 0, other: 0 }];
        plan.inject(8000, "a move", |world| drop(world.change(0, |cib| migration::prefer(cib, 1))));
        let report = run(seed, plan, true);
        let off = seen(&report, "STORAGE off").first().map_or(0.0, |(at, _)| *at);
        let is_soon = |(at, node): &(f64, &str)| *node == "n1" && (off..off + 1.0).contains(at);
        must(&report, seen(&report, "EXEC stop other").iter().any(is_soon), "n1 stops it").unwrap();
    }
}

#[test]
fn failed_unfencing_blocks_no_other_node() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, Rack::storage()) };
        plan.add_resource("r9", ("priority", "0"), "n3");
        let boots = seed.is_multiple_of(2);
        plan.inject(
            7000,
            "n3 does not reach the storage, and boots or the device is changed",
            move |world| {
                world.plan.rack.devices[0].on_fails_for = Some(2);
                if !boots {
                    return drop(world.change(0, |cib| {
                        let device =
                            cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some("san-i"));
                        rhapsody_cib::nvpair::set(cib, device.unwrap(), "devices", "one more");
                    }));
                }
                world.power_off(2, "crash");
                world.after(3000, Event::Boot { m: 2 });
            },
        );
        plan.inject(16_000, "another coordinator", |world| restart(world, 0));
        plan.inject(18_000, "n2 dies", |world| world.power_off(1, "crash"));
        plan.inject(22_000, "the path is repaired", |world| {
            let all = [world.plan.resources.clone(), vec!["r9".to_owned()]].concat();
            if let Some(down) = all.iter().find(|id| !world.machines[0].active.contains(*id)) {
                Checks::fail(world, format!("{down} does not run on n1"));
            }
            world.plan.rack.devices[0].on_fails_for = None;
        });
        let report = run(seed, plan, true);
        let stops = seen(&report, "EXEC stop r").iter().any(|(at, _)| (16.0..22.0).contains(at));
        must(&report, !stops, "the next DC stops nothing")?;
        if boots {
            is_unfenced_again(&report)?;
        }
        must(
            &report,
            seen(&report, "EXEC start r9").last().is_some_and(|(_, node)| *node == "n3"),
            "r9 goes back",
        )
    }
    check(scenario, "FailedUnfencingMeansStandby");
}

#[test]
fn new_incarnation_is_unfenced_without_backoff() {
    let mut plan = quiet(1, 3, Rack::storage());
    plan.rack.devices[0].on_fails_for = Some(2);
    plan.inject(18_000, "stop", |world| _ = world.request(2, Request::Stop));
    plan.inject(19_000, "the path is repaired, and it is started", |world| {
        world.plan.rack.devices[0].on_fails_for = None;
        world.machines[2].enabled = true;
        restart(world, 2);
    });
    let report = run(1, plan, true);
    let is_soon = |(at, node): &(f64, &str)| *node == "n3" && (19.0..20.5).contains(at);
    must(&report, seen(&report, "STORAGE on").iter().any(is_soon), "it is unfenced").unwrap();
}

#[test]
fn blind_probes_and_hung_unfencing_block_no_other_node() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, Rack::storage()) };
        plan.add_resource("r9", ("priority", "0"), "n3");
        plan.add_resource("stays", ("priority", "0"), "n1");
        plan.inject(5000, "n3 boots, and does not reach the storage", move |world| {
            let device = &mut world.plan.rack.devices[0];
            (device.on_fails_for, device.on_failure_ms) = (Some(2), seed % 2 * 17_000);
            device.fault_without_storage =
                Some([Fault::AgentFailed, Fault::AgentHung][seed as usize / 2 % 2]);
            world.power_off(2, "crash");
            world.after(3000, Event::Boot { m: 2 });
        });
        plan.inject(10_000, "n2 dies", |world| world.power_off(1, "crash"));
        plan.inject(28_000, "the path is repaired", |world| {
            let all = world.plan.resources.clone();
            if let Some(down) = all.iter().find(|id| !world.machines[0].active.contains(*id)) {
                Checks::fail(world, format!("{down} does not run on n1"));
            }
            world.plan.rack.devices[0].on_fails_for = None;
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "EXEC stop stays").is_empty(), "what runs well is left alone")?;
        let of_n3 =
            |words| seen(&report, words).into_iter().filter(|(_, node)| *node == "n3").map(|(at, _)| at);
        let unfenced = of_n3("STORAGE on").next_back().unwrap_or_default();
        let after = |words| of_n3(words).any(|at| at >= unfenced);
        let is_early = |(at, _): &(f64, &str)| (8.0..unfenced).contains(at);
        must(
            &report,
            !seen(&report, "EXEC stop r9").iter().any(is_early),
            "r9 is not stopped for it before",
        )?;
        must(&report, after("EXEC monitor stays") && after("EXEC start r9"), "it is probed again, and works")
    }
    check(scenario, "BlindProbeErrorIgnored");
}

#[test]
fn slow_stops_on_a_fenced_node_cause_no_view_changes() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::storage());
        plan.add_resource("r9", ("priority", "0"), "n3");
        cut_off(&mut plan, 8000, 4000);
        plan.inject(11_900, "its stops take their time, and its process restarts", |world| {
            world.slow_agents.extend([("stop", 4500); 3]);
            restart(world, 2);
        });
        let report = run(seed, plan, true);
        let views = seen(&report, "view_installed");
        let views = views.iter().filter(|(at, node)| (12.0..16.4).contains(at) && *node == "n1");
        must(&report, views.count() <= 1, "one view is enough to find that out")
    }
    check(scenario, "FencedPeerLeftOut");
}

#[test]
fn fabric_fenced_node_is_unfenced_on_rejoin() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::storage());
        plan.resources.truncate(1);
        cut_off(&mut plan, 8000, 4000);
        is_unfenced_again(&run(seed, plan, true))
    }
    check(scenario, "UnfencedFlagCleared");
}

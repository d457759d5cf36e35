//! Scenarios for fencing. One fencing operation applies to exactly one incarnation of a node.

use super::*;

#[test]
fn level_powers_all_devices_off_before_any_on() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::two_switches());
        cut_off(&mut plan, 8000 + seed, 8000);
        let report = run(seed, plan, true);
        no_violation(&report)?;
        if fenced(&report) == ["n3"] {
            Ok(())
        } else {
            Err(format!("off: {:?}\n{}", fenced(&report), log_tail(&report)))
        }
    }
    check(scenario, "LevelPowersAllOffFirst");
}

#[test]
fn level_with_a_missing_device_fails() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut rack = Rack::two_switches();
        rack.devices[1].disabled = true;
        let mut plan = quiet(seed, 3, rack);
        cut_off(&mut plan, 8000 + seed, 8000);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "MissingDeviceFailsLevel");
}

#[test]
fn late_report_confirms_only_the_fenced_incarnation() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.late_ms = 9000 + 20 * seed));
        cut_off(&mut plan, 8000, 1500);
        cut_off(&mut plan, 17_000, 8000);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "LateReportSparesNewIncarnation");
}

#[test]
fn power_on_does_not_count_as_fencing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.late_ms = 4000));
        plan.inject(8000 + seed, "switch on by hand", |world| {
            world.request(0, Request::Fence { node: "n3".to_owned(), action: FenceAction::On });
        });
        cut_off(&mut plan, 8200 + seed, 10_000);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "PowerOnIsNotFencing");
}

#[test]
fn node_is_unfenced_once() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.unfences = true));
        plan.clients = vec![8000, 12_000];
        let report = run(seed, plan, true);
        must(&report, seen(&report, "EXEC stop").is_empty(), "changes restart nothing")?;
        let on = report.log.iter().filter(|line| line.contains("FENCE") && line.contains(" on by ")).count();
        if on == 3 { Ok(()) } else { Err(format!("{on} times for 3 nodes\n{}", log_tail(&report))) }
    }
    check(scenario, "UnfencingRecorded");
}

#[test]
fn fencing_is_delegated_to_the_member_that_reaches_the_device() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.only_from = Some(1)));
        plan.faults = vec![PlannedFault {
            at: 9000 + seed,
            duration_ms: 14_000,
            fault: Fault::MachineCrash,
            machine: 2,
            other: 0,
        }];
        let report = run(seed, plan, true);
        no_violation(&report)?;
        let known = report.log.iter().any(|line| line.ends_with("fenced: n3 is fenced"));
        if known { Ok(()) } else { Err(format!("n3 was not fenced\n{}", log_tail(&report))) }
    }
    check(scenario, "FencingDelegated");
}

/// A node that has not been seen yet may still be booting, so it is awaited for `dc-deadtime`.
#[test]
fn node_that_boots_late_is_not_fenced() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        let (late, waits) = (2000 + 300 * seed, !seed.is_multiple_of(4));
        plan.power_on = vec![0, 40, late];
        if !waits {
            plan.properties.push(("dc-deadtime", "1s".to_owned()));
        }
        let report = run(seed, plan, true);
        no_violation(&report)?;
        // With a short `dc-deadtime`, the node is fenced before it has booted.
        let wanted = report.log.iter().any(|line| line.contains(" FENCE n3"));
        if wanted == waits { Err(format!("waits {waits}\n{}", log_tail(&report))) } else { Ok(()) }
    }
    check(scenario, "BootingNodeAwaited");
}

#[test]
fn lost_member_is_fenced_at_once_by_restarted_processes() {
    for seed in seeds() {
        let mut plan = quiet(seed, 3, Rack::default());
        let crash =
            |machine, fault| PlannedFault { at: 8000 + seed, duration_ms: 12_000, fault, machine, other: 0 };
        plan.faults = vec![crash(2, Fault::MachineCrash)];
        plan.inject(8000 + seed, "both processes crash", |world| {
            for m in 0..2 {
                world.kill_process(m);
                let boot = world.machines[m].boot;
                world.after(100, Event::StartProcess { m, boot });
            }
        });
        let report = run(seed, plan, true);
        no_violation(&report).unwrap();
        let fenced = report.log.iter().find(|line| line.ends_with("fenced: n3 is fenced"));
        let at = fenced.and_then(|line| line.split_whitespace().next()?.parse::<f64>().ok());
        assert!(at.is_some_and(|at| at < 14.0), "seed {seed}: {at:?}\n{}", log_tail(&report));
    }
}

/// The DC that ordered the fencing is gone, but the others must still learn that it succeeded.
#[test]
fn fencing_of_the_dc_is_reported() {
    for seed in seeds() {
        let mut plan = quiet(seed, 3, Rack::default());
        let asked = seed as usize % 3;
        plan.inject(8000 + seed, "fence the coordinator", move |world| {
            world.request(asked, Request::Fence { node: "n1".to_owned(), action: FenceAction::Reboot });
        });
        let report = run(seed, plan, true);
        no_violation(&report).unwrap();
        let is_logged = report.log.iter().any(|line| line.contains("n1 was fenced by "));
        assert!(is_logged && fenced(&report) == ["n1"], "seed {seed}\n{}", log_tail(&report));
        let answered = report.log.iter().any(|line| line.ends_with("response: Done"));
        assert!(
            answered || asked == 0,
            "seed {seed}: n{} gets no response\n{}",
            asked + 1,
            log_tail(&report)
        );
    }
}

/// The device reports success without acting. The copy that the node still runs must not disturb the one that was
/// started elsewhere since.
#[test]
fn node_declared_fenced_stops_its_resources() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.resources = Vec::new();
        plan.extra_resources = "<primitive id=\"r9\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"><meta_attributes id=\"r9-m\"><nvpair id=\"r9-s\" name=\"resource-stickiness\" value=\"100\"/></meta_attributes></primitive>".to_owned();
        plan.constraints = "<rsc_location id=\"l\" rsc=\"r9\" node=\"n3\" score=\"50\"/>".to_owned();
        plan.faults =
            vec![PlannedFault { at: 7500, duration_ms: 4000, fault: Fault::FenceLied, machine: 0, other: 0 }];
        cut_off(&mut plan, 8000 + seed, 5000);
        if seed.is_multiple_of(2) {
            // A restart of the node process must not make its running resources legitimate again.
            plan.faults.push(PlannedFault {
                at: 11_000,
                duration_ms: 100,
                fault: Fault::NodeCrash,
                machine: 2,
                other: 0,
            });
        }
        let report = run(seed, plan, true);
        no_violation(&report)?;
        let did = |node: &str, what: &str| {
            let words = format!("EXEC {what} r9");
            report
                .log
                .iter()
                .filter(|l| l.ends_with(&words) && l.split_whitespace().nth(1) == Some(node))
                .count()
        };
        let healthy =
            did("n1", "start") + did("n2", "start") == 1 && did("n1", "stop") + did("n2", "stop") == 0;
        let gone = did("n3", "start") == 1 && did("n3", "stop") == 1;
        if healthy && gone { Ok(()) } else { Err(log_tail(&report)) }
    }
    check(scenario, "FencedNodeStopsEverything");
}

/// The processes of all other nodes exit together, by chance or because those nodes are upgraded together.
#[test]
fn detached_node_is_awaited_across_restarts() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.properties.push(("dc-deadtime", "3s".to_owned()));
        plan.inject(8000 + seed, "an upgrade begins", |world| {
            world.machines[2].enabled = false;
            world.request(2, Request::Detach);
        });
        plan.inject(8500, "the others end and begin again", |world| {
            for m in 0..2 {
                world.kill_process(m);
                let boot = world.machines[m].boot;
                world.after(100, Event::StartProcess { m, boot });
            }
        });
        plan.inject(16_000, "the upgrade has ended", |world| {
            world.machines[2].enabled = true;
            let boot = world.machines[2].boot;
            world.after(0, Event::StartProcess { m: 2, boot });
        });
        let report = run(seed, plan, true);
        no_violation(&report)?;
        if fenced(&report).is_empty() { Ok(()) } else { Err(format!("off: {:?}", fenced(&report))) }
    }
    check(scenario, "DetachedNodeRestored");
}

#[test]
fn tie_breaker_half_keeps_a_slowly_reconnecting_member() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 4, Rack::default()) };
        plan.quorum.auto_tie_breaker = true;
        plan.policy = "stop";
        plan.inject(8000, "split", |world| world.split(&[0, 1]));
        plan.inject(11_000, "n1 is back", |world| {
            for (from, to) in [(0, 2), (0, 3), (2, 0), (3, 0)] {
                world.network.link(from, to).cut = false;
            }
        });
        plan.inject(11_200 + 30 * seed, "n2 too", |world| world.network.heal());
        let report = run(seed, plan, true);
        must(&report, seen(&report, ": n1, n3, n4").is_empty(), "n2 stays a member")
    }
    check(scenario, "QuorateHalfStaysTogether");
}

/// The node's resources are left alone while it runs. When it dies, they are recovered elsewhere.
#[test]
fn maintenance_ends_with_the_node() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(7000, "maintenance", |world| {
            world.change(0, |cib| rhapsody_sim::topics::attribute(cib, 2, "maintenance", true));
        });
        plan.faults = vec![PlannedFault {
            at: 9000 + seed,
            duration_ms: 14_000,
            fault: Fault::MachineCrash,
            machine: 2,
            other: 0,
        }];
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "ScheduledAfterFencing");
}

#[test]
fn a_minority_that_comes_back_is_not_fenced_again() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 5, Rack::default());
        let cut = |world: &mut World, minority: std::ops::Range<usize>| {
            for (one, other) in minority.flat_map(|one| (0..3).map(move |other| (one, other))) {
                world.network.link(one, other).cut = true;
                world.network.link(other, one).cut = true;
            }
        };
        plan.inject(8000, "two are cut off", move |world| cut(world, 3..5));
        plan.inject(20_000 + seed, "one is heard before the other", move |world| {
            world.network.heal();
            cut(world, 4..5);
            world.later(500, |world| world.network.heal());
        });
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 2, "each is fenced once")
    }
    check(scenario, "ReportedIncarnationAwaited");
}

#[test]
fn healed_even_split_causes_no_fencing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 6, Rack::default());
        plan.inject(8000 + seed, "two halves", |world| {
            for (one, other) in (0..3).flat_map(|one| (3..6).map(move |other| (one, other))) {
                world.network.link(one, other).cut = true;
                world.network.link(other, one).cut = true;
            }
            world.later(6000, |world: &mut World| {
                world.network.heal();
                // On a busy host, the nodes do not all reconnect at the same time.
                world.pause_machine(5, 400);
            });
        });
        let report = run(seed, plan, true);
        no_violation(&report)?;
        if fenced(&report).is_empty() { Ok(()) } else { Err(format!("off: {:?}", fenced(&report))) }
    }
    check(scenario, "JoiningNodeAwaited");
}

/// Like `fence_scsi`, the device does not cut the power.
#[test]
fn fabric_fenced_node_is_unfenced_before_starts() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::one(|device| device.unfences = true));
        plan.faults =
            vec![PlannedFault { at: 7500, duration_ms: 4000, fault: Fault::FenceLied, machine: 0, other: 0 }];
        cut_off(&mut plan, 8000 + seed, 5000);
        let report = run(seed, plan, true);
        let unfenced = seen(&report, "n3 was unfenced").get(1).map_or(f64::MAX, |(at, _)| *at);
        let too_soon = |(at, node): &(f64, &str)| *node == "n3" && (8.0..unfenced).contains(at);
        must(&report, !seen(&report, "EXEC start r").iter().any(too_soon), "n3 is unfenced first")
    }
    check(scenario, "UnfencedFlagCleared");
}

#[test]
fn dc_rebooted_by_two_switches_is_powered_on() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::two_switches());
        plan.inject(8000, "fence the coordinator", |world| {
            world.request(1, Request::Fence { node: "n1".to_owned(), action: FenceAction::Reboot });
        });
        let report = run(seed, plan, true);
        must(&report, seen(&report, "FENCE n1 on").len() >= 2, "both switch it on")
    }
    check(scenario, "DelegatePowersOwnerOn");
}

#[test]
fn node_rejoining_mid_level_keeps_both_supplies() {
    for seed in seeds() {
        let mut rack = Rack::two_switches();
        rack.devices[0].late_ms = 2000;
        let mut plan = quiet(seed, 3, rack);
        cut_off(&mut plan, 8000, 1500);
        let report = run(seed, plan, true);
        let calls = |word: &str| seen(&report, &format!("FENCE n3 {word} by switch-a")).len();
        must(&report, (calls("off"), calls("on")) == (1, 1), "off and on").unwrap();
    }
}

#[test]
fn suicide_policy_fences_the_minority_or_stops_it() {
    for (seed, broken) in (1..=10).map(|seed| (seed, seed % 2 == 0)) {
        let rack = Rack::one(|device| device.broken = broken);
        let mut plan = Plan { policy: "suicide", ..quiet(seed, 5, rack) };
        plan.inject(8000, "three die", |world| (2..5).for_each(|m| world.power_off(m, "crash")));
        plan.inject(20_000, "nothing runs", |world| {
            assert!(world.machines.iter().all(|m| m.active.iter().all(|id| id == "fence")))
        });
        plan.inject(21_000, "all are back", |world| (2..5).for_each(|m| world.boot(m)));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == if broken { 0 } else { 2 }, "both, once").unwrap();
    }
}

#[test]
fn node_rejoining_during_fencing_gets_no_resources() {
    for seed in seeds() {
        let mut plan = Plan { policy: "stop", ..quiet(seed, 3, Rack::default()) };
        plan.faults =
            vec![PlannedFault { at: 7000, duration_ms: 8000, fault: Fault::FenceSlow, machine: 0, other: 0 }];
        cut_off(&mut plan, 8000, 1500);
        let report = run(seed, plan, true);
        let off = seen(&report, "POWER OFF")[0].0;
        let in_vain = |(at, node): &(f64, &str)| *node == "n3" && (8.0..off).contains(at);
        must(&report, !seen(&report, "EXEC start").iter().any(in_vain), "no start there").unwrap();
    }
}

#[test]
fn the_end_of_a_reboot_does_not_undo_a_later_off() {
    for seed in seeds() {
        let mut rack = Rack::two_switches();
        rack.devices.iter_mut().for_each(|device| device.options.push(("pcmk_action_limit", "-1")));
        let mut plan = quiet(seed, 3, rack);
        for (at, action) in [(8000, FenceAction::Reboot), (8610, FenceAction::Off)] {
            plan.inject(at, "fence", move |world| {
                _ = world.request(0, Request::Fence { node: "n3".into(), action })
            });
        }
        plan.inject(20_000, "it is off", move |world| assert!(!world.machines[2].powered, "seed {seed}"));
        no_violation(&run(seed, plan, true)).unwrap();
    }
}

#[test]
fn unseen_node_cannot_be_removed_before_fencing() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.add_resource("far", ("priority", "0"), "n3");
        cut_off(&mut plan, 8000, 15_000);
        plan.inject(8100, "the others boot", |world| {
            for m in 0..2 {
                world.power_off(m, "crash");
                world.after(500, Event::Boot { m });
            }
        });
        plan.inject(13_000, "n3 is taken out", |world| {
            world.change(0, |cib| {
                let last = cib.nodes().and_then(|nodes| cib.children(nodes).last());
                last.into_iter().for_each(|n3| cib.remove(n3));
            });
        });
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "UnfencedNodeStaysListed");
}

#[test]
fn partial_level_is_undone_on_rejoin() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut rack = Rack::two_switches();
        rack.devices[0].unfences = seed.is_multiple_of(2);
        rack.devices[1].broken = true;
        // In a two-node cluster, either node may be the DC afterwards.
        let nodes = if seed % 4 == 1 { 2 } else { 3 };
        let mut plan = quiet(seed, nodes, rack);
        cut_off(&mut plan, 8000, 3000 + 50 * seed);
        let report = run(seed, plan, true);
        let last =
            |word| seen(&report, &format!("FENCE n{nodes} {word} by switch-a")).last().map(|(at, _)| *at);
        must(&report, last("off").is_some() && last("on") > last("off"), "it is on again")
    }
    check(scenario, "PartialLevelUndone");
}

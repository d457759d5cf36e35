//! Scenarios for two-node clusters, in which each node has quorum without the other.

use super::*;
use rhapsody_cib::{nvpair, patch};
use rhapsody_node::Input;
use rhapsody_node::config::CorosyncConf;
use rhapsody_protocol::{ConfigVersion, Request};

#[test]
fn fence_race_has_one_survivor() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        cut_off(&mut plan, 8000 + 13 * seed, 8000);
        let report = run(seed, plan, true);
        no_violation(&report)?;
        if fenced(&report).len() == 1 {
            Ok(())
        } else {
            Err(format!("off: {:?}\n{}", fenced(&report), log_tail(&report)))
        }
    }
    check(scenario, "RaceDelaysFencing");
    further_seeds(100).for_each(|seed| scenario(seed).unwrap());
}

#[test]
fn fence_race_survives_one_way_failure_and_busy_device() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        let (at, deaf) = (8000 + 13 * seed, seed as usize % 2);
        if seed.is_multiple_of(5) {
            plan.faults =
                vec![PlannedFault { at, duration_ms: 1400, fault: Fault::FenceFailed, machine: 0, other: 0 }];
            cut_off(&mut plan, at, 9000);
        } else {
            plan.inject(at, "one is deaf", move |world| world.network.link(1 - deaf, deaf).cut = true);
            cut_off(&mut plan, at + seed * 37 % 3000, 9000);
        }
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    }
    check(scenario, "RaceAwaitsTimeSlot");
    further_seeds(200).for_each(|seed| scenario(seed).unwrap());
}

/// Some of the first heartbeats after a gap arrive, but their echo does not.
#[test]
fn fence_race_survives_earlier_stall_or_packet_loss() {
    fn scenario(seed: u64) -> Result<(), String> {
        let rack = Rack::one(|device| device.slow_ms = 500);
        let mut plan = Plan { token_ms: 3000, ..quiet(seed, 2, rack) };
        for name in ["one", "two", "three"] {
            plan.add_resource(name, ("priority", "0"), ["n1", "n2"][seed as usize / 8 % 2]);
        }
        let (at, gap, m) = (14_000 + 13 * seed % 1000, 900 + seed * 97 % 1400, seed as usize % 2);
        match seed / 2 % 4 {
            0 => cut_off(&mut plan, at - gap, gap),
            1 => plan
                .inject(at - 3 * gap, "losses", move |world| world.network.link(m, 1 - m).loss_percent = 40),
            _ => plan.inject(at - gap, "a pause", move |world| world.pause_machine(m, gap)),
        }
        cut_off(&mut plan, at + 5 + seed * 37 % 600, 14_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    }
    check(scenario, "HeartbeatGapSmoothed");
    further_seeds(200).for_each(|seed| scenario(seed).unwrap());
}

/// Each node trusts the link again after its own delay, which grows with the number of losses that it has seen.
#[test]
fn short_split_does_not_fence_both_nodes() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        for name in ["one", "two", "three"] {
            plan.add_resource(name, ("priority", "0"), "n2");
        }
        // The third cut gets n1 fenced, so afterwards it has seen no losses.
        for at in [8000, 11_000, 15_000] {
            cut_off(&mut plan, at, 1100);
        }
        cut_off(&mut plan, 26_000, 1000 + seed * 37 % 900);
        let report = run(seed, plan, true);
        let last = seen(&report, "POWER OFF (fenced)").into_iter().filter(|(at, _)| *at > 26.0);
        must(&report, last.count() <= 1, "one survives")
    }
    check(scenario, "UntrustedLinkNotCounted");
    further_seeds(100).for_each(|seed| scenario(seed).unwrap());
}

#[test]
fn fence_race_survives_a_process_crash() {
    for seed in 1..=120 {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        for name in ["one", "two", "three"] {
            plan.add_resource(name, ("priority", "0"), ["n1", "n2"][seed as usize % 2]);
        }
        cut_off(&mut plan, 8000, 16_000);
        for m in [&[0][..], &[1], &[0, 1]][seed as usize % 3] {
            plan.inject(8000 + seed * 17, "restart", |world| restart(world, *m));
        }
        let report = run(seed, plan, true);
        // A new process does not know that the previous one has fenced the peer, so it may fence it again.
        must(&report, fenced(&report).windows(2).all(|two| two[0] == two[1]), "one survives").unwrap();
    }
}

#[test]
fn node_shutting_down_yields_the_fence_race() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        let (leaves, stays) = [(0, "n2"), (1, "n1")][seed as usize % 2];
        plan.add_resource("precious", ("priority", "10"), ["n1", "n2"][leaves]);
        match seed / 2 % 4 {
            0 => plan.rack.devices[0].options.push(("pcmk_delay_base", ["n1:9s", "n2:9s"][leaves])),
            1 => plan.properties.push(("priority-fencing-delay", "9s".to_owned())),
            _ => {}
        }
        if seed / 8 % 2 == 1 {
            // Add clones, whose stops wait for the fencing.
            rhapsody_sim::topics::arrangements::add(&mut plan);
        }
        // Usually stop the node around the moment at which its peer dismisses it.
        let at = if seed.is_multiple_of(5) { 8500 } else { 8000 - seed % 100 };
        plan.inject(at, "stop", move |world| _ = world.request(leaves, Request::Stop));
        cut_off(&mut plan, 8000, 25_000);
        let report = run(seed, plan, true);
        must(&report, !fenced(&report).contains(&stays), "the one that stays is not fenced")
    }
    check(scenario, "LeavingNodeYieldsRace");
    further_seeds(200).for_each(|seed| scenario(seed).unwrap());
}

/// Administrators make changes on both halves. Only the surviving half may acknowledge them.
#[test]
fn fence_race_loses_no_acknowledged_change() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        cut_off(&mut plan, 8000, 8000);
        for at in (7900..12_000).step_by(150 + seed as usize) {
            plan.inject(at, "changes on both sides", |world| {
                (0..2).for_each(|m| drop(world.change(m, |_| {})));
            });
        }
        let report = run(seed, plan, true);
        no_violation(&report)?;
        if report.acknowledged > 5 { Ok(()) } else { Err(format!("{} changes", report.acknowledged)) }
    }
    check(scenario, "ChangeAwaitsRace");
}

/// n1 has the tie breaker. n2 resumes from a freeze, and assumes that it has had quorum all along.
#[test]
fn stalled_node_does_not_undo_the_tie_breakers_change() {
    fn scenario(seed: u64) -> Result<(), String> {
        let quorum = QuorumConfig { auto_tie_breaker: true, ..QuorumConfig::default() };
        let mut plan = Plan { quorum, fencing: false, ..quiet(seed, 2, Rack::default()) };
        plan.inject(4000, "n2 is to coordinate", |world| restart(world, 0));
        cut_off(&mut plan, 7999, 4000);
        plan.inject(8000, "n2 prepares a change, and its clocks stand still", |world| {
            world.change(1, |_| {});
            world.later(50, |world: &mut World| world.freeze(1, 4000));
        });
        plan.inject(10_000, "a change on n1", |world| drop(world.change(0, |_| {})));
        plan.inject(11_500 + 10 * seed, "the process of n1 crashes", |world| restart(world, 0));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "ACKNOWLEDGED").iter().any(|(_, by)| *by == "n1"), "n1 acknowledges")
    }
    check(scenario, "UnequalPairMergesByQuorum");
}

#[test]
fn change_forced_during_wait_for_all_loses() {
    for (name, value) in [("batch-limit", "1"), ("no-quorum-policy", "ignore")] {
        let mut plan = quiet(1, 2, Rack::default());
        plan.inject(1, "no slow start delays the stop", |world| world.prompt_starts = true);
        plan.inject(6000, "n1 is stopped", |world| _ = world.request(0, Request::Stop));
        plan.inject(9000, "a change on n2", |world| drop(world.change(1, |_| {})));
        plan.inject(10_000, "n1 alone comes back from a power cut", |world| {
            (0..2).for_each(|m| world.power_off(m, "power cut"));
            world.machines[0].enabled = true;
            world.boot(0);
        });
        plan.inject(13_000, "a change is forced on it, and n2 comes", move |world| {
            let node = &world.machines[0].process.as_ref().unwrap().node();
            let (old, (admin_epoch, epoch)) = (node.configuration(), node.belief().config);
            let mut new = old.clone();
            let config = new.crm_config_mut();
            let set = new.children(config).next().unwrap();
            nvpair::set(&mut new, set, name, value);
            let (patch, base) = (patch::diff(old, &new).unwrap(), ConfigVersion { admin_epoch, epoch });
            world.request(0, Request::Apply { patch, base, force: true, user: None, groups: Vec::new() });
            world.later(100, |world: &mut World| world.boot(1));
        });
        let report = run(1, plan, true);
        let losers: Vec<_> =
            seen(&report, "keeps the losing CIB").into_iter().map(|(_, node)| node).collect();
        must(&report, losers == ["n1"], "the forced change loses").unwrap();
    }
}

/// For example, `disable` waits for the end of the fence race, and meanwhile `enable` finds the resource still
/// enabled.
#[test]
fn empty_change_queues_behind_a_pending_one() {
    let mut plan = quiet(1, 2, Rack::default());
    cut_off(&mut plan, 8000, 8000);
    plan.inject(8100, "changes", |world| (0..2).for_each(|m| drop(world.change(m, |_| {}))));
    for at in [6000, 8200] {
        plan.inject(at, "nothing to change", |world| {
            let Some(m) = world.dc() else { return };
            let (admin_epoch, epoch) = world.machines[m].process.as_ref().unwrap().node().belief().config;
            let (patch, base) = (String::new(), ConfigVersion { admin_epoch, epoch });
            world.request(m, Request::Apply { patch, base, force: false, user: None, groups: Vec::new() });
        });
    }
    let report = run(1, plan, true);
    let answers = ["response: Done", "response: Error(Stale"].map(|words| seen(&report, words).len());
    must(&report, answers == [1, 1], "true at first, then overtaken").unwrap();
}

#[test]
fn a_fenced_node_that_ignores_quorum_and_boots_into_the_split_accepts_no_change() {
    let mut plan = Plan { policy: "ignore", ..quiet(1, 2, Rack::default()) };
    plan.properties.push(("dc-deadtime", "2s".to_owned()));
    cut_off(&mut plan, 6000, 20_000);
    for at in (9000..25_000).step_by(500) {
        plan.inject(at, "changes on both sides", |world| (0..2).for_each(|m| drop(world.change(m, |_| {}))));
    }
    let report = run(1, plan, true);
    let is_safe = report.acknowledged > 0 && seen(&report, "lost against").is_empty();
    must(&report, is_safe && fenced(&report).len() > 1, "each is fenced in turn, and no change is lost")
        .unwrap();
}

#[test]
fn node_without_its_files_does_not_continue_alone() {
    let mut plan = quiet(1, 2, Rack::default());
    plan.inject(6000, "change", |world| drop(world.change(0, |_| {})));
    plan.inject(8000, "one dies, and the other starts without its files", |world| {
        world.power_off(0, "crash");
        world.machines[1].disk.stored = None;
        restart(world, 1);
    });
    let report = run(1, plan, true);
    must(&report, seen(&report, "lost against").is_empty(), "the configuration stays").unwrap();
}

/// A silent peer looks like a slow disk. With a long token, the wait for a slow disk ends before the peer is declared
/// lost.
#[test]
fn long_token_loses_no_acknowledged_change() {
    for seed in 1..=6 {
        let mut plan = Plan { token_ms: 3000, ..quiet(seed, 2, Rack::default()) };
        plan.inject(7000, "the coordinator has less to lose", |world| {
            world.change(0, |cib| rhapsody_sim::topics::attribute(cib, 0, "standby", true));
        });
        cut_off(&mut plan, 12_000, 12_000);
        plan.inject(12_010, "a change on the loser", |world| drop(world.change(0, |_| {})));
        plan.inject(20_000, "a change on the winner", |world| drop(world.change(1, |_| {})));
        let report = run(seed, plan, true);
        no_violation(&report).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        assert_eq!(fenced(&report), ["n1"], "seed {seed}");
    }
}

#[test]
fn undecided_race_accepts_only_fencing_changes() {
    let mut plan = quiet(1, 2, Rack::one(|device| device.disabled = true));
    cut_off(&mut plan, 8000, 8000);
    plan.inject(10_000, "changes on both", |world| (0..2).for_each(|m| drop(world.change(m, |_| {}))));
    plan.inject(12_000, "more time for fencing", |world| {
        world.change(0, |cib| {
            let config = cib.crm_config_mut();
            let set = cib.child(config, "cluster_property_set").unwrap();
            rhapsody_cib::nvpair::set(cib, set, "stonith-timeout", "90s");
        });
    });
    let report = run(1, plan, true);
    no_violation(&report).unwrap();
    let refused = report.log.iter().filter(|line| line.contains("is lost and not fenced")).count();
    assert_eq!((refused, report.acknowledged), (2, 1), "{}", log_tail(&report));
}

#[test]
fn detached_node_returning_into_a_split_waits() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        plan.inject(8000, "an upgrade", |world| _ = world.request(1, Request::Detach));
        // Cut the link before the stand-in's first heartbeat; after that, n1 would fence the node.
        cut_off(&mut plan, 8015, 16_000);
        plan.inject(8150, "a change meanwhile", |world| drop(world.change(0, |_| {})));
        plan.inject(22_000, "one on the other side", |world| drop(world.change(1, |_| {})));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty() && report.acknowledged == 1, "n1 goes on alone")
    }
    check(scenario, "DetachedPeerWaitsForAll");
}

#[test]
fn delays_and_priorities_choose_the_survivor() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        let (delay, priority, loser) = [
            (Some("n2:3s;n1:0"), None, "n1"),
            (Some("n1:3s;n2:0"), None, "n2"),
            (None, Some("n2"), "n1"),
            (None, Some("n1"), "n2"),
            (None, None, "n2"),
        ][seed as usize % 5];
        match delay {
            Some(delay) => plan.rack.devices[0].options.push(("pcmk_delay_base", delay)),
            None => plan.properties.push(("priority-fencing-delay", "5s".to_owned())),
        }
        if let Some(node) = priority {
            plan.add_resource("precious", ("priority", "10"), node);
        }
        cut_off(&mut plan, 8000 + 13 * seed, 10_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report) == [loser], &format!("{loser} alone is fenced"))
    }
    check(scenario, "DeviceDelayApplied");
}

#[test]
fn equal_delays_leave_one_survivor() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        let delay = ["5s", "n1:2s;n2:2s", "1500ms", "300ms", "4"][seed as usize % 5];
        plan.rack.devices[0].options.push(("pcmk_delay_base", delay));
        cut_off(&mut plan, 8000 + 13 * seed, 16_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced")
    }
    check(scenario, "EqualDelaysUseTimeSlots");
    further_seeds(100).for_each(|seed| scenario(seed).unwrap());
}

#[test]
fn second_level_delay_chooses_the_survivor() {
    for seed in 1..=10 {
        let mut rack = Rack::default();
        let (mut first, mut second) = (rack.devices[0].clone(), rack.devices[0].clone());
        (first.id, first.broken, first.options) = ("first", true, vec![("pcmk_reboot_retries", "1")]);
        (second.id, second.options) =
            ("second", vec![("pcmk_delay_base", ["n1:9s", "n2:9s"][seed as usize % 2])]);
        (rack.devices, rack.levels) = (vec![first, second], &["first", "second"]);
        let mut plan = quiet(seed, 2, rack);
        cut_off(&mut plan, 8000, 12_000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report) == [["n2", "n1"][seed as usize % 2]], "the other one is fenced")
            .unwrap();
    }
}

#[test]
fn delay_of_an_unused_device_does_not_replace_the_default() {
    for seed in 1..=10 {
        let mut rack = Rack::default();
        let mut second = rack.devices[0].clone();
        (second.id, second.options) = ("second", vec![("pcmk_delay_base", "n1:5s")]);
        rack.devices[0].slow_ms = 400;
        rack.devices.push(second);
        let mut plan = quiet(seed, 2, rack);
        cut_off(&mut plan, 8000, 8000);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).len() == 1, "one is fenced").unwrap();
    }
}

#[test]
fn a_node_that_is_added_and_not_started_yet_holds_up_no_change() {
    fn publish(world: &mut World, version: u64, nodes: usize) {
        let mut corosync = CorosyncConf { version, text: version.to_string(), ..world.plan.corosync() };
        corosync.nodes.truncate(nodes);
        corosync.quorum.two_node = nodes == 2;
        world.checks.reconfigured(world.now, corosync.token_ms);
        (0..nodes).for_each(|m| world.machines[m].corosync = corosync.clone());
        world.drive(0, Input::Reload { id: 0, corosync: Box::new(corosync) });
    }
    let mut plan = quiet(1, 2, Rack::default());
    plan.inject(5000, "stop", |world| _ = world.request(1, Request::Stop));
    plan.inject(7000, "remove", |world| publish(world, 2, 1));
    plan.inject(8000, "clear", |world| {
        world.change(0, |cib| {
            let nodes = cib.nodes_mut();
            let second = cib.children(nodes).find(|e| cib.attr(*e, "id") == Some("2")).unwrap();
            cib.remove(second);
        });
    });
    plan.inject(9000, "add", |world| publish(world, 3, 2));
    plan.inject(10_000, "change", |world| drop(world.change(0, |_| {})));
    let report = run(1, plan, true);
    let at_once = seen(&report, "ACKNOWLEDGED").iter().any(|(at, _)| (10.0..10.5).contains(at));
    must(&report, at_once, "it is made at once").unwrap();
}

#[test]
fn unblock_confirms_that_the_peer_is_down() {
    for after in [100, 900, 1100, 5000] {
        let mut plan = quiet(1, 2, Rack::default());
        plan.inject(8000, "one comes back from a power cut", |world| {
            (0..2).for_each(|m| world.power_off(m, "power cut"));
            world.boot(0);
        });
        plan.inject(8000 + after, "unblock", |world| {
            world.checks.unblocked();
            world.request(0, Request::CancelWaitForAll);
        });
        let report = run(1, plan, true);
        let works = seen(&report, "EXEC start").iter().any(|(at, _)| (8.0..14.0).contains(at));
        must(&report, works && seen(&report, "FENCE").is_empty(), "it works, and fences no node").unwrap();
    }
}

#[test]
fn a_restarted_process_keeps_the_slot_length_of_a_slow_device() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::one(|device| device.slow_ms = 500));
        plan.constraints += "<rsc_location id='fence-l' rsc='fence' node='n2' score='INFINITY'/>";
        plan.inject(1, "the first starts take seconds", |world| {
            world.slow_agents.extend([("start", 3000); 4])
        });
        cut_off(&mut plan, 8000, 20_000);
        plan.inject(8000 + seed * 70, "restart", |world| restart(world, 0));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).windows(2).all(|two| two[0] == two[1]), "one survives")
    }
    check(scenario, "RaceInheritsLatency");
}

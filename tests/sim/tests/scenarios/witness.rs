//! Scenarios for clusters with a witness.

use super::*;
use rhapsody_node::Input;
use rhapsody_sim::world::witness::device;
use rhapsody_witness::{Algorithm, Settings};

/// Like `check`, with fewer seeds: little here depends on chance.
fn check_briefly(mark: &'static str, scenario: impl Fn(u64) -> Result<(), String>) {
    let is_hit = is_hit_by(mark, || {
        (1..=8).for_each(|seed| scenario(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}")))
    });
    assert!(is_hit || !cfg!(debug_assertions), "the scenario no longer reaches {mark:?}");
}

/// The resource `mine` runs on n1. With odd seeds, the witness has no storage.
fn witnessed(seed: u64, nodes: usize) -> Plan {
    let algorithm = if nodes == 3 { Algorithm::LastManStanding } else { Algorithm::FiftyFiftySplit };
    let quorum = QuorumConfig { device: Some(device(algorithm, nodes)), ..QuorumConfig::default() };
    let mut plan = Plan {
        quorum,
        policy: "stop",
        witness_is_stateless: seed % 2 == 1,
        ..quiet(seed, nodes, Rack::default())
    };
    plan.add_resource("mine", ("priority", "0"), "n1");
    plan
}

/// Another node could start this resource before it has fenced n1, so n1 waits only briefly for the vote.
fn add_unfenced_resource(plan: &mut Plan) {
    plan.add_resource("eager", ("requires", "quorum"), "n1");
}

fn expect(plan: &mut Plan, at: u64, what: &'static str, holds: fn(&World) -> bool) {
    plan.inject(at, "check", move |world| {
        if !holds(world) {
            world.checks.violations.push(format!("not so at {at}: {what}"));
        }
    });
}

fn is_quorate(world: &World, m: usize) -> bool {
    world.machines[m].process.as_ref().is_some_and(|process| process.node().is_quorate())
}

fn keeps_running(plan: &mut Plan) {
    fn watch(world: &mut World) {
        if !world.machines[0].active.contains("mine") {
            world.checks.violations.push(format!("mine does not run on n1 at {}", world.now));
        } else if !world.faults_have_ended {
            world.later(2, watch);
        }
    }
    plan.inject(7000, "watch", watch);
}

fn set_device(world: &mut World, device: Option<Settings>) {
    let mut corosync = world.machines[0].corosync.clone();
    corosync.version += 1;
    (corosync.quorum.two_node, corosync.quorum.device) = (device.is_none(), device);
    world.drive(0, Input::Reload { id: 0, corosync: Box::new(corosync) });
}

#[test]
fn the_winner_of_a_split_keeps_its_resources_and_fences_at_once() {
    check_briefly("ResourcesHeldForVote", |seed| {
        let mut plan = witnessed(seed, 2);
        plan.inject(8000, "split", move |world| {
            world.isolate(1);
            world.witness.cut.extend((seed > 4).then_some(1));
        });
        plan.inject(16_000, "the core crashes", |world| restart(world, 0));
        plan.inject(22_000, "the witness restarts", |world| {
            world.stop_witness(true);
            world.later(300, World::start_witness);
        });
        if plan.witness_is_stateless {
            // This witness would give the vote to n2 as soon as n1 disconnects.
            plan.inject(15_000, "n2 loses the witness", |world| _ = world.witness.cut.insert(1));
        }
        keeps_running(&mut plan);
        let report = run(seed, plan, true);
        let is_prompt = after(&report, 8.0, "POWER OFF (fenced)").first().is_some_and(|at| *at < 10.0);
        must(&report, is_prompt && !fenced(&report).contains(&"n1"), "n2 is fenced within two seconds")
    });
}

#[test]
fn a_complete_cluster_is_unaffected_by_witness_faults() {
    for seed in 1..=6 {
        let mut plan = witnessed(seed, 2 + seed as usize % 3);
        plan.inject(8000, "garbage", |world| world.garble_witness(0, b"HTTP/1.1 400"));
        plan.inject(11_000, "slow", |world| (world.witness.delay_ms, world.witness.disk_ms) = (3000, 9000));
        plan.inject(18_000, "down", |world| world.stop_witness(false));
        plan.clients = vec![8001, 13_000, 22_000];
        let report = run(seed, plan, true);
        let is_calm = ["view_installed", "quorum:"].iter().all(|words| after(&report, 7.0, words).is_empty());
        must(&report, is_calm && report.acknowledged >= 3, "nothing changes").unwrap();
    }
}

#[test]
fn the_wait_for_a_vote_is_bounded() {
    check_briefly("WaitForVoteEnds", |seed| {
        let mut plan = witnessed(2 * seed, 2);
        add_unfenced_resource(&mut plan);
        plan.inject(5000, "the witness restarts, and cannot reserve view numbers", |world| {
            world.witness.disk_full_until = 19_000;
            world.stop_witness(true);
            world.start_witness();
        });
        plan.inject(8000, "split", |world| world.isolate(1));
        expect(&mut plan, 11_500, "n1 holds", |world| world.machines[0].active.contains("mine"));
        expect(&mut plan, 13_000, "n1 has stopped", |world| world.machines[0].active.is_empty());
        let report = run(seed, plan, true);
        must(
            &report,
            after(&report, 8.0, "POWER OFF").iter().all(|at| *at > 18.0),
            "no fencing without the vote",
        )
    });
}

/// n1 acknowledges a change alone, and dies.
fn orphaned_change(seed: u64, witness_is_stateless: bool) -> Plan {
    let mut plan = Plan { witness_is_stateless, fencing: false, ..witnessed(seed, 2) };
    plan.inject(8000, "split", |world| world.isolate(1));
    plan.inject(11_000, "change", |world| drop(world.change(0, |_| {})));
    plan.inject(12_000, "crash", |world| {
        world.power_off(0, "crash");
        world.stop_witness(false);
        world.start_witness();
    });
    plan
}

#[test]
fn a_node_that_missed_a_change_needs_an_administrator() {
    check_briefly("StalePartitionRefused", |seed| {
        let mut plan = orphaned_change(seed, false);
        plan.inject(15_000, "restart", |world| restart(world, 1));
        expect(&mut plan, 20_000, "n2 has no quorum", |world| !is_quorate(world, 1));
        plan.inject(21_000, "unblock", |world| _ = world.request(1, Request::CancelWaitForAll));
        expect(&mut plan, 22_000, "n2 has quorum", |world| is_quorate(world, 1));
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn with_a_witness_that_forgets_the_active_node_wins_the_merge() {
    check_briefly("UnorderedViewsMerged", |seed| {
        let mut plan = orphaned_change(seed, true);
        plan.inject(20_000, "change", |world| drop(world.change(1, |_| {})));
        let report = run(seed, plan, true);
        must(
            &report,
            matches!(seen(&report, "keeps the losing CIB")[..], [(_, "n1")]),
            "the change of n1 is set aside",
        )
    });
}

#[test]
fn the_witness_stands_in_for_a_failing_disk() {
    check_briefly("ChangeAwaitsWitness", |seed| {
        let mut plan = witnessed(2 * seed, 2);
        plan.inject(8000, "change", |world| {
            world.machines[1].disk.refuses_until = 30_000;
            world.change(0, |_| {});
        });
        plan.inject(12_000, "power cut", |world| {
            (0..2).for_each(|m| world.power_off(m, "crash"));
            world.boot(1);
        });
        expect(&mut plan, 20_000, "n2 has no quorum", |world| !is_quorate(world, 1));
        let report = run(seed, plan, true);
        must(&report, report.acknowledged > 0, "the change is acknowledged")
    });
}

#[test]
fn the_device_changes_without_a_stop_and_stays_while_it_is_needed() {
    check_briefly("DeviceChangeRefused", |seed| {
        let mut plan = witnessed(seed, 2);
        plan.inject(8000, "remove", |world| set_device(world, None));
        plan.inject(10_000, "add", |world| set_device(world, Some(device(Algorithm::FiftyFiftySplit, 2))));
        plan.inject(14_000, "n2 leaves", |world| _ = world.request(1, Request::Stop));
        plan.inject(18_000, "update", |world| set_device(world, Some(device(Algorithm::LastManStanding, 2))));
        plan.inject(24_000, "remove", |world| set_device(world, None));
        expect(&mut plan, 28_000, "three changes apply", |world| world.machines[0].corosync.version == 4);
        keeps_running(&mut plan);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty(), "no node is fenced")
    });
}

#[test]
fn the_device_does_not_count_beside_nodes_that_lack_it() {
    check_briefly("DeviceIgnoredByMember", |seed| {
        let mut plan = witnessed(seed, 3);
        plan.inject(1, "n2 and n3 lack the device", |world| {
            for machine in &mut world.machines[1..] {
                machine.corosync.quorum.device = None;
            }
        });
        plan.inject(8000, "split", |world| world.isolate(0));
        expect(&mut plan, 20_000, "the majority continues", |world| {
            !is_quorate(world, 0) && is_quorate(world, 1)
        });
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn only_a_shutdown_that_a_member_saw_spares_a_node_after_a_gap_in_quorum() {
    check_briefly("PossibleHoldersDistrusted", |seed| {
        let (mut plan, is_lost) = (witnessed(seed, 3), seed > 4);
        add_unfenced_resource(&mut plan);
        plan.inject(8000, "n3 leaves", |world| _ = world.request(2, Request::Stop));
        plan.inject(11_000, "the witness fails", |world| world.stop_witness(false));
        plan.inject(14_000, "n2 goes", move |world| match is_lost {
            true => world.power_off(1, "crash"),
            false => _ = world.request(1, Request::Stop),
        });
        plan.inject(17_000, "the witness returns", World::start_witness);
        let report = run(seed, plan, true);
        must(
            &report,
            fenced(&report).contains(&"n3") == is_lost,
            "n3 is fenced if it could have had the vote",
        )
    });
}

#[test]
fn a_cluster_is_whole_again_after_a_node_is_removed() {
    check_briefly("VoteNoLongerNeeded", |seed| {
        let mut plan = witnessed(seed, 3);
        let original = plan.corosync();
        plan.inject(8000, "n3 leaves", |world| _ = world.request(2, Request::Stop));
        // These delays make the new file arrive during the wait for the vote.
        plan.inject(1, "no slow start delays the stop", |world| world.prompt_starts = true);
        plan.inject(7900, "slow disk", |world| world.witness.disk_ms = 1200);
        for (at, version, nodes) in [(9000, 2, 2), (20_000, 3, 3)] {
            let mut corosync = original.clone();
            corosync.nodes.truncate(nodes);
            (corosync.version, corosync.quorum.device) =
                (version, Some(device(Algorithm::LastManStanding, nodes)));
            plan.inject(at, "nodelist", move |world| {
                world.drive(0, Input::Reload { id: 0, corosync: Box::new(corosync.clone()) })
            });
        }
        expect(&mut plan, 15_000, "the vote is not needed", |world| {
            let view = world.machines[0].process.as_ref().and_then(|process| process.node().belief().view);
            view.is_some_and(|view| view.quorum.quorate && !view.needs_vote())
        });
        keeps_running(&mut plan);
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn a_lone_node_does_not_stake_its_quorum_on_a_new_device() {
    check_briefly("DeviceChangeRefused", |seed| {
        let mut plan = quiet(seed, 2, Rack::default());
        plan.inject(8000, "n2 leaves", |world| _ = world.request(1, Request::Stop));
        plan.inject(12_000, "add", |world| {
            world.stop_witness(false);
            set_device(world, Some(device(Algorithm::FiftyFiftySplit, 2)));
        });
        expect(&mut plan, 20_000, "n1 has quorum", |world| is_quorate(world, 0));
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn the_last_node_outlasts_a_silent_witness_only_with_fencing() {
    check_briefly("SilentWitnessAwaited", |seed| {
        let mut plan = Plan { fencing: seed > 2, ..witnessed(seed, 2) };
        plan.inject(6000, "n2 stops", |world| _ = world.request(1, Request::Stop));
        plan.inject(10_000, "the witness is silent", move |world| {
            world.witness.cut.extend([0]);
            world.later(2000 + 1000 * seed, |world| world.witness.cut.clear());
        });
        if plan.fencing {
            keeps_running(&mut plan);
        } else {
            expect(&mut plan, 12_500, "mine is stopped", |world| !world.machines[0].active.contains("mine"));
        }
        expect(&mut plan, 29_000, "n1 has quorum again", |world| is_quorate(world, 0));
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty(), "no node is fenced")
    });
}

#[test]
fn a_silence_within_the_lease_stops_nothing_even_without_fencing() {
    check_briefly("ResourcesHeldForVote", |seed| {
        let mut plan = Plan { fencing: false, token_ms: 300, consensus_ms: 0, ..witnessed(seed, 2) };
        plan.inject(6000, "n2 stops", |world| _ = world.request(1, Request::Stop));
        plan.inject(10_000, "the witness is silent", |world| {
            world.witness.cut.extend([0]);
            world.later(750, |world| world.witness.cut.clear());
        });
        expect(&mut plan, 10_400, "n1 does not act on the vote", |world| !is_quorate(world, 0));
        expect(&mut plan, 11_200, "n1 has quorum again", |world| is_quorate(world, 0));
        plan.inject(14_000, "the witness is slow", |world| world.witness.delay_ms = 400);
        keeps_running(&mut plan);
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn a_frozen_holder_gives_up_an_expired_vote_within_the_token() {
    check_briefly("ResourcesHeldForVote", |seed| {
        let mut plan = Plan { fencing: true, token_ms: 300, consensus_ms: 0, ..witnessed(seed, 2) };
        plan.inject(6000, "n2 stops", |world| _ = world.request(1, Request::Stop));
        plan.inject(10_000, "n1 is frozen and cut off", |world| {
            world.witness.cut.extend([0]);
            world.freeze(0, 2500);
        });
        expect(&mut plan, 12_820, "n1 claims no quorum", |world| !is_quorate(world, 0));
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn the_survivor_outlasts_a_silent_witness() {
    check_briefly("SilentWitnessAwaited", |seed| {
        let mut plan = Plan { fencing: true, ..witnessed(seed, 2) };
        plan.inject(8000, "the witness is silent", move |world| {
            world.witness.cut.extend([0]);
            world.later(8000, |world| world.witness.cut.clear());
        });
        plan.inject(8000 + 500 * seed, "n2 is lost", |world| world.power_off(1, "crash"));
        keeps_running(&mut plan);
        expect(&mut plan, 29_000, "n1 has quorum again", |world| is_quorate(world, 0));
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn the_wait_for_a_silent_witness_is_bounded() {
    check_briefly("WaitForVoteEnds", |seed| {
        let mut plan = Plan { fencing: true, ..witnessed(seed, 2) };
        plan.inject(5000, "the witness and n2 are lost", |world| {
            world.witness.cut.extend([0]);
            world.power_off(1, "crash");
        });
        expect(&mut plan, 24_000, "n1 holds", |world| world.machines[0].active.contains("mine"));
        expect(&mut plan, 27_000, "n1 has stopped", |world| !world.machines[0].active.contains("mine"));
        no_violation(&run(seed, plan, true))
    });
}

#[test]
fn the_power_check_does_not_shorten_the_wait_for_the_witness() {
    check_briefly("PowerOffEndsWait", |seed| {
        let mut plan = Plan { fencing: true, token_ms: 3000, consensus_ms: 3600, ..witnessed(2 * seed, 2) };
        add_unfenced_resource(&mut plan);
        plan.inject(8000, "the witness is silent", |world| {
            world.witness.cut.extend([0]);
            world.later(3000, |world| world.witness.cut.clear());
        });
        plan.inject(8500, "n2 is lost", |world| world.power_off(1, "crash"));
        keeps_running(&mut plan);
        no_violation(&run(seed, plan, true))
    });
}

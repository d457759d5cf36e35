//! Scenarios for nodes that start while their name server is down.

use super::*;
use rhapsody_sim::world::witness::device;
use rhapsody_witness::Algorithm;

const AWAITED: &str = "UnresolvedPeerAwaited";

/// No lookup succeeds, and the last node is out of reach.
fn without_names(seed: u64, nodes: usize) -> Plan {
    let mut plan = quiet(seed, nodes, Rack::default());
    plan.properties.push(("dc-deadtime", "2s".to_owned()));
    plan.add_resource("eager", ("requires", "quorum"), "n1");
    plan.add_resource("mine", ("priority", "0"), "n1");
    plan.inject(1, "no name server", move |world| world.fail_name_server(0..nodes, Some(nodes - 1)));
    plan
}

fn first_s(report: &Report, words: &str) -> f64 {
    after(report, 0.0, words).first().copied().unwrap_or(f64::INFINITY)
}

fn services_start_in(report: &Report, seconds: std::ops::Range<f64>) -> bool {
    ["eager_start_0", "mine_start_0"].iter().all(|start| seconds.contains(&first_s(report, start)))
}

#[test]
fn a_healthy_peer_joins_when_its_name_resolves() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = without_names(seed, 2 + seed as usize % 2);
        if plan.nodes == 2 {
            let device = Some(device(Algorithm::FiftyFiftySplit, 2));
            plan.quorum = QuorumConfig { device, ..QuorumConfig::default() };
        }
        plan.inject(15_000, "name server", World::restore_name_server);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty() && services_start_in(&report, 15.0..22.0), "all wait")
    }
    check(scenario, AWAITED);
}

#[test]
fn a_dead_peer_is_fenced_when_every_member_resolves_its_name() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.properties.push(("dc-deadtime", "5s".to_owned()));
        plan.power_on[2] = 29_000;
        // The fencing is already waiting for `dc-deadtime`.
        plan.inject(4000, "no name server", move |world| world.fail_name_server([seed as usize % 2], None));
        plan.inject(10_000, "name server", World::restore_name_server);
        let report = run(seed, plan, true);
        must(&report, (15.0..16.0).contains(&first_s(&report, "FENCE n3")), "it gets dc-deadtime again")
    }
    check(scenario, AWAITED);
}

#[test]
fn a_fencing_or_a_confirmation_ends_the_wait() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = without_names(seed, 3);
        plan.power_on[2] = 29_000;
        plan.inject(2, "stored addresses", |world| world.fail_name_server(0..3, None));
        plan.inject(10_000, "administrator", move |world| {
            let node = "n3".to_owned();
            let request = if seed % 2 == 1 {
                Request::ConfirmFenced { node }
            } else {
                Request::Fence { node, action: FenceAction::Reboot }
            };
            world.request(0, request);
        });
        let report = run(seed, plan, true);
        must(&report, services_start_in(&report, 10.0..15.0), "the services start")
    }
    check(scenario, AWAITED);
}

#[test]
fn the_wait_holds_up_neither_the_fencing_of_a_lost_member_nor_a_shutdown() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = without_names(seed, 5);
        // Fencings then follow each other in the order of the nodes.
        plan.properties.push(("concurrent-fencing", "false".to_owned()));
        plan.inject(2, "no name server", move |world| {
            world.fail_name_server(0..5, Some(seed as usize % 2 * 4))
        });
        plan.inject(8000, "power cut", |world| world.power_off(2, "crash"));
        plan.inject(20_000, "the DC stops", |world| {
            let dc = world.machines[3].process.as_ref().unwrap().node().belief().view.unwrap().dc;
            world.request(dc as usize - 1, Request::Stop);
        });
        let report = run(seed, plan, true);
        must(&report, first_s(&report, "FENCE n3") < 10.0, "the lost member is fenced")?;
        must(&report, first_s(&report, "left cleanly") < 27.0, "the DC leaves")
    }
    check(scenario, AWAITED);
}

#[test]
fn a_running_service_is_not_stopped_for_a_start_that_waits() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = without_names(seed, 3);
        plan.inject(100, "started at boot", |world| _ = world.machines[1].active.insert("mine".to_owned()));
        plan.inject(15_000, "name server", World::restore_name_server);
        let report = run(seed, plan, true);
        must(&report, first_s(&report, "mine_stop_0") > 15.0, "it moves only after the wait")
    }
    check(scenario, "MoveAwaitsUnresolvedPeer");
}

const START_AWAITS: &str = "StartAwaitsUnresolvedPeer";

/// As [`without_names`], with the two properties of many tutorials.
fn unguarded(seed: u64, nodes: usize) -> Plan {
    Plan { fencing: false, policy: "ignore", ..without_names(seed, nodes) }
}

#[test]
fn a_pair_whose_nodes_could_act_alone_starts_nothing_before_they_meet() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = unguarded(seed, 2);
        if seed % 2 == 1 {
            (plan.policy, plan.quorum.wait_for_all) = ("stop", Some(false));
        }
        plan.inject(15_000, "name server", World::restore_name_server);
        let report = run(seed, plan, true);
        must(&report, services_start_in(&report, 15.0..22.0), "both wait")
    }
    check(scenario, START_AWAITS);
}

#[test]
fn a_majority_starts_the_services_while_the_minority_waits() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = unguarded(seed, 3);
        plan.inject(15_000, "look", |world| {
            assert_eq!([0, 2].map(|m| world.machines[m].active.contains("mine")), [true, false]);
            world.restore_name_server();
        });
        let report = run(seed, plan, true);
        must(&report, services_start_in(&report, 0.0..10.0), "the majority goes on")
    }
    check(scenario, START_AWAITS);
}

#[test]
fn a_confirmation_in_any_case_releases_the_starts_and_nothing_stops_before_it() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = unguarded(seed, 4);
        plan.power_on[2..].fill(29_000);
        plan.inject(2, "stored addresses", |world| world.fail_name_server(0..4, None));
        plan.inject(100, "started at boot", |world| _ = world.machines[1].active.insert("mine".to_owned()));
        for (at, node) in [(7000, "n3"), (10_000, "N4")] {
            plan.inject(at, "administrator", move |world| {
                world.request(0, Request::ConfirmFenced { node: node.to_owned() });
            });
        }
        let report = run(seed, plan, true);
        must(&report, first_s(&report, "mine_stop_0") >= 10.0, "it moves only after the wait")?;
        must(&report, services_start_in(&report, 10.0..15.0), "the services start")
    }
    check(scenario, START_AWAITS);
}

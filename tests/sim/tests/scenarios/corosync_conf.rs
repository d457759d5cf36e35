//! Scenarios in which nodes meet with different versions of corosync.conf.

use super::*;
use rhapsody_node::Input;
use rhapsody_node::config::CorosyncConf;
use rhapsody_sim::checks::Checks;
use rhapsody_sim::faults::start_again;

fn versions(world: &World) -> Vec<u64> {
    let processes = world.machines.iter().flat_map(|machine| &machine.process);
    processes.map(|process| process.node().corosync().version).collect()
}

fn reload(world: &mut World, m: usize, version: u64) {
    let corosync = CorosyncConf { version, text: version.to_string(), ..world.plan.corosync() };
    world.drive(m, Input::Reload { id: 0, corosync: Box::new(corosync) });
}

fn end_by(plan: &mut Plan, version: u64) {
    let nodes = plan.nodes;
    plan.inject(20_000, "a look", move |world| {
        if versions(world) != vec![version; nodes] {
            Checks::fail(world, format!("in force: {:?}", versions(world)));
        }
    });
}

#[test]
fn conf_from_a_stopped_node_removes_no_member() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 4, Rack::default());
        plan.inject(6000, "n3 is stopped", |world| _ = world.request(2, Request::Stop));
        plan.inject(10_000 + 13 * seed, "it starts with a file without n4", |world| {
            let corosync = &mut world.machines[2].corosync;
            corosync.version += 2;
            corosync.nodes.pop();
            start_again(world, 2);
        });
        end_by(&mut plan, 1);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty(), "no node is fenced")
    }
    check(scenario, "UnagreedConfRolledBack");
}

#[test]
fn first_heartbeats_do_not_mark_a_conf_as_agreed() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(6000, "n2 is stopped", |world| _ = world.request(1, Request::Stop));
        plan.inject(10_000 + 13 * seed, "it starts slowly, with a file without n3", move |world| {
            let machine = &mut world.machines[1];
            machine.advertises_from = world.now + 10 * seed;
            machine.corosync.version += 1;
            machine.corosync.nodes.pop();
            start_again(world, 1);
        });
        end_by(&mut plan, 1);
        let report = run(seed, plan, true);
        must(&report, fenced(&report).is_empty(), "no node is fenced")
    }
    check(scenario, "FirstHeartbeatIsUnagreed");
}

#[test]
fn a_rollback_lasts_beside_a_cluster_that_needs_its_witness() {
    fn scenario(seed: u64) -> Result<(), String> {
        let device =
            Some(rhapsody_sim::world::witness::device(rhapsody_witness::Algorithm::LastManStanding, 7));
        let quorum = QuorumConfig { device, ..QuorumConfig::default() };
        let mut plan = Plan { fencing: false, quorum, ..quiet(seed, 7, Rack::default()) };
        plan.inject(6000, "split", |world| world.split(&[4, 5, 6]));
        plan.inject(12_000, "a file for the minority", |world| reload(world, 4, 2));
        plan.inject(14_000 + 13 * seed, "n5 reaches both sides", |world| {
            for (from, to) in (0..4).flat_map(|m| [(m, 4), (4, m)]) {
                world.network.link(from, to).cut = false;
            }
        });
        plan.inject(17_000, "healed", |world| world.network.heal());
        end_by(&mut plan, 1);
        let report = run(seed, plan, true);
        must(&report, after(&report, 14.0, "version 2 is applied").is_empty(), "no node takes the file again")
    }
    check(scenario, "RollbackKeptByWitness");
}

#[test]
fn file_of_a_minority_does_not_replace_the_majoritys() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5, Rack::default()) };
        plan.inject(6000, "split", |world| world.split(&[3, 4]));
        plan.inject(9000, "a file for each part", |world| {
            [(0, 2), (3, 3)].into_iter().for_each(|(m, version)| reload(world, m, version))
        });
        plan.inject(12_000 + 13 * seed, "healed", |world| world.network.heal());
        end_by(&mut plan, 2);
        no_violation(&run(seed, plan, true))
    }
    check(scenario, "UnagreedConfRolledBack");
}

#[test]
fn nodes_with_the_same_unagreed_file_all_roll_back() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5, Rack::default()) };
        plan.inject(6000, "split", |world| world.split(&[3, 4]));
        plan.inject(9000, "a file for the smaller part", |world| reload(world, 3, 9));
        plan.inject(12_000 + 13 * seed, "n5 hears n4 alone", |world| {
            world.network.heal();
            for other in 0..3 {
                world.network.link(4, other).cut = true;
                world.network.link(other, 4).cut = true;
            }
        });
        plan.inject(16_000, "healed", |world| world.network.heal());
        end_by(&mut plan, 1);
        let report = run(seed, plan, true);
        must(&report, seen(&report, "version 9 is applied").len() == 2, "each takes it once")
    }
    check(scenario, "RolledBackConfRefused");
}

#[test]
fn restored_old_conf_gives_no_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 3, Rack::default()) };
        plan.inject(8000, "n1 boots with the file that it had when it was alone", |world| {
            world.power_off(0, "crash");
            let corosync = &mut world.machines[0].corosync;
            corosync.version = 0;
            corosync.nodes.truncate(1);
            world.after(2000, Event::Boot { m: 0 });
        });
        plan.inject(16_000, "somebody has found out", |world| {
            world.power_off(0, "crash");
            world.machines[0].corosync = world.plan.corosync();
            world.after(2000, Event::Boot { m: 0 });
        });
        let report = run(seed, plan, true);
        let is_in_period = |(at, node): &(f64, &str)| *node == "n1" && (8.0..16.0).contains(at);
        must(&report, !seen(&report, "quorum: quorum").iter().any(is_in_period), "n1 has no quorum")
    }
    check(scenario, "OlderConfDistrusted");
}

#[test]
fn conf_edited_on_a_stopped_node_gives_no_second_quorum() {
    fn scenario(seed: u64) -> Result<(), String> {
        let nodes = 2 + seed as usize % 2;
        let mut plan = Plan { fencing: false, ..quiet(seed, nodes, Rack::default()) };
        plan.quorum.two_node = nodes == 2;
        plan.inject(6000, "n1 is stopped", |world| _ = world.request(0, Request::Stop));
        plan.inject(9000, "it boots cut off, with a file by which it is enough", move |world| {
            world.power_off(0, "crash");
            world.isolate(0);
            let machine = &mut world.machines[0];
            (machine.enabled, machine.disk.edited) = (true, true);
            machine.corosync.version += seed / 2 % 2;
            machine.corosync.quorum.two_node = false;
            if seed % 8 < 4 {
                machine.corosync.nodes.truncate(1);
            } else {
                machine.corosync.nodes[0].votes = 3;
            }
            world.after(1000, Event::Boot { m: 0 });
        });
        plan.inject(13_000, "its process starts again", |world| {
            world.machines[0].process = None;
            start_again(world, 0);
        });
        plan.inject(16_000, "somebody has found out", |world| {
            world.power_off(0, "crash");
            world.network.heal();
            world.machines[0].corosync = world.plan.corosync();
            world.after(2000, Event::Boot { m: 0 });
        });
        let report = run(seed, plan, true);
        let is_in_period = |(at, node): &(f64, &str)| *node == "n1" && (9.0..16.0).contains(at);
        must(&report, !seen(&report, "quorum: quorum").iter().any(is_in_period), "n1 has no quorum")
    }
    check(scenario, "EditedConfDistrusted");
}

#[test]
fn a_file_that_is_rolled_back_does_not_reach_a_node_outside_the_cluster() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = Plan { fencing: false, ..quiet(seed, 5, Rack::default()) };
        plan.inject(6000, "n5 is stopped", |world| _ = world.request(4, Request::Stop));
        plan.inject(8000, "it is removed, and starts again with its old file", |world| {
            let mut corosync = CorosyncConf { version: 2, ..world.plan.corosync() };
            corosync.nodes.pop();
            world.drive(0, Input::Reload { id: 0, corosync: Box::new(corosync) });
            world.later(500, |world| start_again(world, 4));
        });
        plan.inject(10_000, "n1 is stopped", |world| _ = world.request(0, Request::Stop));
        plan.inject(13_000 + 13 * seed, "it starts with a file that has n5 again", |world| {
            world.machines[0].corosync = CorosyncConf { version: 3, ..world.plan.corosync() };
            // n1 hears n5 first.
            (1..4).for_each(|m| world.network.link(m, 0).cut = true);
            world.later(300, |world| world.network.heal());
            start_again(world, 0);
        });
        plan.inject(1, "no slow starts", |world| world.prompt_starts = true);
        plan.inject(20_000, "n5 is added", |world| reload(world, 1, 4));
        let report = run(seed, plan, true);
        must(&report, seen(&report, "version 3 is applied").is_empty(), "no node takes that file")
    }
    check(scenario, "UnagreedConfWithheld");
}

//! Administrators remove nodes from a running cluster, and add them again.

use super::Topic;
use crate::checks::Checks;
use crate::machine::{Disk, Process};
use crate::plan::{FIRST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Input, NodeId};
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic {
    injections: &["a node is taken out", "a dead node is taken out", "a lost node is taken out"],
    draw,
    repair,
};

/// The number of polls for a clean shutdown before the administrator gives up.
const POLLS_MAX: u32 = 20;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // At least three nodes must remain, because a two-node cluster counts its votes differently. With `ignore`, a
    // removed node that is running would continue on its own.
    if plan.nodes < 4 || plan.policy == "ignore" || plan.faults.is_empty() || !rng.percent(40) {
        return;
    }
    let m = rng.below(plan.nodes as u64) as usize;
    let (at, rejoin_ms) = (rng.between(FIRST_MS, 14_000), rng.between(3000, 9000));
    let removal_ms = rng.below(2 * plan.token_ms);
    match rng.below(3) {
        0 => plan.inject(at, "a node is taken out", move |world| {
            if world.machines[m].is_up() {
                world.request(m, Request::Stop);
                remove_when_stopped(world, m, POLLS_MAX, rejoin_ms);
            }
        }),
        1 => plan.inject(at, "a dead node is taken out", move |world| {
            world.power_off(m, "crash");
            world.later(removal_ms, move |world| remove_node(world, m));
            // The node is unaware of its removal, and boots with its old file.
            world.after(removal_ms + 1500, Event::Boot { m });
            world.later(removal_ms + rejoin_ms, move |world| add_node(world, m));
        }),
        _ => plan.inject(at, "a lost node is taken out", move |world| {
            world.isolate(m);
            world.later(removal_ms, move |world| remove_node(world, m));
            world.later(removal_ms + 2500, |world| world.network.heal());
            world.later(removal_ms + rejoin_ms, move |world| add_node(world, m));
        }),
    }
}

/// Polls until the node has stopped, removes it, and adds it again after `rejoin_ms`.
fn remove_when_stopped(world: &mut World, m: usize, polls: u32, rejoin_ms: u64) {
    world.later(300, move |world| {
        // The removal is refused while unmanaged resources still run on the node.
        let is_empty = world.machines[m].active.is_empty();
        if world.machines[m].process.is_none() && !world.machines[m].enabled && is_empty {
            if is_known_to_be_down(world, m) {
                world.checks.must_not_be_fenced.insert(m);
            }
            remove_node(world, m);
            world.later(rejoin_ms, move |world| add_node(world, m));
        } else if polls > 0 {
            remove_when_stopped(world, m, polls - 1, rejoin_ms);
        }
    });
}

fn remove_node(world: &mut World, m: usize) {
    let id = world.machines[m].id;
    publish(world, |corosync| corosync.nodes.retain(|peer| peer.id != id));
    world.later(300, move |world| remove_from_cib(world, id));
}

/// A quorate machine, which can change the CIB, if it has applied a file without node `id`.
pub(super) fn quorate_without(world: &World, id: NodeId) -> Option<usize> {
    let lacks_node = |process: &Process| process.node().corosync().nodes.iter().all(|peer| peer.id != id);
    find_quorate(world).filter(|m| world.machines[*m].process.as_ref().is_some_and(lacks_node))
}

/// Removes the node from the CIB.
fn remove_from_cib(world: &mut World, id: NodeId) {
    if let Some(m) = quorate_without(world, id) {
        world.change(m, move |cib| {
            let nodes = cib.nodes_mut();
            let entry =
                cib.children_named(nodes, "node").find(|e| cib.attr(*e, "id") == Some(&id.to_string()));
            if let Some(node) = entry {
                cib.remove(node);
            }
        });
    }
}

/// Adds the machine again with an empty disk, as after `cluster destroy`, and publishes a file that lists it.
fn add_node(world: &mut World, m: usize) {
    let listed = newest_corosync_conf(world).nodes.iter().any(|peer| peer.id == world.machines[m].id);
    if listed {
        return;
    }
    // Fencing is legitimate if the cluster never removed the node, or has lost it and not fenced it yet.
    if quorate_without(world, world.machines[m].id).is_some() && is_known_to_be_down(world, m) {
        world.checks.must_not_be_fenced.insert(m);
    }
    world.power_off(m, "destroyed");
    Checks::before_damage(world, m);
    world.machines[m].disk = Disk::default();
    world.machines[m].disk.added = true;
    // The machine boots after a delay.
    world.after(if world.faults_have_ended { 0 } else { 700 }, Event::Boot { m });
    let peer = world.plan.corosync().nodes.swap_remove(m);
    publish(world, |corosync| corosync.nodes.push(peer));
}

/// Whether an idle DC with quorum knows that the machine is down.
fn is_known_to_be_down(world: &World, m: usize) -> bool {
    // A request that a slow fence device has already received cannot be cancelled.
    if world.now <= world.checks.fencing_ends_at {
        return false;
    }
    let name = Some(world.machines[m].name.as_str());
    let nodes = world.machines.iter().flat_map(|machine| &machine.process).map(|process| process.node());
    nodes.filter(|node| node.is_quorate() && node.belief().idle).any(|node| {
        let cib = node.cib();
        let mut states = cib.status().into_iter().flat_map(|status| cib.children(status));
        !states.any(|e| cib.attr(e, "uname") == name && cib.attr(e, "expected") == Some("member"))
    })
}

fn find_quorate(world: &World) -> Option<usize> {
    let is_quorate = |m: &usize| world.machines[*m].process.as_ref().is_some_and(|p| p.node().is_quorate());
    (0..world.plan.nodes).find(is_quorate)
}

fn newest_corosync_conf(world: &World) -> &CorosyncConf {
    let corosync_confs = world.machines.iter().map(|machine| &machine.corosync);
    corosync_confs.max_by_key(|corosync| corosync.version).expect("a world has machines")
}

/// Copies a new corosync.conf to the running machines that it lists, and asks one of them to reload it.
pub(super) fn publish(world: &mut World, edit: impl FnOnce(&mut CorosyncConf)) {
    let mut corosync = newest_corosync_conf(world).clone();
    edit(&mut corosync);
    if let Some(device) = &mut corosync.quorum.device {
        device.votes = crate::world::witness::device(device.algorithm, corosync.nodes.len()).votes;
    }
    corosync.version += 1;
    corosync.text = format!("corosync.conf {}", corosync.version);
    world.checks.reconfigured(world.now, corosync.token_ms);
    for machine in world.machines.iter_mut().filter(|machine| machine.powered || world.faults_have_ended) {
        if corosync.nodes.iter().any(|peer| peer.id == machine.id) {
            machine.corosync = corosync.clone();
        }
    }
    if let Some(m) = find_quorate(world) {
        world.log_line(m, || format!("{}: {:?}", corosync.text, corosync.nodes));
        world.drive(m, Input::Reload { id: 0, corosync: Box::new(corosync) });
    }
}

fn repair(world: &mut World) {
    for m in 0..world.plan.nodes {
        add_node(world, m);
    }
    if newest_corosync_conf(world).version > 1 {
        reload_until_applied(world);
    }
}

/// Repeats the reload until the cluster has applied the newest file.
fn reload_until_applied(world: &mut World) {
    world.later(3000, |world| {
        let corosync = newest_corosync_conf(world).clone();
        let Some(m) = find_quorate(world) else { return reload_until_applied(world) };
        let applied = world.machines[m].process.as_ref().map(|process| process.node().corosync().version);
        if applied.is_some_and(|applied| applied < corosync.version) {
            world.drive(m, Input::Reload { id: 0, corosync: Box::new(corosync) });
            reload_until_applied(world);
        }
    });
}

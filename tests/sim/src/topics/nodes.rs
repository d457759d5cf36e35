//! Administrators remove nodes from a running cluster, and add them again.

use super::Topic;
use crate::checks::Checks;
use crate::machine::Disk;
use crate::plan::{FIRST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World, corosync_conf, witness};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Node, NodeId};
use rhapsody_protocol::Request;

const REMOVE_STOPPED: &str = "a node is taken out";
const REMOVE_DEAD: &str = "a dead node is taken out";
const REMOVE_LOST: &str = "a lost node is taken out";

pub const TOPIC: Topic = Topic { injections: &[REMOVE_STOPPED, REMOVE_DEAD, REMOVE_LOST], draw, repair };

/// The interval and the number of polls for a clean shutdown, after which the administrator gives up.
const POLL_MS: u64 = 300;
const POLLS_MAX: u32 = 20;
/// The time from the change of corosync.conf to the removal from the CIB.
const CIB_REMOVAL_MS: u64 = 300;
/// The times after its removal at which a dead node boots, and a lost one is reachable again.
const DEAD_NODE_BOOTS_MS: u64 = 1500;
const LOST_NODE_RETURNS_MS: u64 = 2500;
/// An added machine boots this long after the others have got the file that lists it.
const ADDED_NODE_BOOTS_MS: u64 = 700;
/// The interval at which a reload is repeated after the end of the faults.
const RELOAD_RETRY_MS: u64 = 3000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // At least three nodes must remain, because a two-node cluster counts its votes differently. With `ignore`, a
    // removed node that is running would continue on its own.
    if plan.nodes < 4 || plan.ignores_quorum() || plan.is_scripted() || !rng.percent(40) {
        return;
    }
    let m = rng.index(plan.nodes);
    let at = rng.between(FIRST_MS, 14_000);
    let rejoin_ms = rng.between(3000, 9000);
    // The removal may come before or after the others have noticed the loss.
    let removal_ms = rng.below(2 * plan.token_ms);
    match rng.below(3) {
        0 => plan.inject(at, REMOVE_STOPPED, move |world| {
            if world.machines[m].is_up() {
                world.request(m, Request::Stop);
                remove_when_stopped(world, m, POLLS_MAX, rejoin_ms);
            }
        }),
        1 => plan.inject(at, REMOVE_DEAD, move |world| {
            world.power_off(m, "crash");
            world.later(removal_ms, move |world| remove_node(world, m));
            // The node is unaware of its removal, and boots with its old file.
            world.after(removal_ms + DEAD_NODE_BOOTS_MS, Event::Boot { m });
            world.later(removal_ms + rejoin_ms, move |world| add_node(world, m));
        }),
        _ => plan.inject(at, REMOVE_LOST, move |world| {
            world.isolate(m);
            world.later(removal_ms, move |world| remove_node(world, m));
            world.heal_after(removal_ms + LOST_NODE_RETURNS_MS);
            world.later(removal_ms + rejoin_ms, move |world| add_node(world, m));
        }),
    }
}

/// Polls until the node has stopped, removes it, and adds it again after `rejoin_ms`.
fn remove_when_stopped(world: &mut World, m: usize, polls: u32, rejoin_ms: u64) {
    world.later(POLL_MS, move |world| {
        let machine = &world.machines[m];
        // The removal is refused while unmanaged resources still run on the node.
        if machine.process.is_none() && !machine.enabled && machine.active.is_empty() {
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

/// Removes the node from corosync.conf, and then from the CIB.
fn remove_node(world: &mut World, m: usize) {
    let id = world.machines[m].id;
    publish(world, |corosync| corosync.nodes.retain(|peer| peer.id != id));
    world.later(CIB_REMOVAL_MS, move |world| remove_from_cib(world, id));
}

/// The first quorate machine, which can change the CIB, if it has applied a file without node `id`.
pub(super) fn quorate_without(world: &World, id: NodeId) -> Option<usize> {
    let m = world.first_quorate()?;
    let is_listed = corosync_conf::lists(world.machines[m].node()?.corosync(), id);
    (!is_listed).then_some(m)
}

fn remove_from_cib(world: &mut World, id: NodeId) {
    let Some(m) = quorate_without(world, id) else { return };
    let id = id.to_string();
    world.change(m, |cib| {
        let nodes = cib.nodes_mut();
        let entry =
            cib.children_named(nodes, "node").find(|entry| cib.attr(*entry, "id") == Some(id.as_str()));
        if let Some(entry) = entry {
            cib.remove(entry);
        }
    });
}

/// Adds a removed machine again with an empty disk, as after `cluster destroy`, and publishes a file that lists it.
fn add_node(world: &mut World, m: usize) {
    let id = world.machines[m].id;
    if corosync_conf::lists(world.newest_corosync_conf(), id) {
        return;
    }
    // Fencing is legitimate if the cluster never removed the node, or has lost it and not fenced it yet.
    if quorate_without(world, id).is_some() && is_known_to_be_down(world, m) {
        world.checks.must_not_be_fenced.insert(m);
    }
    let is_only_quorate =
        (0..world.plan.nodes).all(|other| world.machines[other].is_quorate() == (other == m));
    if is_only_quorate {
        unblock_when_healed(world, m);
    }
    world.power_off(m, "destroyed");
    Checks::before_damage(world, m);
    world.machines[m].disk = Disk::default();
    world.machines[m].disk.added = true;
    let boot_ms = if world.faults_have_ended { 0 } else { ADDED_NODE_BOOTS_MS };
    world.after(boot_ms, Event::Boot { m });
    let peer = world.plan.corosync().nodes.swap_remove(m);
    publish(world, |corosync| corosync.nodes.push(peer));
}

/// With `last_man_standing`, a lost node can keep the quorum. The others rightly wait for it, also after it is erased,
/// until the administrator runs `quorum unblock`.
fn unblock_when_healed(world: &mut World, erased: usize) {
    world.later(RELOAD_RETRY_MS, move |world| {
        if !world.faults_have_ended {
            unblock_when_healed(world, erased);
        } else if world.first_quorate().is_none() {
            world.checks.unblocked();
            world.request((erased + 1) % world.plan.nodes, Request::CancelWaitForAll);
        }
    });
}

/// Whether an idle DC with quorum knows that the machine is down.
fn is_known_to_be_down(world: &World, m: usize) -> bool {
    // A request that a slow fence device has already received cannot be cancelled.
    if world.now <= world.checks.fencing_ends_at {
        return false;
    }
    let mut nodes = world.machines.iter().filter_map(|machine| machine.node());
    nodes
        .any(|node| node.is_quorate() && node.belief().idle && !expects_member(node, &world.machines[m].name))
}

/// Whether the node's CIB expects the node with this name to be a member.
fn expects_member(node: &Node, name: &str) -> bool {
    let cib = node.cib();
    let mut states = cib.status().into_iter().flat_map(|status| cib.children(status));
    states
        .any(|state| cib.attr(state, "uname") == Some(name) && cib.attr(state, "expected") == Some("member"))
}

/// Copies a new corosync.conf to the machines that it lists, and asks a quorate one to reload it. Machines that are
/// off get the file only after the end of the faults.
pub(super) fn publish(world: &mut World, edit: impl FnOnce(&mut CorosyncConf)) {
    let mut corosync = world.newest_corosync_conf().clone();
    edit(&mut corosync);
    if let Some(device) = &mut corosync.quorum.device {
        device.votes = witness::device(device.algorithm, corosync.nodes.len()).votes;
    }
    corosync_conf::raise_version(&mut corosync);
    world.checks.reconfigured(world.now, corosync.token_ms);
    for machine in &mut world.machines {
        if (machine.powered || world.faults_have_ended) && corosync_conf::lists(&corosync, machine.id) {
            machine.corosync = corosync.clone();
        }
    }
    if let Some(m) = world.first_quorate() {
        world.log_line(m, || format!("{}: {:?}", corosync.text, corosync.nodes));
        world.reload(m, corosync);
    }
}

fn repair(world: &mut World) {
    for m in 0..world.plan.nodes {
        add_node(world, m);
    }
    let was_changed = world.newest_corosync_conf().version > 1;
    if was_changed {
        reload_until_applied(world);
    }
}

/// Repeats the reload until the cluster has applied the newest file.
fn reload_until_applied(world: &mut World) {
    world.later(RELOAD_RETRY_MS, |world| {
        let Some(m) = world.first_quorate() else { return reload_until_applied(world) };
        let newest = world.newest_corosync_conf().clone();
        if world.machines[m].node().is_some_and(|node| node.corosync().version < newest.version) {
            world.reload(m, newest);
            reload_until_applied(world);
        }
    });
}

//! An administrator edits corosync.conf manually on one node, often without raising its version.

use super::{Topic, nodes};
use crate::checks::Checks;
use crate::faults::start_again;
use crate::machine::Machine;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::World;
use rhapsody_protocol::Request;
use rhapsody_witness::Algorithm;

pub const TOPIC: Topic = Topic { injections: &["a file edited on one node"], draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(5) {
        return;
    }
    // No basic faults happen in these runs.
    plan.faults.clear();
    let nodes = plan.nodes;
    let edited = rng.below(nodes as u64) as usize;
    let other = (edited + 1 + rng.below(nodes as u64 - 1) as usize) % nodes;
    let raises_version = rng.percent(40);
    let token = plan.token_ms;
    plan.inject(rng.between(7000, 9000), "a file edited on one node", move |world| {
        world.request(edited, Request::Stop);
        world.later(4000, move |world| {
            let id = world.machines[other].id;
            // The node cannot be part of a majority until it has the right file.
            world.checks.mark_disturbed(Some(edited), world.now + 10_000);
            let corosync = &mut world.machines[edited].corosync;
            if raises_version {
                // With this file, the node has more votes than all others together.
                corosync.version += 5;
                corosync.nodes[edited].votes = nodes as u32 + 1;
            } else if nodes == 2 {
                corosync.quorum.two_node = false;
            } else {
                corosync.nodes.retain(|peer| peer.id != id);
            }
            start_again(world, edited);
        });
        for poll in 0..16 {
            world.later(4000 + poll * token / 4, move |world| must_keep_quorum(world, other, true));
        }
        world.later(8000 + 4 * token, move |world| {
            must_keep_quorum(world, other, true);
            // The administrator notices the mistake and restores the file.
            world.machines[edited].corosync = world.machines[other].corosync.clone();
        });
    });
}

/// With `lms`, the edited node can get quorum alone while the others are down. Its file then counts, and the operator
/// has to add the missing node again.
fn repair(world: &mut World) {
    let is_lms = world
        .plan
        .quorum
        .device
        .as_ref()
        .is_some_and(|device| device.algorithm == Algorithm::LastManStanding);
    let was_edited = world.plan.injections.iter().any(|injection| TOPIC.injections.contains(&injection.name));
    if is_lms
        && was_edited
        && world.machines.iter().any(|machine| nodes::quorate_without(world, machine.id).is_some())
    {
        let all_nodes = world.plan.corosync().nodes;
        nodes::publish(world, |corosync| corosync.nodes = all_nodes);
    }
}

/// Checks that a running node keeps its quorum when the edited node starts, except while a new view is being formed.
fn must_keep_quorum(world: &mut World, m: usize, may_retry: bool) {
    // Skip the check if another topic has taken a machine down.
    let recent = world.now.saturating_sub(2 * world.plan.token_ms);
    let is_gone = |machine: &Machine| !machine.is_up() || machine.paused_until > recent || machine.boot > 1;
    let is_cut_off = world.plan.injections.iter().any(|injection| {
        matches!(injection.name, "confirm by mistake" | "detach" | "two leave one after the other")
            && injection.at < world.now
    });
    if is_cut_off || (world.plan.injections.len() > 1 && world.machines.iter().any(is_gone)) {
        return;
    }
    let has_quorum = world.machines[m].process.as_ref().is_none_or(|p| p.node().is_quorate());
    if !has_quorum && may_retry {
        world.later(world.plan.token_ms, move |world| must_keep_quorum(world, m, false));
    } else if !has_quorum {
        Checks::fail(world, format!("n{} has lost its quorum to a file of another node", m + 1));
    }
}

//! Realistic setups of fence devices, and administrators who use them manually.

use super::Topic;
use crate::machine::{node_id, node_name};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Rack, World};
use rhapsody_protocol::{FenceAction, Request};

pub(super) const MANUAL_POWER_ON: &str = "switch on by hand";
pub(super) const WRONG_CONFIRMATION: &str = "confirm by mistake";

pub const TOPIC: Topic = Topic { injections: &[MANUAL_POWER_ON, WRONG_CONFIRMATION], draw, repair };

/// A wrong confirmation comes this long after the machine is cut off, which is longer than the token.
const CONFIRMATION_MS: u64 = 1300;
/// The time for which that machine is cut off.
const ISOLATION_MS: u64 = 5000;
/// The checks excuse the network for this long after it has healed.
const AFTERMATH_MS: u64 = 2000;
/// The time after the end of the faults at which an administrator looks for machines that are still off.
const SECOND_REPAIR_MS: u64 = 20_000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.fencing || !rng.percent(40) {
        return;
    }
    let target = rng.index(plan.nodes);
    let requester = rng.index(plan.nodes);
    let late_ms = rng.between(300, 6000);
    plan.rack = match rng.below(5) {
        0 | 1 => Rack::two_switches(),
        2 => Rack::one(|device| device.only_from = Some(target)),
        3 => Rack::one(|device| device.late_ms = late_ms),
        _ => Rack::one(|device| device.unfences = true),
    };
    if rng.percent(15) {
        plan.properties.push(("priority-fencing-delay", "2s".to_owned()));
    }
    if rng.percent(20) {
        let at = rng.between(FIRST_MS, LAST_MS - 8000);
        plan.inject(at, WRONG_CONFIRMATION, move |world| confirm_by_mistake(world, requester, target));
    }
    if rng.percent(40) {
        let at = rng.between(FIRST_MS, LAST_MS - 6000);
        plan.inject(at, MANUAL_POWER_ON, move |world| request_power_on(world, requester, target));
    }
}

fn request_power_on(world: &mut World, requester: usize, target: usize) {
    // The cluster cannot prevent an administrator on the other side of a split from undoing a switch's action.
    if world.network.has_cuts() && world.plan.rack.devices.len() > 1 {
        return;
    }
    world.request(requester, Request::Fence { node: node_name(target), action: FenceAction::On });
}

/// A machine is cut off, and an administrator wrongly confirms that it is off.
fn confirm_by_mistake(world: &mut World, requester: usize, target: usize) {
    if requester == target {
        return;
    }
    world.isolate(target);
    world.checks.mark_disturbed(None, world.now + ISOLATION_MS + AFTERMATH_MS);
    world.heal_after(ISOLATION_MS);
    world.later(CONFIRMATION_MS, move |world| {
        let view = world.machines[requester].node().and_then(|node| node.belief().view);
        let is_lost = view.is_some_and(|view| !view.members.contains_key(&node_id(target)));
        if is_lost && world.machines[target].powered {
            world.checks.mark_falsely_fenced(target, world.now);
            world.request(requester, Request::ConfirmFenced { node: node_name(target) });
        }
    });
}

/// Restores the power of machines that were left switched off.
fn repair(world: &mut World) {
    // A running machine is left alone, because it may be between the two switches that fence it.
    for machine in world.machines.iter_mut().filter(|machine| !machine.powered) {
        machine.supplies = [true; 2];
    }
    // If the DC dies while it is using two switches, no node switches them on again.
    world.later(SECOND_REPAIR_MS, |world| {
        for m in 0..world.plan.nodes {
            if !world.machines[m].powered {
                world.machines[m].supplies = [true; 2];
                world.boot(m);
            }
        }
    });
}

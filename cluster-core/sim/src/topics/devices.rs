//! Realistic setups of fence devices, and administrators who use them manually.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Rack, World};
use rhapsody_protocol::{FenceAction, Request};

pub const TOPIC: Topic = Topic { injections: &["switch on by hand", "confirm by mistake"], draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.fencing || !rng.percent(40) {
        return;
    }
    let nodes = plan.nodes as u64;
    let (target, requester) = (rng.below(nodes) as usize, rng.below(nodes) as usize);
    let late = rng.between(300, 6000);
    plan.rack = match rng.below(5) {
        0 | 1 => Rack::two_switches(),
        2 => Rack::one(|device| device.only_from = Some(target)),
        3 => Rack::one(|device| device.late_ms = late),
        _ => Rack::one(|device| device.unfences = true),
    };
    if rng.percent(15) {
        plan.properties.push(("priority-fencing-delay", "2s".to_owned()));
    }
    if rng.percent(20) {
        let at = rng.between(FIRST_MS, LAST_MS - 8000);
        plan.inject(at, "confirm by mistake", move |world| confirm_by_mistake(world, requester, target));
    }
    if rng.percent(40) {
        let at = rng.between(FIRST_MS, LAST_MS - 6000);
        plan.inject(at, "switch on by hand", move |world| {
            // The cluster cannot prevent an administrator on the other side of a split from undoing a switch's
            // action.
            if world.network.has_cuts() && world.plan.rack.devices.len() > 1 {
                return;
            }
            let node = format!("n{}", target + 1);
            world.request(requester, Request::Fence { node, action: FenceAction::On });
        });
    }
}

/// A machine is cut off, and an administrator wrongly confirms that it is off.
fn confirm_by_mistake(world: &mut World, requester: usize, target: usize) {
    if requester == target {
        return;
    }
    for other in (0..world.plan.nodes).filter(|other| *other != target) {
        world.network.link(target, other).cut = true;
        world.network.link(other, target).cut = true;
    }
    let now = world.now;
    world.checks.mark_disturbed(None, now + 7000);
    world.later(5000, |world| world.network.heal());
    world.later(1300, move |world| {
        let view = world.machines[requester].process.as_ref().and_then(|p| p.node().belief().view);
        if view.is_some_and(|view| !view.members.contains_key(&(target as u32 + 1)))
            && world.machines[target].powered
        {
            let now = world.now;
            world.checks.mark_falsely_fenced(target, now);
            world.request(requester, Request::ConfirmFenced { node: format!("n{}", target + 1) });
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
    world.later(20_000, |world| {
        for m in 0..world.plan.nodes {
            if !world.machines[m].powered {
                world.machines[m].supplies = [true; 2];
                world.boot(m);
            }
        }
    });
}

//! Puts a node into maintenance. Its resources are left alone unless the node is lost.

use super::Topic;
use super::operators::{clear, set};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};

pub const TOPIC: Topic =
    Topic { injections: &["maintenance", "power cut in maintenance", "end of maintenance"], draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(15) {
        return;
    }
    let nodes = plan.nodes as u64;
    let (target, requester) = (rng.below(nodes) as usize, rng.below(nodes) as usize);
    let at = rng.between(FIRST_MS, LAST_MS - 16_000);
    plan.inject(at, "maintenance", move |world| {
        world.change(requester, |cib| set(cib, target, "maintenance", true));
    });
    if rng.percent(50) {
        plan.inject(at + rng.between(200, 4000), "power cut in maintenance", move |world| {
            world.power_off(target, "power cut in maintenance");
            world.checks.mark_disturbed(Some(target), world.now + 9000);
            world.after(9000, Event::Boot { m: target });
        });
    }
    plan.inject(at + rng.between(4000, 15_000), "end of maintenance", move |world| {
        world.change(requester, |cib| set(cib, target, "maintenance", false));
    });
}

fn repair(world: &mut World) {
    clear(world, "maintenance");
}

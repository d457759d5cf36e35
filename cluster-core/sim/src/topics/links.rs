//! Two networks, on both of which heartbeats are sent. When a cable is pulled, messages are lost until the senders
//! switch to the other network. When it is plugged in again, new messages overtake old ones.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic = Topic { acts: &["a second link", "the first link fails"], draw, repair: |_| {} };

/// A path passes heartbeats and loses bulk data.
pub const SMALL_MTU: Topic = Topic {
    acts: &["long datagrams are lost"],
    draw: |plan, rng| {
        if plan.faults.is_empty() || !rng.percent(4) {
            return;
        }
        let (m, lasts) = (rng.below(plan.nodes as u64) as usize, *rng.pick(&[3000, 9000, 12_000]));
        plan.act(rng.between(FIRST_MS, LAST_MS - lasts), "long datagrams are lost", move |world| {
            world.network.small_mtu = Some(m);
            world.checks.mark_disturbed(None, world.now + lasts);
            world.checks.fault_at(world.now, lasts);
            world.later(lasts, |world| world.network.small_mtu = None);
        });
    },
    repair: |_| {},
};

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(12) {
        return;
    }
    let (m, slower) = (rng.below(plan.nodes as u64) as usize, rng.below(20));
    plan.act(1, "a second link", move |world| world.network.second_ms = Some(slower));
    // Often fail the link just after another fault, when there is much traffic.
    let near = rng.pick(&plan.faults).at + rng.below(1200);
    let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS) };
    let lasts = *rng.pick(&[500, 1500, 6000]);
    plan.act(at, "the first link fails", move |world| unplug(world, m, lasts));
}

/// Pulls the cable between a machine and the first network for a time.
pub fn unplug(world: &mut World, m: usize, lasts: u64) {
    world.network.unplugged = Some(m);
    world.later(lasts, |world| world.network.unplugged = None);
}

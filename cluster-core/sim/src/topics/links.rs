//! Two networks, on both of which heartbeats are sent. When a cable is pulled, messages are lost until the senders
//! switch to the other network. When it is plugged in again, new messages overtake old ones.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic =
    Topic { injections: &["a second link", "the first link fails"], draw, repair: |_| {} };

/// A path passes heartbeats and loses bulk data.
pub const SMALL_MTU: Topic = Topic {
    injections: &["long datagrams are lost"],
    draw: |plan, rng| {
        if plan.faults.is_empty() || !rng.percent(4) {
            return;
        }
        let (m, duration_ms) = (rng.below(plan.nodes as u64) as usize, *rng.pick(&[3000, 9000, 12_000]));
        plan.inject(rng.between(FIRST_MS, LAST_MS - duration_ms), "long datagrams are lost", move |world| {
            world.network.small_mtu = Some(m);
            world.checks.mark_disturbed(None, world.now + duration_ms);
            world.checks.record_fault(world.now, duration_ms);
            world.later(duration_ms, |world| world.network.small_mtu = None);
        });
    },
    repair: |_| {},
};

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(12) {
        return;
    }
    let (m, extra_delay_ms) = (rng.below(plan.nodes as u64) as usize, rng.below(20));
    plan.inject(1, "a second link", move |world| world.network.second_ms = Some(extra_delay_ms));
    // Often fail the link just after another fault, when there is much traffic.
    let near = rng.pick(&plan.faults).at + rng.below(1200);
    let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS) };
    let duration_ms = *rng.pick(&[500, 1500, 6000]);
    plan.inject(at, "the first link fails", move |world| unplug(world, m, duration_ms));
}

/// Pulls the cable between a machine and the first network for a time.
pub fn unplug(world: &mut World, m: usize, duration_ms: u64) {
    world.network.unplugged = Some(m);
    world.later(duration_ms, |world| world.network.unplugged = None);
}

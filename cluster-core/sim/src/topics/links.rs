//! Two networks. Each beat comes twice; when a cable is pulled, messages are lost until the senders take the
//! other network, and when it is put back the new ones overtake the old.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_node::heartbeat::interval_ms;

pub const TOPIC: Topic = Topic { acts: &["a second link", "the first link fails"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // In the stories of `configuration` nothing else goes wrong.
    if plan.faults.is_empty() || !rng.percent(12) {
        return;
    }
    let (m, slower) = (rng.below(plan.nodes as u64) as usize, rng.below(20));
    plan.act(1, "a second link", move |world| world.network.second_ms = Some(slower));
    // Often when there is much to be said.
    let near = rng.pick(&plan.faults).at + rng.below(1200);
    let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS) };
    let lasts = *rng.pick(&[500, 1500, 6000]);
    plan.act(at, "the first link fails", move |world| unplug(world, m, lasts));
}

/// Pulls the cable between a machine and the first network for a time.
pub fn unplug(world: &mut World, m: usize, lasts: u64) {
    world.network.unplugged = Some((m, false));
    // Three beats are missed, and the next one says so.
    let process = world.machines[m].process.as_ref();
    let token_ms = process.map_or(world.plan.token_ms, |process| process.node.corosync().token_ms);
    world.later(4 * interval_ms(token_ms), move |world| {
        world.network.unplugged = world.network.unplugged.and(Some((m, true)));
    });
    world.later(lasts, |world| world.network.unplugged = None);
}

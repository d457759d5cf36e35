//! After a power cut of the whole site, the nodes boot before their name server.

use super::Topic;
use crate::plan::{LAST_MS, Plan};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::World;

const DOWN: &str = "the name server is down";

pub const TOPIC: Topic = Topic { injections: &[DOWN], draw, repair: World::restore_name_server };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let power_cut = plan.faults.iter().find(|planned| planned.fault == Fault::PowerCutAll);
    let Some(at) = power_cut.map(|planned| planned.at + 1).filter(|_| rng.percent(50)) else { return };
    let duration_ms = rng.between(3000, 20_000).min(LAST_MS.saturating_sub(at));
    let unreachable = rng.percent(70).then(|| rng.index(plan.nodes));
    // With the default, few runs would last until an unseen node is fenced.
    if plan.properties.iter().all(|(name, _)| *name != "dc-deadtime") {
        plan.properties.push(("dc-deadtime", "3s".to_owned()));
    }
    plan.inject(at, DOWN, move |world| {
        if world.machines.iter().any(|machine| machine.powered) {
            return;
        }
        world.checks.record_fault(world.now, duration_ms);
        world.checks.mark_disturbed(None, world.now + duration_ms + super::INJECTION_MS);
        world.fail_name_server(0..world.plan.nodes, unreachable);
        world.later(duration_ms, World::restore_name_server);
    });
}

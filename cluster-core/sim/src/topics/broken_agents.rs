//! One kind of action fails, hangs or is slow each time that it runs, and services crash between their monitors.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use crate::world::defects::{Broken, Defect, crash};

pub const TOPIC: Topic = Topic { injections: &["an action is broken", "a service crashes"], draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(25) {
        return;
    }
    let mut actions = vec!["probe", "start", "monitor", "stop"];
    if plan.extra_resources.contains("promotable") {
        actions.extend(["notify", "notify", "notify", "promote", "promote", "demote"]);
    }
    if plan.extra_resources.contains("allow-migrate") {
        actions.extend(["migrate_to", "migrate_from"].repeat(2));
    }
    if plan.reloads {
        actions.extend(["reload-agent"; 4]);
    }
    for _ in 0..rng.between(1, 2) {
        let at = rng.pick(&plan.faults).at.saturating_sub(rng.below(3000)).clamp(FIRST_MS, LAST_MS - 4000);
        let (action, m) = (*rng.pick(&actions), rng.below(plan.nodes as u64) as usize);
        let defect = *rng.pick(&[Defect::Fails, Defect::Fails, Defect::Hangs, Defect::Slow]);
        // The cluster has to settle even if notifications fail permanently.
        let until = if (action, defect) == ("notify", Defect::Fails) {
            u64::MAX
        } else {
            at + rng.between(2000, 12_000)
        };
        let broken = Broken { action, machine: rng.percent(70).then_some(m), defect, until };
        plan.inject(at, "an action is broken", move |world| world.broken_agents.push(broken));
        if rng.percent(50) {
            let resource = rng.pick(&plan.resources).clone();
            plan.inject(at + rng.below(2000), "a service crashes", move |world| crash(world, &resource));
        }
    }
}

fn repair(world: &mut World) {
    world.broken_agents.retain(|broken| broken.until == u64::MAX);
}

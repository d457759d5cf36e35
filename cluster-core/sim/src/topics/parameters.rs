//! Changes reloadable and other parameters of groups and clones, and moves the promoted role.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_cib::nvpair;
use rhapsody_protocol::Request;

pub const TOPIC: Topic =
    Topic { injections: &["a new parameter", "another one is to be promoted"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !plan.extra_resources.contains("<group") || !rng.percent(40) {
        return;
    }
    plan.reloads = true;
    for number in 1..=rng.between(1, 4) {
        let near = rng.pick(&plan.faults).at.saturating_sub(rng.below(1500));
        let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS - 3000) };
        let (id, name) = (
            *rng.pick(&["database", "database", "g2", "everywhere"]),
            *rng.pick(&["colour", "colour", "state"]),
        );
        let (m, duration_ms) = (rng.below(plan.nodes as u64) as usize, *rng.pick(&[10, 300, 2500]));
        plan.inject(at, "a new parameter", move |world| {
            world.slow_agents.extend([
                ("reload-agent", duration_ms),
                ("reload-agent", duration_ms),
                ("demote", duration_ms),
            ]);
            set(world, m, id, name);
        });
        plan.inject(at + rng.below(2000), "another one is to be promoted", move |world| {
            let (name, value) = ("master-database".to_owned(), Some((100 * number).to_string()));
            world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        });
    }
}

/// Asks node `m` to give a parameter a value that it never had.
pub fn set(world: &mut World, m: usize, resource: &str, name: &str) {
    let value = world.now.to_string();
    world.change(m, |cib| {
        let Some(element) = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(resource)) else {
            return;
        };
        let block = nvpair::block_mut(cib, element, "instance_attributes");
        nvpair::set(cib, block, name, &value);
    });
}

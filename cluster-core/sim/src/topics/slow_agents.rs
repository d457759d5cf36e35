//! Operations that take seconds, so that new transitions are computed while they run.

use super::Topic;
use super::arrangements::{AFTER_ANOTHER, AFTER_PROMOTION};
use crate::plan::Plan;
use crate::rng::Rng;

pub const TOPIC: Topic =
    Topic { injections: &["slow agents"], draw, repair: |world| world.slow_agents.clear() };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(25) {
        return;
    }
    if plan.extra_resources.contains("<group") {
        plan.constraints.extend([AFTER_PROMOTION, AFTER_ANOTHER].into_iter().filter(|_| rng.percent(50)));
    }
    for _ in 0..rng.between(1, 3) {
        let tasks =
            ["start", "stop", "stop", "promote", "demote", "notify", "monitor", "monitor", "migrate_from"];
        let mut slow = tasks.map(|task| (task, rng.between(1200, 4500))).to_vec();
        slow.retain(|_| rng.percent(50));
        let at = rng.pick(&plan.faults).at;
        plan.inject(at, "slow agents", move |world| world.slow_agents.extend(&slow));
        plan.clients.push(at + rng.between(200, 3000));
    }
}

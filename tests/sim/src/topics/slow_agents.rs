//! Operations that take seconds, so that new transitions are computed while they run.

use super::Topic;
use super::arrangements::{self, AFTER_ANOTHER, AFTER_PROMOTION};
use crate::plan::Plan;
use crate::rng::Rng;

const SLOW_AGENTS: &str = "slow agents";

pub const TOPIC: Topic =
    Topic { injections: &[SLOW_AGENTS], draw, repair: |world| world.slow_agents.clear() };

/// Each entry may slow down one operation.
const TASKS: [&str; 9] =
    ["start", "stop", "stop", "promote", "demote", "notify", "monitor", "monitor", "migrate_from"];

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(25) {
        return;
    }
    if arrangements::is_in(plan) {
        plan.constraints.extend([AFTER_PROMOTION, AFTER_ANOTHER].into_iter().filter(|_| rng.percent(50)));
    }
    for _ in 0..rng.between(1, 3) {
        let mut durations = TASKS.map(|task| (task, rng.between(1200, 4500))).to_vec();
        durations.retain(|_| rng.percent(50));
        // The recovery from a basic fault runs the slow operations, and a change causes a transition meanwhile.
        let at = rng.pick(&plan.faults).at;
        plan.inject(at, SLOW_AGENTS, move |world| world.slow_agents.extend(&durations));
        plan.clients.push(at + rng.between(200, 3000));
    }
}

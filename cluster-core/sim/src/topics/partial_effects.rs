//! A node process dies while it handles an operation's result, so that only some of the effects are carried out.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

pub const TOPIC: Topic = Topic { injections: &["dies in mid-sentence"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(25) {
        return;
    }
    for _ in 0..rng.between(1, 3) {
        let (m, effects) = (rng.below(plan.nodes as u64) as usize, rng.below(8) as usize);
        plan.inject(rng.between(FIRST_MS, LAST_MS - 4000), "dies in mid-sentence", move |world| {
            world.machines[m].dies_after = Some(effects);
            world.checks.mark_disturbed(Some(m), world.now + 5000);
        });
    }
}

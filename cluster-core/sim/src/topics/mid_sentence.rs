//! A node process dies while it says what came of an operation: some words have been heard, others not.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;

pub const TOPIC: Topic = Topic { acts: &["dies in mid-sentence"], draw, repair: |_: &mut World| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // In the stories of `configuration` nothing else goes wrong.
    if plan.faults.is_empty() || !rng.percent(25) {
        return;
    }
    for _ in 0..rng.between(1, 3) {
        let (m, words) = (rng.below(plan.nodes as u64) as usize, rng.below(8) as usize);
        plan.act(rng.between(FIRST_MS, LAST_MS - 4000), "dies in mid-sentence", move |world| {
            world.machines[m].dies_after = Some(words);
            world.checks.hurt(Some(m), world.now + 5000);
        });
    }
}

//! A copy of a running machine boots with the same identity.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

pub const TOPIC: Topic = Topic { acts: &["a copy of a machine boots"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(3) {
        return;
    }
    let (m, lasts) = (rng.below(plan.nodes as u64) as usize, rng.between(500, 6000));
    plan.act(rng.between(FIRST_MS, LAST_MS - lasts), "a copy of a machine boots", move |world| {
        // The copy would replace the original if that fell silent.
        world.checks.mark_disturbed(Some(m), world.now + lasts);
        world.checks.fault_at(world.now, lasts);
        world.start_copy(m, lasts);
    });
}

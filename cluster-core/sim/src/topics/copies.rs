//! A copy of a running machine boots with the same identity.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

pub const TOPIC: Topic = Topic { injections: &["a copy of a machine boots"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(3) {
        return;
    }
    let (m, duration_ms) = (rng.below(plan.nodes as u64) as usize, rng.between(500, 6000));
    plan.inject(rng.between(FIRST_MS, LAST_MS - duration_ms), "a copy of a machine boots", move |world| {
        // The copy would replace the original if that fell silent.
        world.checks.mark_disturbed(Some(m), world.now + duration_ms);
        world.checks.record_fault(world.now, duration_ms);
        world.start_copy(m, duration_ms);
    });
}

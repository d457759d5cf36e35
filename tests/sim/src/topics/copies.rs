//! A copy of a running machine boots with the same identity.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

const COPY_BOOTS: &str = "a copy of a machine boots";

pub const TOPIC: Topic = Topic { injections: &[COPY_BOOTS], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(3) {
        return;
    }
    let m = rng.index(plan.nodes);
    let duration_ms = rng.between(500, 6000);
    plan.inject(rng.between(FIRST_MS, LAST_MS - duration_ms), COPY_BOOTS, move |world| {
        // The peers would take the copy for the machine if the original fell silent, so the original is disturbed.
        world.checks.mark_disturbed(Some(m), world.now + duration_ms);
        world.checks.record_fault(world.now, duration_ms);
        world.start_copy(m, duration_ms);
    });
}

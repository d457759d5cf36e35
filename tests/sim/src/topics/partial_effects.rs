//! A node process dies while it handles an operation's result, so that only some of the effects are carried out.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

const CRASH_WITHIN_STEP: &str = "dies in mid-sentence";

pub const TOPIC: Topic = Topic { injections: &[CRASH_WITHIN_STEP], draw, repair: |_| {} };

/// The process carries out fewer effects than this before it dies.
const EFFECTS_LIMIT: usize = 8;
/// The checks excuse the machine for this long, because it dies only at the next result.
const DISTURBED_MS: u64 = 5000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(25) {
        return;
    }
    for _ in 0..rng.between(1, 3) {
        let m = rng.index(plan.nodes);
        let effects = rng.index(EFFECTS_LIMIT);
        plan.inject(rng.between(FIRST_MS, LAST_MS - 4000), CRASH_WITHIN_STEP, move |world| {
            world.machines[m].dies_after = Some(effects);
            world.checks.mark_disturbed(Some(m), world.now + DISTURBED_MS);
        });
    }
}

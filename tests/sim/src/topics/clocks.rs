//! A machine stalls without noticing, because its clocks stall too. That happens while a hypervisor takes a snapshot
//! or migrates it.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

pub(crate) const FREEZE: &str = "clocks stand still";

pub const TOPIC: Topic = Topic { injections: &[FREEZE], draw, repair: |_| {} };

/// From less than the shortest token to several times the longest.
const DURATIONS_MS: [u64; 5] = [200, 700, 1200, 2500, 7000];
/// Even the longest freeze ends before the faults do, if it begins by this time.
const LATEST_START_MS: u64 = LAST_MS - 8000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(20) {
        return;
    }
    let m = rng.index(plan.nodes);
    let duration_ms = *rng.pick(&DURATIONS_MS);
    // Often stall while the cluster is handling another fault.
    let at = match plan.faults.first() {
        Some(fault) if rng.percent(50) => fault.at + rng.below(1500),
        _ => rng.between(FIRST_MS, LATEST_START_MS),
    };
    plan.inject(at, FREEZE, move |world| world.freeze(m, duration_ms));
}

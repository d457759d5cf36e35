//! A machine stalls without noticing, because its clocks stall too. That happens while a hypervisor takes a snapshot
//! or migrates it.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;

pub const TOPIC: Topic = Topic { injections: &["clocks stand still"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(20) {
        return;
    }
    let m = rng.below(plan.nodes as u64) as usize;
    let duration_ms = *rng.pick(&[200, 700, 1200, 2500, 7000]);
    // Often stall while the cluster is handling another fault.
    let at = match plan.faults.first() {
        Some(fault) if rng.percent(50) => fault.at + rng.below(1500),
        _ => rng.between(FIRST_MS, LAST_MS - 8000),
    };
    plan.inject(at, "clocks stand still", move |world| world.freeze(m, duration_ms));
}

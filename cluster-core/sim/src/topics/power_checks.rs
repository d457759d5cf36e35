//! Fence devices whose `status` is wrong, late or missing.

use super::Topic;
use crate::plan::{FIRST_MS, Plan};
use crate::rng::Rng;
use crate::world::StatusMode;

const INJECTIONS: [&str; 5] =
    ["status says off", "status says on", "status hangs", "status is throttled", "status is late"];

pub const TOPIC: Topic =
    Topic { injections: &INJECTIONS, draw, repair: |world| world.set_status_mode(StatusMode::Works) };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !plan.fencing || !rng.percent(50) {
        return;
    }
    let late = StatusMode::Late(rng.between(100, 4000));
    let modes = [StatusMode::SaysOff, StatusMode::SaysOn, StatusMode::Hangs, StatusMode::Throttles, late];
    let i = rng.below(modes.len() as u64) as usize;
    // Usually switch the mode only after the nodes have come to trust the device.
    let at = if rng.percent(20) { 1 } else { FIRST_MS - 100 };
    plan.inject(at, INJECTIONS[i], move |world| world.set_status_mode(modes[i]));
}

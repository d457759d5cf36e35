//! Fence devices that take seconds, as real ones do. Meanwhile nodes rejoin, reboot and get resources.

use super::Topic;
use crate::plan::{Plan, SETUP_MS};
use crate::rng::Rng;

const SLOW_DEVICES: &str = "the devices get slow";

pub const TOPIC: Topic = Topic { injections: &[SLOW_DEVICES], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // If both sides of a split may fence, each would call such a device before the other's call takes effect.
    let both_sides_may_fence = plan.nodes < 3 || plan.ignores_quorum();
    if plan.is_scripted() || !plan.fencing || both_sides_may_fence || !rng.percent(25) {
        return;
    }
    let slow_ms = rng.between(800, 4000);
    plan.inject(SETUP_MS, SLOW_DEVICES, move |world| {
        for device in &mut world.plan.rack.devices {
            device.slow_ms = slow_ms;
        }
    });
}

//! Fence devices that take seconds, as real ones do. Meanwhile nodes rejoin, reboot and get resources.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;

pub const TOPIC: Topic = Topic { injections: &["the devices get slow"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // In a two-node cluster, such devices would fence both nodes.
    if plan.faults.is_empty()
        || !plan.fencing
        || plan.nodes < 3
        || plan.policy == "ignore"
        || !rng.percent(25)
    {
        return;
    }
    let slow_ms = rng.between(800, 4000);
    plan.inject(1, "the devices get slow", move |world| {
        world.plan.rack.devices.iter_mut().for_each(|device| device.slow_ms = slow_ms);
    });
}

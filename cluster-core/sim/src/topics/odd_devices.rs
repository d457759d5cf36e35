//! Fence devices that accept one login at a time, or whose `status` is configured to switch the machine off.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;

const INJECTIONS: [&str; 2] = ["a device takes one login", "a device's status switches off"];

pub const TOPIC: Topic = Topic { injections: &INJECTIONS, draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let is_wanted = plan.fencing && !plan.faults.is_empty() && rng.percent(12);
    let Some(device) = plan.rack.devices.first_mut().filter(|_| is_wanted) else { return };
    device.one_login = rng.percent(70);
    if !device.one_login {
        device.options.push(("pcmk_status_action", "off"));
    }
    let name = INJECTIONS[usize::from(!device.one_login)];
    plan.inject(1, name, |_| {});
}

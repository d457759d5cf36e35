//! Fence devices that accept one login at a time, or whose `status` is configured to switch the machine off.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;

const ACTS: [&str; 2] = ["a device takes one login", "a device's status switches off"];

pub const TOPIC: Topic = Topic { acts: &ACTS, draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let is_wanted = plan.fencing && !plan.faults.is_empty() && rng.percent(12);
    let Some(device) = plan.rack.devices.first_mut().filter(|_| is_wanted) else { return };
    device.one_login = rng.percent(70);
    if !device.one_login {
        device.options.push(("pcmk_status_action", "off"));
    }
    let name = ACTS[usize::from(!device.one_login)];
    plan.act(1, name, |_| {});
}

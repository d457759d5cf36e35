//! Fence devices that accept one login at a time, or whose `status` is configured to switch the machine off.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;

const ONE_LOGIN: &str = "a device takes one login";
const STATUS_SWITCHES_OFF: &str = "a device's status switches off";

pub const TOPIC: Topic = Topic { injections: &[ONE_LOGIN, STATUS_SWITCHES_OFF], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.fencing || plan.is_scripted() || !rng.percent(12) {
        return;
    }
    // A cluster with watchdogs has no devices.
    let Some(device) = plan.rack.devices.first_mut() else { return };
    device.one_login = rng.percent(70);
    if device.one_login {
        plan.label(ONE_LOGIN);
    } else {
        device.options.push(("pcmk_status_action", "off"));
        plan.label(STATUS_SWITCHES_OFF);
    }
}

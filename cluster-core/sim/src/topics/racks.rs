//! Several fence devices with different faults and options, with or without fencing levels.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::{Device, Rack};

pub const TOPIC: Topic = Topic { injections: &["several fence devices"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // Skip the scripted scenarios, and runs in which an administrator could undo the action of two switches.
    let has_manual_power_on = plan.injections.iter().any(|injection| injection.name == "switch on by hand");
    if !plan.fencing || plan.faults.is_empty() || has_manual_power_on || !rng.percent(25) {
        return;
    }
    let mut rack = Rack::two_switches();
    if rng.percent(50) {
        rack.levels = &["board", "switch-a,switch-b"];
    } else {
        rack = Rack { levels: rng.pick::<&[_]>(&[&[], &["board", "fence"]]), ..Rack::default() };
    }
    // The management board is tried first, and is often unusable.
    let mut board = Device { id: "board", feeds: &[0, 1], broken: rng.percent(40), ..Device::default() };
    board.only_from = rng.percent(30).then(|| rng.below(plan.nodes as u64) as usize);
    board.options.extend(rng.percent(30).then_some(("pcmk_host_list", "n2 n3")));
    rack.devices.insert(0, board);
    for device in &mut rack.devices {
        device.late_ms = *rng.pick(&[0, 0, 0, 400, 2500]);
        let options = [
            ("pcmk_delay_base", "n1:2s;n3:1s"),
            ("pcmk_delay_max", "2s"),
            ("pcmk_action_limit", "-1"),
            ("pcmk_reboot_retries", "1"),
        ];
        device.options.extend(options.into_iter().filter(|_| rng.percent(15)));
    }
    plan.rack = rack;
    if plan.properties.iter().all(|(name, _)| *name != "priority-fencing-delay") && rng.percent(30) {
        plan.properties.push(("priority-fencing-delay", "2s".to_owned()));
        plan.add_resource("precious", ("priority", "10"), "n2");
    }
    plan.inject(1, "several fence devices", |_| {});
}

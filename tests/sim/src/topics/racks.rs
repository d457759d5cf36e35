//! Several fence devices with different faults and options, with or without fencing levels.

use super::{Topic, devices};
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::{Device, Rack};

const LABEL: &str = "several fence devices";

pub const TOPIC: Topic = Topic { injections: &[LABEL], draw, repair: |_| {} };

/// The parameters that any device may get.
const OPTIONS: [(&str, &str); 4] = [
    ("pcmk_delay_base", "n1:2s;n3:1s"),
    ("pcmk_delay_max", "2s"),
    ("pcmk_action_limit", "-1"),
    ("pcmk_reboot_retries", "1"),
];

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // An administrator who switches a machine on could undo the action of two switches.
    let has_manual_power_on = plan.has_injection(devices::MANUAL_POWER_ON);
    if !plan.fencing || plan.is_scripted() || has_manual_power_on || !rng.percent(25) {
        return;
    }
    plan.rack = draw_rack(rng, plan.nodes);
    let has_priority_delay = plan.properties.iter().any(|(name, _)| *name == "priority-fencing-delay");
    if !has_priority_delay && rng.percent(30) {
        plan.properties.push(("priority-fencing-delay", "2s".to_owned()));
        plan.add_resource("precious", ("priority", "10"), "n2");
    }
    plan.label(LABEL);
}

/// A management board, which is tried first, and one or two power switches.
fn draw_rack(rng: &mut Rng, nodes: usize) -> Rack {
    let mut rack = if rng.percent(50) {
        Rack { levels: &["board", "switch-a,switch-b"], ..Rack::two_switches() }
    } else {
        let topologies: [&'static [&'static str]; 2] = [&[], &["board", "fence"]];
        Rack { levels: topologies[rng.index(topologies.len())], ..Rack::default() }
    };
    rack.devices.insert(0, draw_board(rng, nodes));
    for device in &mut rack.devices {
        device.late_ms = *rng.pick(&[0, 0, 0, 400, 2500]);
        device.options.extend(OPTIONS.into_iter().filter(|_| rng.percent(15)));
    }
    rack
}

/// A board that is often unusable: it is broken, only one machine reaches it, or it fences only some nodes.
fn draw_board(rng: &mut Rng, nodes: usize) -> Device {
    let broken = rng.percent(40);
    let only_from = rng.percent(30).then(|| rng.index(nodes));
    let options = if rng.percent(30) { vec![("pcmk_host_list", "n2 n3")] } else { Vec::new() };
    Device { id: "board", feeds: &[0, 1], broken, only_from, options, ..Device::default() }
}

//! Detects fence devices that would switch one machine on behalf of two nodes.

use rhapsody_fencing::agents::Agent;
use rhapsody_fencing::devices::{Check, Device};
use std::collections::BTreeMap;

/// Another node for which an agent would get the same address and port as `device` passes for `node`. `devices_of`
/// gives the devices that fence a node.
pub fn same_machine<'a>(
    device: &Device,
    node: &str,
    nodes: &'a [String],
    devices_of: impl Fn(&str) -> Vec<Device>,
) -> Option<&'a String> {
    let machine = Machine::addressed_by(device, node)?;
    let is_same = |other: &&String| {
        devices_of(other).iter().any(|device| Machine::addressed_by(device, other).as_ref() == Some(&machine))
    };
    nodes.iter().filter(|other| *other != node).find(is_same)
}

/// A machine as a fence agent identifies it.
#[derive(PartialEq)]
struct Machine {
    agent: String,
    /// The agent's input, without `nodename`.
    parameters: BTreeMap<String, String>,
}

impl Machine {
    /// `None` unless the configuration shows that the device fences the node, and selects it by a port.
    fn addressed_by(device: &Device, node: &str) -> Option<Machine> {
        // Without a port, the agent selects the machine by `nodename`.
        let has_port = !matches!(device.param("pcmk_host_argument"), Some("none" | "nodename"));
        if !has_port || device.check(node, &Agent::default()) != Check::Yes {
            return None;
        }
        let mut parameters = device.call("status", Some(node), &Agent::default());
        parameters.remove("nodename");
        Some(Machine { agent: device.agent.clone(), parameters })
    }
}

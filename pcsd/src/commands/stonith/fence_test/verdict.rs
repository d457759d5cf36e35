//! Decides from the configuration and the devices' responses whether a node can be fenced.

use super::probe::MAY_DISTURB_MONITOR;
use super::{Facts, sbd};
use rhapsody_fencing::agents::Agent;
use rhapsody_fencing::assignment::Assigned;
use rhapsody_fencing::devices::Device;
use rhapsody_fencing::topology::Level;
use rhapsody_requests::fencing::{DeviceProbe, ProbeResult, TestedDevice, TestedLevel, TestedNode};

/// Evaluates each fencing level of the node.
pub fn of_node(facts: &Facts, node: &str) -> TestedNode {
    let levels: Vec<_> = facts.levels(node).into_iter().map(|level| of_level(facts, level, node)).collect();
    let can_be_fenced = obstacle(facts, &levels).is_none();
    TestedNode { node: node.to_owned(), can_be_fenced, levels, ..TestedNode::default() }
}

/// A level works only if all of its devices do.
fn of_level(facts: &Facts, level: Level, node: &str) -> TestedLevel {
    let devices: Vec<_> = level.into_iter().map(|entry| of_device(facts, entry.device, node)).collect();
    TestedLevel { works: !devices.is_empty() && devices.iter().all(|device| device.works), devices }
}

fn of_device(facts: &Facts, id: String, node: &str) -> TestedDevice {
    match check_device(facts, &id, node) {
        Ok(proof) => TestedDevice { device: id, works: true, detail: proof },
        Err(reason) => TestedDevice { device: id, works: false, detail: reason },
    }
}

/// Returns the reason, if a node with these levels cannot be fenced.
pub fn obstacle(facts: &Facts, levels: &[TestedLevel]) -> Option<&'static str> {
    if !facts.options().fencing_enabled() {
        Some("fencing is turned off (stonith-enabled=false)")
    } else if levels.is_empty() {
        Some("no enabled fence device or watchdog covers it")
    } else {
        (!levels.iter().any(|level| level.works)).then_some("none of its fencing levels passed")
    }
}

/// Returns a text that shows that the device can fence the node, or the reason why it cannot.
fn check_device(facts: &Facts, id: &str, node: &str) -> Result<String, String> {
    let device = facts.device(id).ok_or("it is disabled or does not exist")?;
    if let Some(assignment) = device.assignment.clone().filter(|_| device.is_withheld_from(node)) {
        return Err(format!("it may be the wrong machine: {}", Assigned::new(device, assignment)));
    }
    if device.excludes(node) {
        return Err(format!("{node} is not in its pcmk_host_list or pcmk_host_map"));
    }
    if sbd::is_watchdog(device) {
        return sbd::check_wait(facts, node);
    }
    sbd::check_disk(facts, device, node)?;
    if let Some(other) = node_with_same_parameters(facts, device, node) {
        return Err(format!(
            "the same parameters are used for {other}, so one of the two is the wrong machine"
        ));
    }
    if !facts.may_query(device) {
        return Err(format!("unknown: {MAY_DISTURB_MONITOR}; --force queries it all the same"));
    }
    check_probes(facts, device, node)
}

/// Like [`check_device`], from the queries alone. One member whose query has passed is enough.
fn check_probes(facts: &Facts, device: &Device, node: &str) -> Result<String, String> {
    let (passed, failed): (Vec<_>, Vec<_>) =
        facts.probes_of(&device.id, node).partition(|probe| problem(facts, probe).is_none());
    let Some(slowest) = passed.iter().max_by_key(|probe| probe.elapsed_ms) else {
        let first_problem = failed.iter().find_map(|probe| problem(facts, probe));
        return Err(first_problem.unwrap_or_else(|| why_not_queried(facts, node)));
    };
    let state = match slowest.result {
        ProbeResult::On => "is on",
        ProbeResult::Off => "is off",
        _ => "has no status",
    };
    let port = port(device, node);
    let from = passed.iter().map(|probe| probe.from.as_str()).collect::<Vec<_>>().join(", ");
    Ok(format!("'{port}' {state}, asked from {from} ({}, {} ms)", device.agent, slowest.elapsed_ms))
}

/// The name by which the agent identifies the node.
pub fn port(device: &Device, node: &str) -> String {
    let params = device.call("status", Some(node), &Agent::default());
    params.get("plug").or(params.get("port")).cloned().unwrap_or_else(|| device.port(node))
}

/// Returns the reason, if the query shows that the device could not fence its target.
pub fn problem(facts: &Facts, probe: &DeviceProbe) -> Option<String> {
    let DeviceProbe { target, from, .. } = probe;
    match &probe.result {
        ProbeResult::Failed(reason) => Some(format!("from {from}: {reason}")),
        ProbeResult::NotListed => Some(format!("the device does not list {target}; see pcmk_host_map")),
        // An agent that finds the machine off reports success without doing anything.
        ProbeResult::Off if facts.members.contains(target) => {
            Some(format!("the device reports 'off' although {target} is running; check its port"))
        }
        _ => None,
    }
}

fn why_not_queried(facts: &Facts, node: &str) -> String {
    match facts.unreachable.iter().find(|member| *member != node) {
        Some(member) => {
            format!("not checked, because rhapsody-pcsd on {member} did not respond; run the test there")
        }
        None => "no other online node may use it".to_owned(),
    }
}

/// Returns another node for which a device is called with the same parameters.
fn node_with_same_parameters<'a>(facts: &'a Facts, device: &Device, node: &str) -> Option<&'a String> {
    let devices_of = |node: &str| {
        let entries = facts.levels(node).into_iter().flatten();
        entries.filter_map(|entry| facts.device(&entry.device).cloned()).collect()
    };
    rhapsody_readiness::same_machine(device, node, &facts.nodes, devices_of)
}

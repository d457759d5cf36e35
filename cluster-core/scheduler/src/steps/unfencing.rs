//! Decides which nodes are unfenced (Pacemaker Explained, "Unfencing").

use super::Task;
use super::drift::{Finding, Remedy};
use crate::config::{NodeIdx, Requires, ResourceIdx};
use crate::digest;
use crate::observe::NodeState;
use crate::plan::PlanContext;

/// The node attribute with the time at which the node was unfenced. It is missing or 0 if the node never was.
const UNFENCED_ATTRIBUTE: &str = "#node-unfenced";
/// The node attributes that record the devices with which the node was unfenced.
const DIGESTS_ALL_ATTRIBUTE: &str = "#digests-all";
const DIGESTS_SECURE_ATTRIBUTE: &str = "#digests-secure";

/// The decision to unfence a node.
#[derive(Debug, Clone)]
pub struct Unfencing {
    /// The reason for the transition summary. It is `None` if only the recorded digests are outdated.
    pub reason: Option<String>,
    /// The new values of the node attributes: the entry of each device, followed by a comma.
    pub digests: Digests,
}

/// Text for the two node attributes that record the devices. A device's entry has the form `ID:AGENT:DIGEST`.
#[derive(Debug, Clone)]
pub struct Digests {
    /// For `#digests-all`, which covers all parameters.
    pub all: String,
    /// For `#digests-secure`, which leaves out the private parameters.
    pub secure: String,
}

/// Whether the primitive may be probed and started only on an unfenced node.
pub fn needs_unfencing(ctx: PlanContext, primitive: ResourceIdx) -> bool {
    ctx.config[primitive].requires == Requires::Unfencing || ctx.config[primitive].is_fence_device()
}

/// For each node, whether and why it is unfenced. `probes` and `findings` are indexed by resource.
pub(super) fn decide(
    ctx: PlanContext,
    probes: &[Vec<NodeIdx>],
    findings: &[Vec<Finding>],
) -> Vec<Option<Unfencing>> {
    let config = ctx.config;
    if !config.settings.fencing || !config.unfencing {
        return vec![None; config.nodes.len()];
    }
    let mut devices: Vec<ResourceIdx> =
        config.primitives().filter(|&primitive| config[primitive].provides_unfencing()).collect();
    // Pacemaker's transitions list the last device first.
    devices.reverse();
    config.node_indices().map(|node| decide_for_node(ctx, node, &devices, probes, findings)).collect()
}

fn decide_for_node(
    ctx: PlanContext,
    node: NodeIdx,
    devices: &[ResourceIdx],
    probes: &[Vec<NodeIdx>],
    findings: &[Vec<Finding>],
) -> Option<Unfencing> {
    let state = &ctx.observed[node];
    let is_guest = ctx.config[node].container.is_some();
    if is_guest || ctx.is_unclean(node) || !(state.online || ctx.config[node].is_remote()) {
        return None;
    }
    let entries: Vec<Digests> = devices.iter().map(|&device| device_entry(ctx, device, node)).collect();
    let reason = match state.attr(UNFENCED_ATTRIBUTE) {
        // A node is unfenced for the first time only once a resource needs that.
        None | Some("0") => Some(first_unfencing_reason(ctx, node, probes)?),
        Some(_) => device_change_reason(devices, node, findings),
    };
    if reason.is_none() && !has_outdated_digests(state, &entries) {
        return None;
    }
    let digests = Digests {
        all: entries.iter().flat_map(|entry| [entry.all.as_str(), ","]).collect(),
        secure: entries.iter().flat_map(|entry| [entry.secure.as_str(), ","]).collect(),
    };
    Some(Unfencing { reason, digests })
}

fn device_entry(ctx: PlanContext, device: ResourceIdx, node: NodeIdx) -> Digests {
    let resource = &ctx.config[device];
    let agent = resource.agent().map_or("", |agent| &agent.name);
    let digests = digest::resource_digests(ctx, device, node);
    let entry = |digest: &str| format!("{}:{agent}:{digest}", resource.id);
    Digests { all: entry(&digests.all), secure: entry(&digests.public) }
}

/// Whether the node has recorded digests, and some device has its current entry in neither attribute.
fn has_outdated_digests(state: &NodeState, entries: &[Digests]) -> bool {
    let is_recorded = |attribute: &str, entry: &str| {
        state.attr(attribute).is_some_and(|list| list.split(',').any(|recorded| recorded == entry))
    };
    let is_current = |entry: &Digests| {
        is_recorded(DIGESTS_ALL_ATTRIBUTE, &entry.all) || is_recorded(DIGESTS_SECURE_ATTRIBUTE, &entry.secure)
    };
    state.attr(DIGESTS_ALL_ATTRIBUTE).is_some() && !entries.iter().all(is_current)
}

/// Names the first probe on the node that needs unfencing, or else the first such start.
fn first_unfencing_reason(ctx: PlanContext, node: NodeIdx, probes: &[Vec<NodeIdx>]) -> Option<String> {
    let config = ctx.config;
    let dependents = || {
        let primitives = config.top.iter().flat_map(|&top| config.primitives_of(top));
        primitives.filter(|&primitive| needs_unfencing(ctx, primitive))
    };
    if let Some(probed) = dependents().find(|primitive| probes[primitive.index()].contains(&node)) {
        return Some(format!("required by {} monitor", config[probed].id));
    }
    let started = dependents()
        .find(|&primitive| ctx.target(primitive) == Some(node) && ctx.observed[primitive].managed)?;
    Some(format!("required by {} start", config[started].id))
}

/// The reason to unfence the node again, if the definition of a device has changed there.
fn device_change_reason(devices: &[ResourceIdx], node: NodeIdx, findings: &[Vec<Finding>]) -> Option<String> {
    let mut node_findings =
        devices.iter().flat_map(|device| &findings[device.index()]).filter(|finding| finding.node == node);
    let reason = node_findings.find_map(|finding| match finding.remedy {
        Remedy::Replace => Some("Device definition changed"),
        Remedy::Restart => Some("Device parameters changed"),
        Remedy::Perform(Task::Reload) => Some("Device parameters changed (reload)"),
        Remedy::Rerun { .. } | Remedy::Perform(_) => None,
    });
    reason.map(str::to_owned)
}

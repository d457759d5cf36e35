//! Decides which nodes are unfenced (Pacemaker Explained, "Unfencing").

use super::Task;
use super::drift::{Finding, Remedy};
use crate::config::{NodeIdx, Requires, ResourceIdx};
use crate::digest;
use crate::plan::PlanContext;

/// The decision to unfence a node.
#[derive(Debug, Clone)]
pub struct Unfencing {
    /// `None`: the node was unfenced with other devices or parameters than there are now.
    pub reason: Option<String>,
    /// The values of the node attributes `#digests-all` and `#digests-secure`.
    pub digests: [String; 2],
}

/// Whether the primitive may be probed and started only on an unfenced node.
pub fn needs_unfencing(ctx: PlanContext, primitive: ResourceIdx) -> bool {
    ctx.config[primitive].requires == Requires::Unfencing || ctx.config[primitive].is_fence_device()
}

pub(super) fn decide(
    ctx: PlanContext,
    probes: &[Vec<NodeIdx>],
    findings: &[Vec<Finding>],
) -> Vec<Option<Unfencing>> {
    let config = ctx.config;
    let mut devices: Vec<ResourceIdx> =
        config.primitives().filter(|&primitive| config[primitive].provides_unfencing()).collect();
    if !config.settings.fencing || !config.unfencing {
        return vec![None; config.nodes.len()];
    }
    devices.reverse();
    let decide = |node: NodeIdx| {
        let state = &ctx.observed[node];
        if config[node].container.is_some()
            || ctx.is_unclean(node)
            || !(state.online || config[node].is_remote())
        {
            return None;
        }
        let entries: Vec<[String; 2]> = devices.iter().map(|&device| entries(ctx, device, node)).collect();
        let is_recorded = |attribute, entry: &str| {
            state.attr(attribute).is_some_and(|list| list.split(',').any(|recorded| recorded == entry))
        };
        let is_current = |[all, public]: &[String; 2]| {
            is_recorded("#digests-all", all) || is_recorded("#digests-secure", public)
        };
        let reason = match state.attr("#node-unfenced") {
            None | Some("0") => Some(first_unfencing_reason(ctx, node, probes)?),
            Some(_) => device_change_reason(&devices, node, findings),
        };
        let is_outdated = state.attr("#digests-all").is_some() && !entries.iter().all(is_current);
        let digest_list = |kind: usize| entries.iter().flat_map(|entry| [&entry[kind], ","]).collect();
        (reason.is_some() || is_outdated)
            .then(|| Unfencing { reason, digests: [digest_list(0), digest_list(1)] })
    };
    config.node_indices().map(decide).collect()
}

/// The device's entries in `#digests-all` and `#digests-secure`, each as `ID:AGENT:DIGEST`.
fn entries(ctx: PlanContext, device: ResourceIdx, node: NodeIdx) -> [String; 2] {
    let resource = &ctx.config[device];
    let agent = resource.agent().map_or("", |agent| &agent.name);
    digest::resource_digests(ctx, device, node).map(|digest| format!("{}:{agent}:{digest}", resource.id))
}

fn first_unfencing_reason(ctx: PlanContext, node: NodeIdx, probes: &[Vec<NodeIdx>]) -> Option<String> {
    let tops = ctx.config.top.iter();
    let users = || {
        tops.clone()
            .flat_map(|&top| ctx.config.primitives_of(top))
            .filter(|&primitive| needs_unfencing(ctx, primitive))
    };
    let probed = users()
        .find(|primitive| probes[primitive.index()].contains(&node))
        .map(|primitive| (primitive, "monitor"));
    let is_started =
        |&primitive: &ResourceIdx| ctx.target(primitive) == Some(node) && ctx.observed[primitive].managed;
    let (primitive, operation) = probed.or_else(|| Some((users().find(is_started)?, "start")))?;
    Some(format!("required by {} {operation}", ctx.config[primitive].id))
}

fn device_change_reason(devices: &[ResourceIdx], node: NodeIdx, findings: &[Vec<Finding>]) -> Option<String> {
    let node_findings =
        devices.iter().flat_map(|device| &findings[device.index()]).filter(|finding| finding.node == node);
    let mut reasons = node_findings.filter_map(|finding| match finding.remedy {
        Remedy::Replace => Some("Device definition changed"),
        Remedy::Restart => Some("Device parameters changed"),
        Remedy::Do(Task::Reload) => Some("Device parameters changed (reload)"),
        _ => None,
    });
    reasons.next().map(str::to_owned)
}

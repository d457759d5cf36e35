//! Probes: a primitive is looked for on every node that has no history of it
//! (Pacemaker Explained, `resource-discovery`).

use super::{Fencing, Need, Obstacle, Step, Task};
use crate::config::{NodeIdx, NodeKind, ResourceIdx};
use crate::plan::PlanContext;

/// For each resource, the nodes on which it is probed.
pub(super) fn needed(ctx: PlanContext) -> Vec<Vec<NodeIdx>> {
    let config = ctx.config;
    let mut probes = vec![Vec::new(); config.resources.len()];
    if !config.settings.startup_probes {
        return probes;
    }
    let nodes: Vec<NodeIdx> = config.node_indices().filter(|&node| can_run_probes(ctx, node)).collect();
    for rsc in config.resource_indices() {
        let resource = &config[rsc];
        let is_anonymous = |clone: ResourceIdx| !config[clone].unique && config.bundle_of(clone).is_none();
        if resource.as_clone().is_some() && is_anonymous(rsc) {
            for &node in &nodes {
                for primitive in unknown_in_anonymous_clone(ctx, rsc, node) {
                    probes[primitive.index()].push(node);
                }
            }
        } else if resource.is_primitive()
            && !config.clone_of(rsc).is_some_and(|(clone, _)| is_anonymous(clone))
        {
            let is_unknown =
                |&node: &NodeIdx| !ctx.observed[rsc].is_known_on(node) && may_probe(ctx, rsc, node);
            probes[rsc.index()] = nodes.iter().copied().filter(is_unknown).collect();
        }
    }
    probes
}

/// Anonymous instances cannot be told apart, so one is probed for all: the one that is or will be there.
fn unknown_in_anonymous_clone(ctx: PlanContext, clone: ResourceIdx, node: NodeIdx) -> Vec<ResourceIdx> {
    let mut instances = ctx.config[clone].children.iter().copied();
    let active = instances.clone().find(|&instance| ctx.observed[instance].active.contains(&node));
    let placed = || instances.clone().find(|&instance| ctx.target(instance) == Some(node));
    let Some(instance) = active.or_else(placed).or_else(|| instances.next()) else { return Vec::new() };
    let primitives = ctx.config.primitives_of(instance);
    primitives
        .filter(|&primitive| may_probe(ctx, primitive, node) && !ctx.is_known_on(primitive, node))
        .collect()
}

fn can_run_probes(ctx: PlanContext, at: NodeIdx) -> bool {
    let (node, state) = (&ctx.config[at], &ctx.observed[at]);
    if ctx.is_unclean(at) || !state.discovery || node.is_quorum_only {
        return false;
    }
    let connection = node.connection;
    match node.kind {
        NodeKind::Member => state.online,
        NodeKind::Remote => {
            state.online || connection.is_some_and(|primitive| ctx.target(primitive).is_some())
        }
        // Nothing is active in a guest that is down, or about to be.
        NodeKind::Guest => node.container.is_some_and(|container| {
            let current = ctx.current(container);
            !state.needs_reconnect
                && !ctx.observed[container].failed
                && current.is_some()
                && current == ctx.target(container)
        }),
    }
}

/// Whether the configuration allows probing the primitive on the node.
pub fn may_probe(ctx: PlanContext, primitive: ResourceIdx, at: NodeIdx) -> bool {
    let (config, resource, node) = (ctx.config, &ctx.config[primitive], &ctx.config[at]);
    // A resource inside a container is not probed from outside it.
    if resource.is_removed() || (resource.container.is_some() && resource.connects.is_none()) {
        return false;
    }
    let is_bundled = config.bundle_of(primitive).is_some() && config.clone_of(primitive).is_some();
    if is_bundled || node.reserved_for.is_some() {
        return node.reserved_for == Some(primitive);
    }
    let hosts_guest = || resource.contents.iter().any(|&inside| config[inside].connects.is_some());
    let needs_member = resource.is_fence_device()
        || resource.connects.is_some()
        || (hosts_guest() && node.kind == NodeKind::Guest);
    !(node.is_remote() && needs_member) && ctx.facts.may_probe(primitive, at)
}

pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    nodes: &[NodeIdx],
    fencings: &[Option<Fencing>],
) -> impl Iterator<Item = Step> {
    nodes.iter().filter(|node| fencings[node.index()].is_none()).map(move |&node| Step {
        obstacle: ctx.observed[node].pending.then_some(Obstacle::Unreachable),
        ..Step::of(primitive, Task::Probe, Some(node), Need::Required)
    })
}

//! Decides where each primitive is probed: on every node that has no history of it, unless the configuration forbids
//! that (Pacemaker Explained, `resource-discovery`).

use super::{Fencing, Need, Obstacle, Step, Task};
use crate::config::{NodeIdx, NodeKind, ResourceIdx};
use crate::plan::PlanContext;

/// For each resource, the nodes on which it is probed.
pub(super) fn nodes_to_probe(ctx: PlanContext) -> Vec<Vec<NodeIdx>> {
    let config = ctx.config;
    let mut probes = vec![Vec::new(); config.resources.len()];
    if !config.settings.startup_probes {
        return probes;
    }
    let nodes: Vec<NodeIdx> = config.node_indices().filter(|&node| can_run_probes(ctx, node)).collect();
    for rsc in config.resource_indices() {
        let probed_as_clone =
            config.clone_of(rsc).map(|(clone, _)| clone).filter(|&clone| is_probed_once(ctx, clone));
        if probed_as_clone == Some(rsc) {
            for &node in &nodes {
                for primitive in unknown_in_anonymous_clone(ctx, rsc, node) {
                    probes[primitive.index()].push(node);
                }
            }
        } else if probed_as_clone.is_none() && config[rsc].is_primitive() {
            let is_unknown =
                |&node: &NodeIdx| !ctx.observed[rsc].is_known_on(node) && may_probe(ctx, rsc, node);
            probes[rsc.index()] = nodes.iter().copied().filter(is_unknown).collect();
        }
    }
    probes
}

/// Anonymous instances cannot be told apart, so one is probed for all. In a bundle, each has a node of its own.
fn is_probed_once(ctx: PlanContext, clone: ResourceIdx) -> bool {
    !ctx.config[clone].unique && ctx.config.bundle_of(clone).is_none()
}

/// The primitives of the clone that are probed on the node. They belong to the instance that is active there, or else
/// to the one that is placed there, or else to the first.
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

fn can_run_probes(ctx: PlanContext, node: NodeIdx) -> bool {
    let (configured, state) = (&ctx.config[node], &ctx.observed[node]);
    if ctx.is_unclean(node) || !state.discovery || configured.is_quorum_only {
        return false;
    }
    match configured.kind {
        NodeKind::Member => state.online,
        NodeKind::Remote => {
            state.online || configured.connection.is_some_and(|connection| ctx.target(connection).is_some())
        }
        // Nothing is active in a guest that is down, or about to be.
        NodeKind::Guest => configured.container.is_some_and(|container| {
            let host = ctx.current(container);
            !state.needs_reconnect
                && !ctx.observed[container].failed
                && host.is_some()
                && host == ctx.target(container)
        }),
    }
}

/// Whether the configuration allows probing the primitive on the node.
pub fn may_probe(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx) -> bool {
    let config = ctx.config;
    let resource = &config[primitive];
    // A resource inside a container is not probed from outside it.
    let is_inside_container = resource.container.is_some() && resource.connects.is_none();
    if resource.is_removed() || is_inside_container {
        return false;
    }
    // An instance of a bundle's primitive is probed only on its own node, and nothing else is probed there.
    let is_bundled = config.bundle_of(primitive).is_some() && config.clone_of(primitive).is_some();
    if is_bundled || config[node].reserved_for.is_some() {
        return config[node].reserved_for == Some(primitive);
    }
    // Fence devices and connections run only on members, and guests cannot be nested.
    let is_guest_container = || resource.contents.iter().any(|&inside| config[inside].connects.is_some());
    let needs_member = resource.is_fence_device() || resource.connects.is_some();
    let can_run_there = match config[node].kind {
        NodeKind::Member => true,
        NodeKind::Remote => !needs_member,
        NodeKind::Guest => !needs_member && !is_guest_container(),
    };
    can_run_there && ctx.facts.may_probe(primitive, node)
}

/// The probes of a primitive on these nodes, except on those that are fenced.
pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    nodes: &[NodeIdx],
    fencings: &[Option<Fencing>],
) -> impl Iterator<Item = Step> {
    nodes.iter().filter(|node| fencings[node.index()].is_none()).map(move |&node| Step {
        obstacle: ctx.observed[node].pending.then_some(Obstacle::Unreachable),
        ..Step::for_resource(primitive, Task::Probe, Some(node), Need::Required)
    })
}

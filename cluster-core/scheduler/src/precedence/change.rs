//! Finds the steps, instances and nodes that one side of an order stands for.

use super::constraint::Change;
use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{StepIdx, Steps, Verb};

/// The steps with which a change begins in a resource and in everything inside of it.
pub(super) fn begins_within(
    ctx: PlanContext,
    steps: &Steps,
    change: Change,
) -> impl Iterator<Item = StepIdx> {
    ctx.config.subtree(change.resource).flat_map(move |rsc| steps.begin(rsc, change.verb))
}

/// Like [`begins_within`], but without the starts of group members that follow an active member. They restart with
/// that member anyway, and report it as their reason.
pub(super) fn leading_begins(
    ctx: PlanContext,
    steps: &Steps,
    change: Change,
) -> impl Iterator<Item = StepIdx> {
    let is_leading = move |&rsc: &ResourceIdx| {
        rsc == change.resource || change.verb != Verb::Start || !follows_active_member(ctx, rsc)
    };
    ctx.config.subtree(change.resource).filter(is_leading).flat_map(move |rsc| steps.begin(rsc, change.verb))
}

/// Whether the resource is in an ordered group, and the member before it is active.
fn follows_active_member(ctx: PlanContext, rsc: ResourceIdx) -> bool {
    let Some(parent) = ctx.config[rsc].parent else { return false };
    let is_ordered = ctx.config[parent].as_group().is_some_and(|group| group.ordered);
    // The members of a group have consecutive indices.
    is_ordered && ctx.config[parent].children[0] != rsc && ctx.is_active(ResourceIdx(rsc.0 - 1))
}

/// Whether the resource is a clone or a bundle.
pub(super) fn has_instances(ctx: PlanContext, rsc: ResourceIdx) -> bool {
    ctx.config[rsc].as_clone().is_some() || ctx.config[rsc].as_bundle().is_some()
}

/// The instances of a clone. For a bundle, the containers, or the inner instances for a promote or demote.
pub(super) fn instances(ctx: PlanContext, change: Change) -> impl Iterator<Item = ResourceIdx> {
    let resource = &ctx.config[change.resource];
    let of_clone: &[ResourceIdx] = if resource.as_clone().is_some() { &resource.children[..] } else { &[] };
    let replicas = resource.as_bundle().into_iter().flat_map(|bundle| &bundle.replicas);
    let of_bundle = replicas.filter_map(move |replica| match change.verb {
        Verb::Start | Verb::Stop => Some(replica.container),
        Verb::Promote | Verb::Demote => replica.instance,
    });
    of_clone.iter().copied().chain(of_bundle)
}

/// The node on which an instance makes a change. For an instance inside a bundle, the host of its container.
pub(super) fn host(ctx: PlanContext, instance: ResourceIdx, verb: Verb) -> Option<NodeIdx> {
    let locate = |rsc| if verb.raises() { ctx.target(rsc) } else { ctx.current(rsc) };
    let node = locate(instance)?;
    match ctx.config[node].container {
        Some(container) if ctx.config[node].reserved_for.is_some() => locate(container),
        _ => Some(node),
    }
}

//! The limits of a clone hold also when an instance cannot give up its place (Pacemaker Explained, "Clone
//! Options").
//!
//! Placement counts on every demote and stop. If one is not carried out, the promote or start that would
//! take its place is blocked.

use super::Fact::Blocked;
use super::{Cause, Precedences};
use crate::config::{CloneSet, NodeIdx, ResourceIdx, Role};
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Verb};
use std::collections::{BTreeMap, BTreeSet};

/// At most `max` copies are started, or promoted, on a node or in the whole cluster.
#[derive(Clone, Copy)]
struct Limit {
    verb: Verb,
    node: Option<NodeIdx>,
    max: u32,
}

pub(super) fn lower(
    ctx: PlanContext,
    steps: &Steps,
    rsc: ResourceIdx,
    clone: &CloneSet,
    out: &mut Precedences,
) {
    // Each member of a cloned group is counted on its own.
    let mut by_name: BTreeMap<&str, Vec<ResourceIdx>> = BTreeMap::new();
    for primitive in ctx.config.primitives_of(rsc) {
        by_name.entry(&ctx.config[primitive].name).or_default().push(primitive);
    }
    let limits = [
        (Verb::Start, clone.max, clone.node_max),
        (Verb::Promote, clone.promoted_max, clone.promoted_node_max),
    ];
    for copies in by_name.values() {
        for (verb, max, node_max) in limits {
            let vacated = copies.iter().flat_map(|&primitive| {
                let nodes = steps.begin(primitive, verb.inverse()).filter_map(|step| steps[step].node);
                nodes.filter(move |&node| !will_hold(ctx, primitive, verb, Some(node)))
            });
            let vacated_nodes: BTreeSet<NodeIdx> = vacated.collect();
            enforce(ctx, steps, copies, Limit { verb, node: None, max }, out);
            for node in vacated_nodes {
                enforce(ctx, steps, copies, Limit { verb, node: Some(node), max: node_max }, out);
            }
        }
    }
}

/// Whether the primitive is in the role that `verb` leads to, on the node or anywhere.
pub(super) fn holds(ctx: PlanContext, primitive: ResourceIdx, verb: Verb, node: Option<NodeIdx>) -> bool {
    let state = &ctx.observed[primitive];
    state.active.iter().any(|&at| node.is_none_or(|node| node == at))
        && (verb == Verb::Start || state.role == Role::Promoted)
}

/// Like [`holds`], but for the state after the transition.
fn will_hold(ctx: PlanContext, primitive: ResourceIdx, verb: Verb, node: Option<NodeIdx>) -> bool {
    let placed = &ctx.placement[primitive];
    placed.node.is_some_and(|at| node.is_none_or(|node| node == at))
        && (verb == Verb::Start || placed.role == Role::Promoted)
}

/// Blocks each arriving instance if so many stops or demotes are blocked that the limit would be exceeded.
fn enforce(ctx: PlanContext, steps: &Steps, copies: &[ResourceIdx], limit: Limit, out: &mut Precedences) {
    let Limit { verb, node, max } = limit;
    let (mut room, mut arriving, mut leaving) = (max, Vec::new(), Vec::<StepIdx>::new());
    for &primitive in copies {
        match (holds(ctx, primitive, verb, node), will_hold(ctx, primitive, verb, node)) {
            (true, true) => room = room.saturating_sub(1),
            (false, true) => arriving.push(primitive),
            (true, false) => leaving.extend(
                steps
                    .begin(primitive, verb.inverse())
                    .filter(|&step| node.is_none() || steps[step].node == node),
            ),
            (false, false) => {}
        }
    }
    // An unmanaged member of a group keeps its role, although its instance was not chosen.
    let unmanaged_steps = copies
        .iter()
        .filter(|&&primitive| !ctx.observed[primitive].managed && holds(ctx, primitive, verb, node));
    let unmanaged_steps = unmanaged_steps.flat_map(|&primitive| steps.begin(primitive, verb.inverse()));
    let cause = leaving.iter().copied().chain(unmanaged_steps).next().map(Cause::Step);
    let unmanaged = leaving.iter().filter(|&&step| steps[step].need == Need::Never).count();
    room = room.saturating_sub(unmanaged as u32);
    leaving.retain(|&step| steps[step].need != Need::Never);
    for (earlier, primitive) in arriving.into_iter().enumerate().filter(|_| cause.is_some()) {
        let too_many = room.saturating_sub(earlier as u32);
        if too_many as usize > leaving.len() {
            continue;
        }
        // A group is promoted as a whole or not at all.
        let group = ctx.config[primitive].parent.filter(|&parent| ctx.config[parent].as_group().is_some());
        let members = ctx.config.primitives_of(group.filter(|_| verb == Verb::Promote).unwrap_or(primitive));
        let members = members.filter(|&member| !holds(ctx, member, verb, node));
        for step in members.flat_map(|member| steps.begin(member, verb)) {
            out.add(leaving.iter().copied().map(Blocked), Some(too_many), Blocked(step), cause);
        }
    }
}

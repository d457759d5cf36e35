//! Keeps a clone within its limits even if an instance cannot give up its node or role (Pacemaker Explained, "Clone
//! Options").
//!
//! Placement assumes that every demote and stop succeeds. If one is blocked or its instance is unmanaged, the promote
//! or start that would take its place must be blocked too. A *copy* is one primitive of the clone in one instance.

use super::Fact::Blocked;
use super::{Cause, Needed, Precedences};
use crate::config::{CloneSet, NodeIdx, ResourceIdx, Role};
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Verb};
use std::collections::{BTreeMap, BTreeSet};

/// At most `max` copies are started, or promoted, on a node or in the whole cluster.
#[derive(Clone, Copy)]
struct Limit {
    /// `Start` or `Promote`.
    verb: Verb,
    /// `None` for the whole cluster.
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
    for copies in by_name.values() {
        let started = Limit { verb: Verb::Start, node: None, max: clone.max };
        enforce_limits(ctx, steps, copies, started, clone.node_max, out);
        let promoted = Limit { verb: Verb::Promote, node: None, max: clone.promoted_max };
        enforce_limits(ctx, steps, copies, promoted, clone.promoted_node_max, out);
    }
}

/// Enforces the limit of the whole cluster, and `node_max` on each node that a copy leaves.
fn enforce_limits(
    ctx: PlanContext,
    steps: &Steps,
    copies: &[ResourceIdx],
    cluster_limit: Limit,
    node_max: u32,
    out: &mut Precedences,
) {
    let verb = cluster_limit.verb;
    enforce(ctx, steps, copies, cluster_limit, out);
    let mut vacated_nodes = BTreeSet::new();
    for &primitive in copies {
        let nodes = steps.begin(primitive, verb.inverse()).filter_map(|step| steps[step].node);
        vacated_nodes.extend(nodes.filter(|&node| !will_have_role(ctx, primitive, verb, Some(node))));
    }
    for node in vacated_nodes {
        enforce(ctx, steps, copies, Limit { verb, node: Some(node), max: node_max }, out);
    }
}

/// Whether the primitive is in the role that `verb` leads to, on the node or, with `None`, anywhere.
pub(super) fn has_role(ctx: PlanContext, primitive: ResourceIdx, verb: Verb, node: Option<NodeIdx>) -> bool {
    let state = &ctx.observed[primitive];
    state.active.iter().any(|&active| node.is_none_or(|node| node == active))
        && (verb == Verb::Start || state.role == Role::Promoted)
}

/// Like [`has_role`], but for the state after the transition.
fn will_have_role(ctx: PlanContext, primitive: ResourceIdx, verb: Verb, node: Option<NodeIdx>) -> bool {
    let placed = &ctx.placement[primitive];
    placed.node.is_some_and(|target| node.is_none_or(|node| node == target))
        && (verb == Verb::Start || placed.role == Role::Promoted)
}

/// How the copies that count against a limit change in the transition.
#[derive(Default)]
struct Turnover {
    /// The number of copies that keep their role.
    staying: u32,
    /// The primitives that get the role.
    arriving: Vec<ResourceIdx>,
    /// The stops or demotes of the primitives that lose the role.
    leaving: Vec<StepIdx>,
}

impl Turnover {
    fn count(ctx: PlanContext, steps: &Steps, copies: &[ResourceIdx], limit: Limit) -> Turnover {
        let Limit { verb, node, .. } = limit;
        let mut turnover = Turnover::default();
        for &primitive in copies {
            match (has_role(ctx, primitive, verb, node), will_have_role(ctx, primitive, verb, node)) {
                (true, true) => turnover.staying += 1,
                (false, true) => turnover.arriving.push(primitive),
                (true, false) => {
                    let departures = steps.begin(primitive, verb.inverse());
                    turnover
                        .leaving
                        .extend(departures.filter(|&step| node.is_none() || steps[step].node == node));
                }
                (false, false) => {}
            }
        }
        turnover
    }
}

/// Blocks each arriving copy if so many stops or demotes are blocked that the limit would be exceeded.
fn enforce(ctx: PlanContext, steps: &Steps, copies: &[ResourceIdx], limit: Limit, out: &mut Precedences) {
    let Limit { verb, node, max } = limit;
    let Turnover { staying, arriving, mut leaving } = Turnover::count(ctx, steps, copies, limit);
    // Placement has kept the limit, so it is at risk only if a copy has to leave, or is unmanaged. The summary names
    // the stop or demote of that copy as the reason.
    let Some(cause) = leaving.first().copied().or_else(|| unmanaged_departure(ctx, steps, copies, limit))
    else {
        return;
    };
    // The step of an unmanaged copy never runs, so that copy stays too.
    let unmanaged = leaving.iter().filter(|&&step| steps[step].need == Need::Never).count() as u32;
    leaving.retain(|&step| steps[step].need != Need::Never);
    // The places that the arriving copies and the managed copies that fail to leave have to share.
    let room = max.saturating_sub(staying + unmanaged);
    for (earlier_arrivals, primitive) in arriving.into_iter().enumerate() {
        // Each blocked departure occupies a place, and so does each earlier arrival. This copy is blocked once they
        // fill all places. With `promoted-max=1`, for example, one blocked demote blocks the promote.
        let blocking_count = room.saturating_sub(earlier_arrivals as u32);
        if blocking_count as usize > leaving.len() {
            continue;
        }
        // A group is promoted as a whole or not at all.
        let arriver = match ctx.config[primitive].parent {
            Some(parent) if verb == Verb::Promote && ctx.config[parent].as_group().is_some() => parent,
            _ => primitive,
        };
        let members = ctx.config.primitives_of(arriver).filter(|&member| !has_role(ctx, member, verb, node));
        for step in members.flat_map(|member| steps.begin(member, verb)) {
            let premises = leaving.iter().copied().map(Blocked);
            out.add_implication(
                premises,
                Needed::AtLeast(blocking_count),
                Blocked(step),
                Some(Cause::Step(cause)),
            );
        }
    }
}

/// The first stop or demote of an unmanaged copy that has the role. An unmanaged member of a group keeps its role
/// although its instance was not chosen, so it can exceed the limit even if no copy leaves.
fn unmanaged_departure(
    ctx: PlanContext,
    steps: &Steps,
    copies: &[ResourceIdx],
    limit: Limit,
) -> Option<StepIdx> {
    let Limit { verb, node, .. } = limit;
    copies
        .iter()
        .filter(|&&primitive| !ctx.observed[primitive].managed && has_role(ctx, primitive, verb, node))
        .find_map(|&primitive| steps.begin(primitive, verb.inverse()).next())
}

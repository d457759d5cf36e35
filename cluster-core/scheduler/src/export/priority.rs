//! The `priority` of an action, which decides among actions that are ready at the same time.

use crate::config::{INFINITY, ResourceIdx, Role};
use crate::lower::Affinity;
use crate::plan::PlanContext;
use crate::steps::{Mark, Step, Task, When};

/// The priority of a step's action. It is normally that of its resource, and 0 for an action without a resource.
///
/// The end of a change of a clone or bundle, and the notifications after a change, get the highest priority. Other
/// resources wait for those actions.
pub(super) fn priority(ctx: PlanContext, step: &Step) -> i32 {
    let Some(rsc) = step.resource else { return 0 };
    let resource = &ctx.config[rsc];
    match step.task {
        Task::Milestone(_, Mark::End) if resource.as_group().is_none() => INFINITY,
        Task::Milestone(_, Mark::Notify(When::Post) | Mark::Notified(When::Post))
        | Task::Notify(_, When::Post)
        | Task::FencingNotice(_) => INFINITY,
        _ => resource.priority.saturating_add(promotion_colocation_score(ctx, rsc)).clamp(0, INFINITY),
    }
}

/// The amount by which colocations raise the priority of the first member of a promotable cloned group. It is 0 for
/// any other resource.
///
/// It is the sum of the scores of the colocations in which the clone's promoted role is the dependent, and whose primary
/// is placed on the member's node. The scheduler's test case `promotion/cloned-group-with-primitive` shows this.
fn promotion_colocation_score(ctx: PlanContext, primitive: ResourceIdx) -> i32 {
    let config = ctx.config;
    let is_first_member_of =
        |group: ResourceIdx| config[group].as_group().is_some() && config[group].children[0] == primitive;
    if !config[primitive].parent.is_some_and(is_first_member_of) || !config.is_promotable(primitive) {
        return 0;
    }
    let clone = config.outermost(primitive);
    ctx.facts
        .affinities
        .iter()
        .filter(|affinity| affinity.dependent == clone && affinity.dependent_role == Some(Role::Promoted))
        .filter(|affinity| is_with_primary(ctx, primitive, affinity))
        .fold(0, |sum, affinity| sum.saturating_add(affinity.score))
}

/// Whether the affinity's primary is placed on the primitive's node, in the required role.
fn is_with_primary(ctx: PlanContext, primitive: ResourceIdx, affinity: &Affinity) -> bool {
    let Some(node) = ctx.placement[primitive].node else { return false };
    ctx.config.primitives_of(affinity.primary).any(|primary| {
        let placed = &ctx.placement[primary];
        placed.node == Some(node) && affinity.primary_role.is_none_or(|role| role == placed.role)
    })
}

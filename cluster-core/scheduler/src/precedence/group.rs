//! The order inside a group (Pacemaker Explained, "Groups - A Syntactic Shortcut").

use super::Fact::{Blocked, Required};
use super::collection::{begin_and_end, enclose_members};
use super::constraint::{Change, Strength};
use super::order::propagate_final_stop;
use super::pair::Pair;
use super::{Cause, Kind, Precedences};
use crate::config::{Group, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Task, Verb};

/// Orders the milestones of a group around the changes of its members, and, unless the group has `ordered=false`, the
/// members among themselves.
pub(super) fn lower(
    ctx: PlanContext,
    steps: &Steps,
    group: ResourceIdx,
    options: &Group,
    out: &mut Precedences,
) {
    let members = ctx.config[group].children.as_slice();
    enclose_members(ctx, steps, group, out);
    let Some((stop, stopped)) = begin_and_end(steps, group, Verb::Stop) else { return };
    let Some((start, running)) = begin_and_end(steps, group, Verb::Start) else { return };
    out.link(stop, Kind::Sequence, stopped);
    out.link(start, Kind::Enables, running);
    out.link(stopped, Kind::Sequence, start);
    require_start_after_partial_stop(ctx, steps, group, start, out);

    // A group completes a change only if all its members do.
    let member_ends = |verb| members.iter().flat_map(move |&member| steps.end(member, verb));
    out.imply_any(member_ends(Verb::Start).map(Blocked), Blocked(running));
    out.imply_any(member_ends(Verb::Stop).map(Blocked), Blocked(stopped));
    if let Some((promote, promoted)) = begin_and_end(steps, group, Verb::Promote) {
        out.link_all(steps.begin(group, Verb::Demote), Kind::Sequence, [promote]);
        // The group's promote milestone is blocked only if the promotes of all instances of its clone are. So it can
        // be reached even if another instance is the one that is promoted.
        let in_clone = ctx.config.primitives_of(ctx.config.outermost(group));
        out.imply(
            in_clone.flat_map(|primitive| steps.end(primitive, Verb::Promote)).map(Blocked),
            Blocked(promote),
        );
        out.imply_any(member_ends(Verb::Promote).map(Blocked), Blocked(promoted));
    }
    if options.ordered {
        order_members(ctx, steps, members, out);
    }
}

/// Makes the group's start milestone required when some members stop for good while the first one keeps a node
/// (conformance case `group11`). The milestone is a pseudo-action, and starts no member by itself.
///
/// This does not apply to a cloned group, or to one that a mandatory order starts after another resource. The latter
/// is read from `out.restart_dependencies`, so the order constraints must have been added to `out` already.
fn require_start_after_partial_stop(
    ctx: PlanContext,
    steps: &Steps,
    group: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let members = &ctx.config[group].children;
    let first_member_is_placed =
        members.first().is_some_and(|&first| ctx.observed[first].managed && ctx.target(first).is_some());
    let stopping = members.iter().filter(|&&member| ctx.is_active(member) && ctx.target(member).is_none());
    // Each of these members has a start step without a node, which a stop for good makes required (see
    // `propagate_final_stop`).
    let their_starts: Vec<StepIdx> = stopping.filter_map(|&member| steps.start(member)).collect();
    if first_member_is_placed
        && !their_starts.is_empty()
        && ctx.config[group].parent.is_none()
        && out.restart_dependencies.iter().all(|dependency| dependency.effect != group)
    {
        out.imply_any(their_starts.into_iter().map(Required), Required(start));
    }
}

/// Orders the members of a group: they start and are promoted in sequence, and go down in reverse.
fn order_members(ctx: PlanContext, steps: &Steps, members: &[ResourceIdx], out: &mut Precedences) {
    let mut last_active = None;
    for (&earlier, &later) in members.iter().zip(members.iter().skip(1)) {
        order_starts_and_roles(ctx, steps, earlier, later, out);
        if ctx.is_active(earlier) {
            last_active = Some(earlier);
        } else {
            stop_before_predecessor_starts(ctx, steps, earlier, later, out);
        }
        // An unmanaged member is never stopped. If something requires its stop, that stop counts as blocked, which in
        // turn blocks the stops of the members before it.
        for stop in steps.stops(later).filter(|&stop| steps[stop].need == Need::Never) {
            out.imply([Required(stop)], Blocked(stop));
        }
        // An active member stops before the nearest active one, even if inactive members lie between them.
        if let Some(predecessor) = last_active
            && (predecessor == earlier || ctx.is_active(later))
        {
            order_stops(ctx, steps, predecessor, later, out);
        }
    }
}

/// `later` starts and is promoted after `earlier`, and is demoted before it.
fn order_starts_and_roles(
    ctx: PlanContext,
    steps: &Steps,
    earlier: ResourceIdx,
    later: ResourceIdx,
    out: &mut Precedences,
) {
    let first = Change { resource: earlier, verb: Verb::Start };
    let then = Change { resource: later, verb: Verb::Start };
    Pair { ctx, steps, first, then, strength: Strength::Mandatory }.lower(out);
    propagate_final_stop(steps, earlier, out);
    out.link_all(steps.end(earlier, Verb::Promote), Kind::Mandatory, steps.begin(later, Verb::Promote));
    out.link_all(steps.end(later, Verb::Demote), Kind::Enables, steps.begin(earlier, Verb::Demote));
}

/// Handles an inactive member `earlier` whose successor `later` may be active, which is against the group's order.
///
/// `later` stops before `earlier` starts, and if that stop is required but blocked, the start is blocked too. `later`
/// cannot migrate if `earlier` has to start, because it would keep running meanwhile.
fn stop_before_predecessor_starts(
    ctx: PlanContext,
    steps: &Steps,
    earlier: ResourceIdx,
    later: ResourceIdx,
    out: &mut Precedences,
) {
    let Some(start) = steps.start(earlier) else { return };
    out.link_all(steps.stops(later), Kind::Sequence, [start]);
    if let Some(stop) = steps.stops(later).next() {
        out.imply_with_cause(Cause::Step(stop), [Required(stop), Blocked(stop)], Blocked(start));
    }
    if let Some(arrival) = steps.find(later, Task::MigrateFrom) {
        out.imply_with_cause(Cause::Step(start), [Required(start)], Blocked(arrival));
    }
    if ctx.is_active(later) {
        out.wait_for_probes(later, [start]);
    }
}

/// `earlier` stops after `later`, and only if `later` can.
fn order_stops(
    ctx: PlanContext,
    steps: &Steps,
    earlier: ResourceIdx,
    later: ResourceIdx,
    out: &mut Precedences,
) {
    let first = Change { resource: later, verb: Verb::Stop };
    let then = Change { resource: earlier, verb: Verb::Stop };
    Pair { ctx, steps, first, then, strength: Strength::Inverse }.lower(out);
    for stop_of_later in steps.stops(later) {
        for stop_of_earlier in steps.stops(earlier) {
            out.imply_by_kind(stop_of_later, Kind::Enables, stop_of_earlier);
        }
    }
}

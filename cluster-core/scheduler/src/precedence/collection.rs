//! The order inside groups and clones (Pacemaker Explained, "Groups - A Syntactic Shortcut", "Clone Options",
//! "Promotable Clone Notifications").

use super::Fact::{Blocked, Required};
use super::constraint::{Change, Strength};
use super::{Cause, Kind, Precedence, Precedences, limits, order};
use crate::config::{CloneSet, Group, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Mark, Need, Obstacle, StepIdx, Steps, Task, Verb, When};

/// The changes of the members lie between the milestones, which are passed if any member changes.
fn enclose_members(
    ctx: PlanContext,
    steps: &Steps,
    collection: ResourceIdx,
    members: &[ResourceIdx],
    out: &mut Precedences,
) {
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, collection, verb) else { continue };
        for &member in members {
            out.link_all([begin], Kind::Sequence, steps.begin(member, verb));
            out.link_all(steps.end(member, verb), Kind::Sequence, [end]);
            if verb == Verb::Stop && steps.start(member).is_some() {
                out.after_probes_of(member, [end]);
            }
        }
        // A collection that is inactive and cannot start does not pass its first milestone either.
        let is_wanted = |&step: &StepIdx| match steps[step].obstacle {
            Some(Obstacle::Unwanted) => false,
            _ if steps[step].need == Need::Never => false,
            Some(_) if verb.raises() => ctx.is_active(collection),
            _ => true,
        };
        let migrations = members.iter().filter(|_| matches!(verb, Verb::Start | Verb::Stop));
        let migrations = migrations.filter_map(|&member| steps.find(member, Task::MigrateFrom));
        let begins = members.iter().flat_map(|&member| steps.begin(member, verb)).filter(is_wanted);
        let ends = members.iter().flat_map(|&member| steps.end(member, verb)).filter(is_wanted);
        out.imply_any(begins.chain(migrations.clone()).map(Required), Required(begin));
        out.imply_any(ends.chain(migrations).map(Required), Required(end));
    }
}

/// The milestones that begin and end one kind of change of a collection.
pub(super) fn begin_and_end(
    steps: &Steps,
    collection: ResourceIdx,
    verb: Verb,
) -> Option<(StepIdx, StepIdx)> {
    steps.milestone(collection, verb, Mark::Begin).zip(steps.milestone(collection, verb, Mark::End))
}

/// Each change of a collection is over before a later one begins.
pub(super) fn order_phases(steps: &Steps, collection: ResourceIdx, out: &mut Precedences) {
    let at = |verb, mark| steps.milestone(collection, verb, mark);
    for (position, earlier) in Verb::ALL.into_iter().enumerate() {
        for &later in &Verb::ALL[position + 1..] {
            out.link_all(at(earlier, Mark::End), Kind::Sequence, at(later, Mark::Begin));
            out.link_all(
                at(earlier, Mark::Notified(When::Post)),
                Kind::Sequence,
                at(later, Mark::Notify(When::Pre)),
            );
        }
    }
}

pub(super) fn lower_group(
    ctx: PlanContext,
    steps: &Steps,
    rsc: ResourceIdx,
    group: &Group,
    out: &mut Precedences,
) {
    let members = &ctx.config[rsc].children[..];
    enclose_members(ctx, steps, rsc, members, out);
    let (Some((stop, stopped)), Some((start, running))) =
        (begin_and_end(steps, rsc, Verb::Stop), begin_and_end(steps, rsc, Verb::Start))
    else {
        return;
    };
    out.link(stop, Kind::Sequence, stopped);
    out.link(start, Kind::Enables, running);
    out.link(stopped, Kind::Sequence, start);
    let member_ends = |verb| members.iter().flat_map(move |&member| steps.end(member, verb));
    // A group that only stops later members passes its start milestone (conformance case `group11`), unless an order
    // decides that.
    let stays_up =
        members.first().is_some_and(|&first| ctx.observed[first].managed && ctx.target(first).is_some());
    let dropped = members.iter().filter(|&&member| ctx.is_active(member) && ctx.target(member).is_none());
    let dropped: Vec<StepIdx> = dropped.filter_map(|&member| steps.start(member)).collect();
    if stays_up
        && !dropped.is_empty()
        && ctx.config[rsc].parent.is_none()
        && out.restart_dependencies.iter().all(|dependency| dependency.effect != rsc)
    {
        out.imply_any(dropped.into_iter().map(Required), Required(start));
    }
    out.imply_any(member_ends(Verb::Start).map(Blocked), Blocked(running));
    out.imply_any(member_ends(Verb::Stop).map(Blocked), Blocked(stopped));
    if let Some((promote, promoted)) = begin_and_end(steps, rsc, Verb::Promote) {
        out.link_all(steps.begin(rsc, Verb::Demote), Kind::Sequence, [promote]);
        // It begins whenever its clone does, also if it is not the instance that is promoted.
        let primitives = ctx.config.primitives_of(ctx.config.outermost(rsc));
        out.imply(
            primitives.flat_map(|primitive| steps.end(primitive, Verb::Promote)).map(Blocked),
            Blocked(promote),
        );
        out.imply_any(member_ends(Verb::Promote).map(Blocked), Blocked(promoted));
    }
    if group.ordered {
        order_members(ctx, steps, members, out);
    }
}

/// Orders the members of a group: they start and are promoted in sequence, and go down in reverse.
fn order_members(ctx: PlanContext, steps: &Steps, members: &[ResourceIdx], out: &mut Precedences) {
    let change = |resource, verb| Change { resource, verb };
    let mut last_active = None;
    for (&earlier, &later) in members.iter().zip(members.iter().skip(1)) {
        order::order_pair(
            ctx,
            steps,
            change(earlier, Verb::Start),
            Strength::Mandatory,
            change(later, Verb::Start),
            out,
        );
        order::propagate_final_stop(steps, earlier, out);
        out.link_all(steps.end(earlier, Verb::Promote), Kind::Mandatory, steps.begin(later, Verb::Promote));
        out.link_all(steps.end(later, Verb::Demote), Kind::Enables, steps.begin(earlier, Verb::Demote));
        if ctx.is_active(earlier) {
            last_active = Some(earlier);
        } else {
            // A member must not be running while its predecessor starts.
            out.link_all(steps.stops(later), Kind::Sequence, steps.start(earlier));
            for (stop, start) in steps.stops(later).zip(steps.start(earlier)) {
                out.imply_with_cause(Cause::Step(stop), [Required(stop), Blocked(stop)], Blocked(start));
            }
            if let Some((arrival, start)) = steps.find(later, Task::MigrateFrom).zip(steps.start(earlier)) {
                out.imply_with_cause(Cause::Step(start), [Required(start)], Blocked(arrival));
            }
            if ctx.is_active(later) {
                out.after_probes_of(later, steps.start(earlier));
            }
        }
        for stop_of_later in
            steps.stops(later).filter(|&stop_of_later| steps[stop_of_later].need == Need::Never)
        {
            out.imply([Required(stop_of_later)], Blocked(stop_of_later));
        }
        let Some(active_predecessor) =
            last_active.filter(|&active_predecessor| active_predecessor == earlier || ctx.is_active(later))
        else {
            continue;
        };
        order::order_pair(
            ctx,
            steps,
            change(later, Verb::Stop),
            Strength::Inverse,
            change(active_predecessor, Verb::Stop),
            out,
        );
        for (stop_of_later, stop_of_earlier) in steps.stops(later).flat_map(|stop_of_later| {
            steps.stops(active_predecessor).map(move |stop_of_earlier| (stop_of_later, stop_of_earlier))
        }) {
            out.imply_by_kind(stop_of_later, Kind::Enables, stop_of_earlier);
        }
    }
}

pub(super) fn lower_clone(
    ctx: PlanContext,
    steps: &Steps,
    rsc: ResourceIdx,
    clone: &CloneSet,
    out: &mut Precedences,
) {
    let instances = &ctx.config[rsc].children[..];
    enclose_members(ctx, steps, rsc, instances, out);
    order_phases(steps, rsc, out);
    limits::lower(ctx, steps, rsc, clone, out);
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, rsc, verb) else { continue };
        if verb != Verb::Promote {
            out.link(begin, Kind::Sequence, end);
        }
        out.imply([Required(begin)], Required(end));
        // One instance is enough for those that depend on the clone.
        if verb != Verb::Stop {
            out.imply(
                instances.iter().flat_map(|&instance| steps.begin(instance, verb)).map(Blocked),
                Blocked(begin),
            );
            out.imply(
                instances.iter().flat_map(|&instance| steps.end(instance, verb)).map(Blocked),
                Blocked(end),
            );
        }
        // A group that comes up only in part does not pass its own end.
        for &instance in instances.iter().filter(|_| verb.raises()) {
            let Some(instance_end) = steps.milestone(instance, verb, Mark::End) else { continue };
            let members = ctx.config.primitives_of(instance).flat_map(|primitive| steps.end(primitive, verb));
            out.bypasses.extend(members.map(|before| (instance_end, Precedence { before, after: end })));
        }
        order_notifications(steps, rsc, verb, (begin, end), out);
        if clone.ordered {
            order_instances(steps, instances, verb, out);
        }
    }
}

fn order_notifications(
    steps: &Steps,
    clone: ResourceIdx,
    verb: Verb,
    (begin, end): (StepIdx, StepIdx),
    out: &mut Precedences,
) {
    let marks = Mark::ALL.map(|mark| steps.milestone(clone, verb, mark));
    let [Some(pre), Some(pre_done), _, _, Some(post), Some(post_done)] = marks else { return };
    for (before, after) in
        [(pre, pre_done), (pre_done, begin), (pre_done, post), (end, post), (post, post_done)]
    {
        out.link(before, Kind::Sequence, after);
    }
    for (announced, mark) in [(begin, pre), (begin, pre_done), (end, post), (end, post_done)] {
        out.imply([Required(announced)], Required(mark));
        out.imply([Blocked(announced)], Blocked(mark));
    }
}

/// `ordered=true`: up by ascending instance number, down by descending.
fn order_instances(steps: &Steps, instances: &[ResourceIdx], verb: Verb, out: &mut Precedences) {
    for (position, &lower) in instances.iter().enumerate() {
        let reach = if matches!(verb, Verb::Start | Verb::Stop) { usize::MAX } else { 1 };
        for &higher in instances[position + 1..].iter().take(reach) {
            let (first, then) = if verb.raises() { (lower, higher) } else { (higher, lower) };
            out.link_all(steps.end(first, verb), Kind::Sequence, steps.begin(then, verb));
            if verb == Verb::Stop {
                out.after_probes_of(first, steps.begin(then, verb));
            }
        }
    }
}

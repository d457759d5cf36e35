//! The order among the steps of one primitive, and between a primitive and its container.

use super::Fact::{Blocked, Required};
use super::{Kind, Precedences};
use crate::config::{ResourceIdx, Role};
use crate::plan::PlanContext;
use crate::steps::{Mark, Obstacle, Recurring, StepIdx, Steps, Task, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, primitive: ResourceIdx, out: &mut Precedences) {
    let Some(start) = steps.start(primitive) else { return };
    order_restart(ctx, steps, primitive, start, out);
    order_migration(steps, primitive, start, out);
    order_probes(ctx, steps, primitive, start, out);
    order_auxiliary_steps(ctx, steps, primitive, start, out);
    if let Some(container) = ctx.config[primitive].container {
        // After its container in a group, it is the group's order that makes it follow.
        let parent =
            ctx.config[primitive].parent.filter(|&parent| Some(parent) == ctx.config[container].parent);
        let follows = container < primitive
            && parent.and_then(|rsc| ctx.config[rsc].as_group()).is_some_and(|group| group.ordered);
        out.link_all(steps.start(container), if follows { Kind::Sequence } else { Kind::Mandatory }, [start]);
        out.link_all(steps.stops(primitive), Kind::Demands, steps.stops(container));
        out.link_all(steps.stops(primitive), Kind::Sequence, steps.find(container, Task::MigrateTo));
        if ctx.config[primitive].connects.is_some() {
            out.link_all(steps.doing(container, Task::Probe), Kind::Sequence, steps.stops(primitive));
        } else {
            out.add_restart_dependency(container, primitive);
        }
    }
}

/// Demote, stop, start, promote. An active primitive cannot do one of stop and start without the other.
fn order_restart(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let demotes = steps.doing(primitive, Task::Change(Verb::Demote));
    let promote = steps.find(primitive, Task::Change(Verb::Promote));
    let restarts = steps[start].node.is_some()
        && steps[start].obstacle != Some(Obstacle::Frozen)
        && steps.find(primitive, Task::MigrateFrom).is_none();
    for stop in steps.stops(primitive) {
        out.link(stop, Kind::Sequence, start);
        out.imply([Required(stop), Blocked(stop)], Blocked(start));
        if restarts {
            out.imply([Required(stop)], Required(start));
            out.imply_any([Required(start), Blocked(start)], Required(stop));
        }
        out.link_all(demotes.clone(), Kind::Sequence, [stop]);
        for demote in demotes.clone().filter(|&demote| steps[demote].node == steps[stop].node) {
            out.imply([Required(stop)], Required(demote));
            out.imply([Blocked(demote)], Blocked(stop));
        }
    }
    if let Some(promote) = promote {
        // In a group the milestones keep the two apart.
        let in_group =
            ctx.config[primitive].parent.is_some_and(|parent| ctx.config[parent].as_group().is_some());
        out.link_all(demotes.filter(|_| !in_group).chain([start]), Kind::Sequence, [promote]);
        out.imply([Blocked(start)], Blocked(promote));
    }
}

/// If the migration is blocked, the primitive is stopped and started instead.
fn order_migration(steps: &Steps, primitive: ResourceIdx, start: StepIdx, out: &mut Precedences) {
    let Some(arrival) = steps.find(primitive, Task::MigrateFrom) else { return };
    if let Some(departure) = steps.find(primitive, Task::MigrateTo) {
        out.link(departure, Kind::Enables, arrival);
        out.imply([Blocked(arrival)], Blocked(departure));
        out.link_all(steps.doing(primitive, Task::Probe), Kind::Sequence, [departure]);
    }
    // Without the stop on the source, it would count as active on both nodes.
    out.imply_any(steps.stops(primitive).chain([start]).map(Blocked), Blocked(arrival));
    for step in steps.stops(primitive).chain([start]) {
        out.link(arrival, Kind::Sequence, step);
        out.imply([Blocked(arrival)], Required(step));
    }
}

/// Nothing starts before it is known to be active nowhere else.
fn order_probes(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let clone = ctx.config.clone_of(primitive).map(|(clone, _)| clone);
    let begin = clone.and_then(|clone| steps.milestone(clone, Verb::Start, Mark::Begin)).unwrap_or(start);
    let reload = steps.find(primitive, Task::Reload);
    for probe in steps.doing(primitive, Task::Probe) {
        out.link_all([probe], Kind::Sequence, [begin].into_iter().chain(reload));
        let may_be_blocked = steps[probe].obstacle.is_some()
            || steps[probe].node.is_some_and(|node| ctx.config[node].is_remote());
        if !may_be_blocked || ctx.config.bundle_of(primitive).is_some() {
            continue;
        }
        let clone_or_self = clone.unwrap_or(primitive);
        if !ctx.is_active(clone_or_self) {
            let starts = ctx.config.subtree(clone_or_self).flat_map(|rsc| steps.begin(rsc, Verb::Start));
            starts.for_each(|start| out.imply([Blocked(probe)], Blocked(start)));
            continue;
        }
        let inactive = ctx.config.primitives_of(clone_or_self).filter(|&other| !ctx.is_active(other));
        inactive
            .filter_map(|other| steps.start(other))
            .for_each(|start| out.imply_by_kind(probe, Kind::Enables, start));
    }
}

/// Monitors, cancels, reloads and cleanups.
fn order_auxiliary_steps(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let resource = &ctx.config[primitive];
    let promote = steps.find(primitive, Task::Change(Verb::Promote));
    let promote = promote.filter(|&promote| steps[promote].obstacle != Some(Obstacle::Unwanted));
    let is_for_stopped = |operation: u32| resource.operations[operation as usize].role == Some(Role::Stopped);
    for (at, step) in steps.of(primitive).take_while(|(_, step)| step.task != Task::Probe) {
        let on_same_node =
            |task| steps.doing(primitive, task).filter(|&other| steps[other].node == step.node);
        match step.task {
            Task::Monitor(operation) if is_for_stopped(operation) => {
                out.link_all(on_same_node(Task::Probe), Kind::Enables, [at]);
                out.link_all(on_same_node(Task::Change(Verb::Stop)), Kind::Mandatory, [at]);
            }
            // An unmanaged primitive keeps running, regardless of the resources that it depends on.
            Task::Monitor(_) if !ctx.observed[primitive].managed => {}
            Task::Monitor(_) => {
                out.link(start, Kind::Mandatory, at);
                out.link_all(promote, Kind::Enables, [at]);
                if promote.is_none() {
                    out.link_all(steps.begin(primitive, Verb::Demote), Kind::Enables, [at]);
                }
                out.link_all(on_same_node(Task::Reload), Kind::Triggers, [at]);
            }
            Task::Cancel(Recurring::Configured(operation)) if is_for_stopped(operation) => {
                out.link(at, Kind::Sequence, start);
            }
            Task::Cancel(Recurring::Configured(_)) => match promote {
                Some(promote) => out.link(at, Kind::Sequence, promote),
                None => out.link_all([at], Kind::Sequence, on_same_node(Task::Change(Verb::Demote))),
            },
            Task::Cancel(Recurring::Recorded { .. }) => {
                out.link_all(on_same_node(Task::Change(Verb::Stop)), Kind::Sequence, [at]);
            }
            Task::Reload => {
                // A restart brings the new parameters too.
                out.imply_any(steps.stops(primitive).map(Required), Blocked(at));
                out.link_all(
                    [at],
                    Kind::Sequence,
                    steps.stops(primitive).chain(on_same_node(Task::Change(Verb::Demote))),
                );
            }
            Task::Delete => {
                out.link_all(steps.stops(primitive), Kind::Sequence, [at]);
                out.link(at, Kind::Sequence, start);
            }
            Task::ClearFailures if resource.is_removed() => {
                out.link_all([at], Kind::Sequence, steps.stops(primitive));
            }
            _ => {}
        }
    }
}

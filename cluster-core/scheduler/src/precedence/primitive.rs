//! The order among the steps of one primitive, and between a primitive and its container.

use super::Fact::{Blocked, Required};
use super::{Kind, Precedences};
use crate::config::{ResourceIdx, Role};
use crate::plan::PlanContext;
use crate::steps::{Mark, Obstacle, Recurring, Step, StepIdx, Steps, Task, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, primitive: ResourceIdx, out: &mut Precedences) {
    let Some(start) = steps.start(primitive) else { return };
    order_restart(ctx, steps, primitive, start, out);
    order_migration(steps, primitive, start, out);
    order_probes(ctx, steps, primitive, start, out);
    order_auxiliary_steps(ctx, steps, primitive, start, out);
    if let Some(container) = ctx.config[primitive].container {
        order_with_container(ctx, steps, primitive, container, out);
    }
}

/// A primitive starts after its container, and stops before the container stops or migrates.
fn order_with_container(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    container: ResourceIdx,
    out: &mut Precedences,
) {
    let config = ctx.config;
    // If the primitive comes after its container in an ordered group, the group's order has the implications already.
    let common_parent = config[primitive].parent.filter(|&parent| Some(parent) == config[container].parent);
    let follows_in_group = container < primitive
        && common_parent.and_then(|parent| config[parent].as_group()).is_some_and(|group| group.ordered);
    let kind = if follows_in_group { Kind::Sequence } else { Kind::Mandatory };
    out.link_all(steps.start(container), kind, steps.start(primitive));
    out.link_all(steps.stops(primitive), Kind::Demands, steps.stops(container));
    out.link_all(steps.stops(primitive), Kind::Sequence, steps.find(container, Task::MigrateTo));
    if config[primitive].connects.is_some() {
        out.link_all(steps.doing(container, Task::Probe), Kind::Sequence, steps.stops(primitive));
    } else {
        out.add_restart_dependency(container, primitive);
    }
}

/// Orders the primitive's own changes of role: demote, stop, start, promote.
///
/// A stop that is required but blocked blocks the start, so that the primitive never runs twice. A stop needs the
/// demote on its node, and a promote needs the start.
fn order_restart(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let demotes = steps.doing(primitive, Task::Change(Verb::Demote));
    let promote = steps.find(primitive, Task::Change(Verb::Promote));
    // For a primitive that is placed, is not blocked and does not migrate, the stop and the start form a restart: if
    // it stops, it has to start again, and if its start is required or blocked, it has to stop.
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
        // In a group, the milestones already put the demote before the promote.
        let in_group =
            ctx.config[primitive].parent.is_some_and(|parent| ctx.config[parent].as_group().is_some());
        out.link_all(demotes.filter(|_| !in_group).chain([start]), Kind::Sequence, [promote]);
        out.imply([Blocked(start)], Blocked(promote));
    }
}

/// Orders the two halves of a live migration. If it is blocked, the primitive is stopped and started instead.
fn order_migration(steps: &Steps, primitive: ResourceIdx, start: StepIdx, out: &mut Precedences) {
    let Some(arrival) = steps.find(primitive, Task::MigrateFrom) else { return };
    if let Some(departure) = steps.find(primitive, Task::MigrateTo) {
        out.link(departure, Kind::Enables, arrival);
        out.imply([Blocked(arrival)], Blocked(departure));
        out.link_all(steps.doing(primitive, Task::Probe), Kind::Sequence, [departure]);
    }
    // Without the stop on the source, the primitive would count as active on both nodes.
    out.imply_any(steps.stops(primitive).chain([start]).map(Blocked), Blocked(arrival));
    for step in steps.stops(primitive).chain([start]) {
        out.link(arrival, Kind::Sequence, step);
        out.imply([Blocked(arrival)], Required(step));
    }
}

/// Orders the primitive's probes before its start, or before the start of its clone, and before its reload. A probe
/// may find the primitive active on another node, and then it must not start a second time.
fn order_probes(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let clone = ctx.config.clone_of(primitive).map(|(clone, _)| clone);
    let clone_start = clone.and_then(|clone| steps.milestone(clone, Verb::Start, Mark::Begin));
    let reload = steps.find(primitive, Task::Reload);
    for probe in steps.doing(primitive, Task::Probe) {
        out.link(probe, Kind::Sequence, clone_start.unwrap_or(start));
        out.link_all([probe], Kind::Sequence, reload);
        // Most probes cannot be blocked, and need no implications. One on a remote node depends on the connection.
        let may_be_blocked = steps[probe].obstacle.is_some()
            || steps[probe].node.is_some_and(|node| ctx.config[node].is_remote());
        if may_be_blocked && ctx.config.bundle_of(primitive).is_none() {
            block_starts_without_probe(ctx, steps, clone.unwrap_or(primitive), probe, out);
        }
    }
}

/// If the probe is blocked, nothing of the primitive or clone starts that is not active already.
fn block_starts_without_probe(
    ctx: PlanContext,
    steps: &Steps,
    rsc: ResourceIdx,
    probe: StepIdx,
    out: &mut Precedences,
) {
    if ctx.is_active(rsc) {
        let inactive = ctx.config.primitives_of(rsc).filter(|&primitive| !ctx.is_active(primitive));
        for start in inactive.filter_map(|primitive| steps.start(primitive)) {
            out.imply_by_kind(probe, Kind::Enables, start);
        }
    } else {
        for start in ctx.config.subtree(rsc).flat_map(|descendant| steps.begin(descendant, Verb::Start)) {
            out.imply([Blocked(probe)], Blocked(start));
        }
    }
}

/// Orders the primitive's recurring operations, cancels, reloads and cleanups relative to its changes of role.
fn order_auxiliary_steps(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    out: &mut Precedences,
) {
    let promote = steps.find(primitive, Task::Change(Verb::Promote));
    let promote = promote.filter(|&promote| steps[promote].obstacle != Some(Obstacle::Unwanted));
    // The probes come last, and have been ordered already.
    for (step, Step { task, .. }) in
        steps.of_resource(primitive).take_while(|(_, step)| step.task != Task::Probe)
    {
        let auxiliary = AuxiliaryStep { ctx, steps, primitive, start, promote, step };
        match *task {
            Task::Monitor(operation) => auxiliary.order_monitor(operation, out),
            Task::Cancel(recurring) => auxiliary.order_cancel(recurring, out),
            Task::Reload => auxiliary.order_reload(out),
            Task::Delete => {
                out.link_all(steps.stops(primitive), Kind::Sequence, [step]);
                out.link(step, Kind::Sequence, start);
            }
            Task::ClearFailures if ctx.config[primitive].is_removed() => {
                out.link_all([step], Kind::Sequence, steps.stops(primitive));
            }
            _ => {}
        }
    }
}

/// A step of a primitive that does not change its role.
struct AuxiliaryStep<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    primitive: ResourceIdx,
    start: StepIdx,
    /// `None` unless the primitive is chosen for promotion.
    promote: Option<StepIdx>,
    step: StepIdx,
}

impl AuxiliaryStep<'_> {
    /// A recurring operation begins once the primitive has reached the operation's role.
    fn order_monitor(&self, operation: u32, out: &mut Precedences) {
        let AuxiliaryStep { ctx, steps, primitive, start, promote, step } = *self;
        if self.is_for_stopped_role(operation) {
            out.link_all(self.on_same_node(Task::Probe), Kind::Enables, [step]);
            out.link_all(self.on_same_node(Task::Change(Verb::Stop)), Kind::Mandatory, [step]);
            return;
        }
        // An unmanaged primitive keeps running, regardless of the resources that it depends on.
        if !ctx.observed[primitive].managed {
            return;
        }
        out.link(start, Kind::Mandatory, step);
        match promote {
            Some(promote) => out.link(promote, Kind::Enables, step),
            None => out.link_all(steps.begin(primitive, Verb::Demote), Kind::Enables, [step]),
        }
        out.link_all(self.on_same_node(Task::Reload), Kind::Triggers, [step]);
    }

    /// A configured operation is cancelled before the primitive leaves the operation's role.
    fn order_cancel(&self, recurring: Recurring, out: &mut Precedences) {
        let AuxiliaryStep { start, promote, step, .. } = *self;
        match recurring {
            Recurring::Configured(operation) if self.is_for_stopped_role(operation) => {
                out.link(step, Kind::Sequence, start);
            }
            Recurring::Configured(_) => match promote {
                Some(promote) => out.link(step, Kind::Sequence, promote),
                None => out.link_all([step], Kind::Sequence, self.on_same_node(Task::Change(Verb::Demote))),
            },
            Recurring::Recorded { .. } => {
                out.link_all(self.on_same_node(Task::Change(Verb::Stop)), Kind::Sequence, [step]);
            }
        }
    }

    fn order_reload(&self, out: &mut Precedences) {
        let stops = self.steps.stops(self.primitive);
        // A restart brings the new parameters too, so it replaces the reload.
        out.imply_any(stops.clone().map(Required), Blocked(self.step));
        out.link_all([self.step], Kind::Sequence, stops.chain(self.on_same_node(Task::Change(Verb::Demote))));
    }

    /// Whether the operation at this position has `role=Stopped`.
    fn is_for_stopped_role(&self, operation: u32) -> bool {
        self.ctx.config[self.primitive].operations[operation as usize].role == Some(Role::Stopped)
    }

    /// The primitive's steps with this task on the node of the auxiliary step.
    fn on_same_node(&self, task: Task) -> impl Iterator<Item = StepIdx> + Clone {
        let steps = self.steps;
        let node = steps[self.step].node;
        steps.doing(self.primitive, task).filter(move |&other| steps[other].node == node)
    }
}

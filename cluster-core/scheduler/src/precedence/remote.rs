//! Orders the steps on a remote or guest node relative to its connection (Pacemaker Remote).

use super::{Kind, Precedences};
use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Reach, StepIdx, Steps, Task, Verb, may_probe};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    if !ctx.config.nodes.iter().any(|node| node.is_remote()) {
        return;
    }
    for node in ctx.config.node_indices() {
        order_around_unprobed_guest(ctx, steps, node, out);
    }
    for (at, step) in steps.iter() {
        let Some((primitive, node)) = step.resource.zip(step.node) else { continue };
        let Some(connection) = ctx.config[node].connection else { continue };
        match (step.task, ctx.config[node].container) {
            (Task::ClearFailures | Task::ClearHistory, _) => {}
            (_, Some(container)) => order_on_guest(ctx, steps, at, (connection, container), out),
            (_, None) => order_on_remote(ctx, steps, at, connection, out),
        }
        if step.task == Task::Change(Verb::Start) {
            stop_after_target_connects(ctx, steps, primitive, node, connection, out);
        }
    }
}

/// A guest that stops, or may be down, is not probed. Resources that may be active in it start elsewhere only after
/// its container has been stopped or probed.
fn order_around_unprobed_guest(ctx: PlanContext, steps: &Steps, node: NodeIdx, out: &mut Precedences) {
    let Some(container) = ctx.config[node].container else { return };
    let is_unseen = ctx.config.node_indices().all(|host| !ctx.observed[container].is_known_on(host));
    let probes = steps.doing(container, Task::Probe).filter(|_| is_unseen && ctx.target(container).is_some());
    let decisive_steps = steps.stops(container).filter(|&stop| steps[stop].need.is_required()).chain(probes);
    if decisive_steps.clone().next().is_none() {
        return;
    }
    let is_unknown = |primitive| {
        may_probe(ctx, primitive, node)
            && !ctx.is_known_on(primitive, node)
            && ctx.config.bundle_of(primitive).is_none()
    };
    let is_probed_there = |top| {
        let mut probes =
            ctx.config.primitives_of(top).flat_map(|primitive| steps.doing(primitive, Task::Probe));
        probes.any(|probe| steps[probe].node == Some(node))
    };
    for &top in ctx.config.top.iter().filter(|&&top| top != ctx.config.outermost(container)) {
        let goes_there = ctx.config[top].as_clone().is_none() && ctx.target(top) == Some(node);
        if !goes_there && ctx.config.primitives_of(top).any(is_unknown) && !is_probed_there(top) {
            out.link_all(decisive_steps.clone(), Kind::Sequence, steps.begin(top, Verb::Start));
        }
    }
}

/// Orders a step on a guest node relative to the guest's container and connection.
fn order_on_guest(
    ctx: PlanContext,
    steps: &Steps,
    at: StepIdx,
    (connection, container): (ResourceIdx, ResourceIdx),
    out: &mut Precedences,
) {
    let step = &steps[at];
    match step.task {
        Task::Change(Verb::Start | Verb::Promote) => {
            // A connection that is not placed is the nearer reason.
            let kind = if ctx.target(connection).is_some() { Kind::Mandatory } else { Kind::Sequence };
            out.link_all(steps.start(container), kind, [at]);
            out.link_all(steps.start(connection), Kind::Enables, [at]);
        }
        Task::Change(Verb::Stop | Verb::Demote) if step.implied || ctx.observed[container].failed => {}
        Task::Change(verb) => order_before_disconnect(steps, at, verb, connection, out),
        Task::Monitor(_) => out.link_all(steps.start(connection), Kind::Mandatory, [at]),
        Task::Cancel(_) => out.link_all(steps.start(connection), Kind::Sequence, [at]),
        _ => out.link_all(steps.start(connection), Kind::Enables, [at]),
    }
}

/// Orders a step on a remote node relative to the node's connection.
fn order_on_remote(
    ctx: PlanContext,
    steps: &Steps,
    at: StepIdx,
    connection: ResourceIdx,
    out: &mut Precedences,
) {
    let connect = steps.start(connection);
    match (steps[at].task, Reach::of(ctx, connection)) {
        (Task::Change(Verb::Start | Verb::Promote), _) => out.link_all(connect, Kind::Enables, [at]),
        (Task::Change(_), Reach::Never) => {}
        (Task::Change(_), Reach::Later) if !steps[at].implied => out.link_all(connect, Kind::Enables, [at]),
        (Task::Change(Verb::Stop), _) => order_before_disconnect(steps, at, Verb::Stop, connection, out),
        (Task::Change(Verb::Demote), _) => {}
        (Task::Monitor(_), _) => out.link_all(connect, Kind::Mandatory, [at]),
        _ if ctx.target(connection).is_none() && ctx.is_active(connection) => {
            out.link_all([at], Kind::Sequence, steps.stops(connection));
        }
        _ => out.link_all(connect, Kind::Enables, [at]),
    }
}

fn order_before_disconnect(
    steps: &Steps,
    at: StepIdx,
    verb: Verb,
    connection: ResourceIdx,
    out: &mut Precedences,
) {
    out.link_all([at], Kind::Sequence, steps.stops(connection));
    if let Some(primitive) = steps[at].resource.filter(|_| verb == Verb::Stop) {
        out.after_probes_of(primitive, steps.stops(connection));
    }
}

/// A primitive stays where it is until the node that it moves to is known to be reachable.
fn stop_after_target_connects(
    ctx: PlanContext,
    steps: &Steps,
    primitive: ResourceIdx,
    node: NodeIdx,
    connection: ResourceIdx,
    out: &mut Precedences,
) {
    if !ctx.observed[primitive].active.contains(&node) {
        out.link_all(steps.start(connection), Kind::Sequence, steps.stops(primitive));
    }
}

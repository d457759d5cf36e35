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
    for (index, step) in steps.iter() {
        let Some((primitive, node)) = step.resource.zip(step.node) else { continue };
        let Some(connection) = ctx.config[node].connection else { continue };
        // These cleanups change only the CIB, so they need no connection.
        if matches!(step.task, Task::ClearFailures | Task::ClearHistory) {
            continue;
        }
        let remote_step = RemoteStep { ctx, steps, step: index, primitive, connection };
        match ctx.config[node].container {
            Some(container) => remote_step.order_on_guest(container, out),
            None => remote_step.order_on_remote(out),
        }
        // A primitive stays where it is until the node that it moves to is known to be reachable.
        if step.task == Task::Change(Verb::Start) && !ctx.observed[primitive].active.contains(&node) {
            out.link_all(steps.start(connection), Kind::Sequence, steps.stops(primitive));
        }
    }
}

/// A guest that stops, or may be down, is not probed. Resources that may be active in it start elsewhere only after
/// its container has been stopped or probed.
fn order_around_unprobed_guest(ctx: PlanContext, steps: &Steps, guest: NodeIdx, out: &mut Precedences) {
    let Some(container) = ctx.config[guest].container else { return };
    let was_never_probed = ctx.config.node_indices().all(|host| !ctx.observed[container].is_known_on(host));
    let awaits_probes = was_never_probed && ctx.target(container).is_some();
    let probes = steps.doing(container, Task::Probe).filter(|_| awaits_probes);
    let stops = steps.stops(container).filter(|&stop| steps[stop].need.is_required());
    let container_steps = stops.chain(probes);
    if container_steps.clone().next().is_none() {
        return;
    }
    for &top in ctx.config.top.iter().filter(|&&top| top != ctx.config.outermost(container)) {
        let starts_in_guest = ctx.config[top].as_clone().is_none() && ctx.target(top) == Some(guest);
        if !starts_in_guest && stays_unknown_on(ctx, steps, top, guest) {
            out.link_all(container_steps.clone(), Kind::Sequence, steps.begin(top, Verb::Start));
        }
    }
}

/// Whether a primitive of the top-level resource may be active in the guest, and none of them is probed there.
fn stays_unknown_on(ctx: PlanContext, steps: &Steps, top: ResourceIdx, guest: NodeIdx) -> bool {
    let is_unknown = |primitive| may_probe(ctx, primitive, guest) && !ctx.is_known_on(primitive, guest);
    let is_probed =
        |primitive| steps.doing(primitive, Task::Probe).any(|probe| steps[probe].node == Some(guest));
    ctx.config[top].as_bundle().is_none()
        && ctx.config.primitives_of(top).any(is_unknown)
        && !ctx.config.primitives_of(top).any(is_probed)
}

/// A step of a primitive on a remote or guest node, with the connection to that node.
struct RemoteStep<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    step: StepIdx,
    primitive: ResourceIdx,
    connection: ResourceIdx,
}

impl RemoteStep<'_> {
    /// Orders a step on a guest node relative to the guest's container and connection.
    fn order_on_guest(&self, container: ResourceIdx, out: &mut Precedences) {
        let RemoteStep { ctx, steps, step, connection, .. } = *self;
        match steps[step].task {
            Task::Change(Verb::Start | Verb::Promote) => {
                // If the connection is not placed, the summary is to name it as the reason, and not the container.
                let kind = if ctx.target(connection).is_some() { Kind::Mandatory } else { Kind::Sequence };
                out.link_all(steps.start(container), kind, [step]);
                self.order_after_connect(Kind::Enables, out);
            }
            // The stop of the container takes the primitive down, without the connection.
            Task::Change(_) if steps[step].implied || ctx.observed[container].failed => {}
            Task::Change(_) => self.order_before_disconnect(out),
            // A new connection has no recurring operations, so they begin again.
            Task::Monitor(_) => self.order_after_connect(Kind::Mandatory, out),
            Task::Cancel(_) => self.order_after_connect(Kind::Sequence, out),
            _ => self.order_after_connect(Kind::Enables, out),
        }
    }

    /// Orders a step on a remote node relative to the node's connection.
    fn order_on_remote(&self, out: &mut Precedences) {
        let RemoteStep { ctx, steps, step, connection, .. } = *self;
        match steps[step].task {
            Task::Change(Verb::Start | Verb::Promote) => self.order_after_connect(Kind::Enables, out),
            Task::Change(verb) => match Reach::through(ctx, connection) {
                // Only fencing can take the primitive down.
                Reach::Never => {}
                Reach::Later if !steps[step].implied => self.order_after_connect(Kind::Enables, out),
                Reach::Later | Reach::Connected if verb == Verb::Stop => self.order_before_disconnect(out),
                // A demote comes before the stop anyway.
                Reach::Later | Reach::Connected => {}
            },
            // A new connection has no recurring operations, so they begin again.
            Task::Monitor(_) => self.order_after_connect(Kind::Mandatory, out),
            // The connection stops for good, so any other step has to use it before that.
            _ if ctx.target(connection).is_none() && ctx.is_active(connection) => {
                self.order_before_disconnect(out)
            }
            _ => self.order_after_connect(Kind::Enables, out),
        }
    }

    fn order_after_connect(&self, kind: Kind, out: &mut Precedences) {
        out.link_all(self.steps.start(self.connection), kind, [self.step]);
    }

    fn order_before_disconnect(&self, out: &mut Precedences) {
        let disconnects = self.steps.stops(self.connection);
        out.link_all([self.step], Kind::Sequence, disconnects.clone());
        if self.steps[self.step].task == Task::Change(Verb::Stop) {
            out.wait_for_probes(self.primitive, disconnects);
        }
    }
}

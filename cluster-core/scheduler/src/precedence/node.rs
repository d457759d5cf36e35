//! Orders the steps of nodes: fencing, unfencing, shutdown and the release of capacity.
//!
//! The rules are the tables [`OF_DEPARTING_NODE`] and [`ON_SAME_NODE`]; [`super::fencing`] has a third.
//! `docs/internals/scheduler.md` states them, under "Ordering rules".

use super::{Kind, Precedence, Precedences};
use crate::config::{NodeIdx, Requires, ResourceIdx};
use crate::observe::ChoreKind;
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Task, Verb, needs_unfencing};

/// The first element comes before the second, in the given kind of order, if the condition holds.
type Rule<T, Condition> = (T, T, Kind, Condition);

type NodeCondition = fn(&Departure) -> bool;
type StepCondition = fn(&PrimitiveStep) -> bool;

/// The rules for each node that is fenced or shut down. The DC goes last, because it runs the transition.
const OF_DEPARTING_NODE: [Rule<Selection, NodeCondition>; 7] = {
    use Kind::{Enables, Sequence};
    use Selection::*;
    [
        (Fence, ConnectionCleanup, Sequence, |_| true),
        // A guest is fenced along with its host, or else by stopping its container.
        (HostFence, Fence, Sequence, |_| true),
        (ContainerStops, Fence, Enables, |n| n.is_guest_fenced_alone() && n.has_active_container()),
        (ConnectionStops, Fence, Sequence, |n| n.is_guest_fenced_alone() && !n.has_active_container()),
        (Fence, NextFence, Sequence, |n| n.is_fenced_before_dc()),
        (Fence, DcDeparture, Sequence, |n| n.is_fenced_before_dc() && n.next_fence().is_none()),
        (Shutdown, DcShutdown, Sequence, |n| !n.is_dc()),
    ]
};

/// The rules between a step of a primitive and a step of the node on which it is done.
const ON_SAME_NODE: [Rule<Task, StepCondition>; 6] = {
    use Kind::{Enables, Sequence, Triggers};
    use Task::{Change, Probe, Shutdown, Unfence, Vacated};
    use Verb::{Start, Stop};
    [
        (Unfence, Probe, Sequence, |s| needs_unfencing(s.ctx, s.primitive)),
        (Unfence, Change(Start), Triggers, |s| needs_unfencing(s.ctx, s.primitive)),
        (Change(Stop), Unfence, Sequence, |s| s.uses_unfenced_device()),
        (Change(Stop), Vacated, Sequence, |s| s.takes_capacity() && s.is_active_on_node()),
        (Vacated, Change(Start), Sequence, |s| s.takes_capacity()),
        (Change(Stop), Shutdown, Enables, |s| !s.is_left_running()),
    ]
};

/// A set of steps, relative to a departing node. It is empty if the transition has no such step.
#[derive(Clone, Copy)]
enum Selection {
    Fence,
    Shutdown,
    /// The fencing of the node that runs a guest's container.
    HostFence,
    ContainerStops,
    ConnectionStops,
    /// The clearing of the connection's expired failures, which allows it to reconnect.
    ConnectionCleanup,
    /// The fencing that follows this node's when `concurrent-fencing` is off.
    NextFence,
    /// The fencing of the DC, or else its shutdown.
    DcDeparture,
    DcShutdown,
}

pub(super) fn lower(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    order_departures(ctx, steps, out);
    order_on_same_node(ctx, steps, out);
    order_migrations_after_vacating(ctx, steps, out);
}

fn order_departures(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    let departs =
        |&node: &NodeIdx| steps.of_node(node, Task::Fence).or(steps.of_node(node, Task::Shutdown)).is_some();
    for node in ctx.config.node_indices().filter(departs) {
        let departure = Departure { ctx, steps, node };
        for &(first, then, kind, applies) in &OF_DEPARTING_NODE {
            if applies(&departure) {
                out.link_all(departure.select(first), kind, departure.select(then));
            }
        }
    }
}

fn order_on_same_node(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    // Most transitions have no steps of nodes, and then the steps of primitives need not be visited.
    let occurs = |task| ctx.config.node_indices().any(|node| steps.of_node(node, task).is_some());
    for &(first, then, kind, applies) in &ON_SAME_NODE {
        let (node_task, primitive_task) = if first.is_of_node() { (first, then) } else { (then, first) };
        if !occurs(node_task) {
            continue;
        }
        for primitive in ctx.config.primitives() {
            for step in steps.doing(primitive, primitive_task) {
                if let Some(node) = steps[step].node
                    && applies(&PrimitiveStep { ctx, steps, step, primitive, node })
                    && let Some(node_step) = steps.of_node(node, node_task)
                {
                    let (before, after) =
                        if first.is_of_node() { (node_step, step) } else { (step, node_step) };
                    out.link(before, kind, after);
                }
            }
        }
    }
}

/// These waits are weak, because two primitives that swap nodes cannot both wait. The primitive placed last goes ahead.
fn order_migrations_after_vacating(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    let primitives = ctx.placement.order.iter().rev().copied();
    for primitive in primitives.filter(|primitive| steps.takes_capacity[primitive.index()]) {
        let vacated = ctx.target(primitive).and_then(|node| steps.of_node(node, Task::Vacated));
        let waits = vacated.zip(steps.find(primitive, Task::MigrateTo));
        out.weak_waits.extend(waits.map(|(before, after)| Precedence { before, after }));
    }
}

/// A node that is fenced or shut down.
#[derive(Clone, Copy)]
struct Departure<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    node: NodeIdx,
}

impl Departure<'_> {
    fn select(&self, selection: Selection) -> Vec<StepIdx> {
        let Departure { ctx, steps, node } = *self;
        let of_dc = |task| steps.of_node(ctx.observed.dc?, task);
        let stops = |primitive: Option<ResourceIdx>| {
            primitive.into_iter().flat_map(|primitive| steps.stops(primitive)).collect()
        };
        match selection {
            Selection::Fence => Vec::from_iter(steps.of_node(node, Task::Fence)),
            Selection::Shutdown => Vec::from_iter(steps.of_node(node, Task::Shutdown)),
            Selection::HostFence => Vec::from_iter(self.host_fence()),
            Selection::ContainerStops => stops(ctx.config[node].container),
            Selection::ConnectionStops => stops(ctx.config[node].connection),
            Selection::ConnectionCleanup => {
                let cleanup = ctx.observed.chores.iter().find(|cleanup| {
                    cleanup.kind == ChoreKind::ClearFailuresAfterFencing
                        && ctx.config[cleanup.unit].connects == Some(node)
                });
                cleanup
                    .into_iter()
                    .flat_map(|cleanup| steps.doing(cleanup.unit, Task::ClearFailures))
                    .collect()
            }
            Selection::NextFence => Vec::from_iter(self.next_fence()),
            Selection::DcDeparture => Vec::from_iter(of_dc(Task::Fence).or(of_dc(Task::Shutdown))),
            Selection::DcShutdown => Vec::from_iter(of_dc(Task::Shutdown)),
        }
    }

    fn is_dc(&self) -> bool {
        self.ctx.observed.dc == Some(self.node)
    }

    fn is_guest(&self) -> bool {
        self.ctx.config[self.node].container.is_some()
    }

    fn is_guest_fenced_alone(&self) -> bool {
        self.is_guest() && self.host_fence().is_none()
    }

    /// Guests are exempt from the order among fence actions, because no fence device is involved.
    fn is_fenced_before_dc(&self) -> bool {
        !self.is_dc() && !self.is_guest()
    }

    fn has_active_container(&self) -> bool {
        self.ctx.config[self.node].container.is_some_and(|container| self.ctx.is_active(container))
    }

    /// Only a host that precedes its guest in the order of nodes counts.
    fn host_fence(&self) -> Option<StepIdx> {
        let host = self.ctx.current(self.ctx.config[self.node].container?)?;
        self.steps.of_node(host, Task::Fence).filter(|_| host < self.node)
    }

    fn next_fence(&self) -> Option<StepIdx> {
        if self.ctx.config.settings.concurrent_fencing {
            return None;
        }
        let later = self.ctx.config.node_indices().skip(self.node.index() + 1);
        let mut later = later.filter(|&node| Departure { node, ..*self }.is_fenced_before_dc());
        later.find_map(|node| self.steps.of_node(node, Task::Fence))
    }
}

/// A step of a primitive, with the node on which it is done.
struct PrimitiveStep<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    step: StepIdx,
    primitive: ResourceIdx,
    node: NodeIdx,
}

impl PrimitiveStep<'_> {
    fn uses_unfenced_device(&self) -> bool {
        let resource = &self.ctx.config[self.primitive];
        resource.requires == Requires::Unfencing && !resource.is_fence_device()
    }

    fn takes_capacity(&self) -> bool {
        self.steps.takes_capacity[self.primitive.index()]
    }

    fn is_active_on_node(&self) -> bool {
        self.ctx.observed[self.primitive].active.contains(&self.node)
    }

    /// An unmanaged primitive does not hold up a shutdown, unless it is blocked and not in maintenance.
    fn is_left_running(&self) -> bool {
        let state = &self.ctx.observed[self.primitive];
        self.steps[self.step].need == Need::Never && (!state.blocked || state.maintenance)
    }
}

//! Orders the steps of nodes: fencing, unfencing, shutdown and the release of capacity.
//!
//! The rules are the tables [`OF_DEPARTING_NODE`] and [`ON_SAME_NODE`]; [`super::fencing`] has a third.
//! `docs/internals/scheduler.md` states them, under "Ordering rules".

use super::{Kind, Precedence, Precedences};
use crate::config::{NodeIdx, Requires, ResourceIdx};
use crate::observe::ChoreKind;
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Task, Verb, needs_unfencing};

/// If the rule applies to a departing node, the steps of `first` come before those of `then`.
struct DepartureRule {
    first: Selection,
    then: Selection,
    kind: Kind,
    applies: fn(&Departure) -> bool,
}

/// If the rule applies to a step of a primitive, `first` comes before `then`. One of the two is the task of that step,
/// and the other is a task of the node on which the step is done.
struct SameNodeRule {
    first: Task,
    then: Task,
    kind: Kind,
    applies: fn(&PrimitiveStep) -> bool,
}

/// The rules for each node that is fenced or shut down. The DC goes last, because it runs the transition.
const OF_DEPARTING_NODE: [DepartureRule; 7] = {
    use Kind::{Enables, Sequence};
    use Selection::*;
    [
        DepartureRule { first: Fence, then: ConnectionCleanup, kind: Sequence, applies: |_| true },
        // A guest is fenced along with its host, or else by stopping its container.
        DepartureRule { first: HostFence, then: Fence, kind: Sequence, applies: |_| true },
        DepartureRule {
            first: ContainerStops,
            then: Fence,
            kind: Enables,
            applies: |node| node.is_guest_fenced_alone() && node.has_active_container(),
        },
        DepartureRule {
            first: ConnectionStops,
            then: Fence,
            kind: Sequence,
            applies: |node| node.is_guest_fenced_alone() && !node.has_active_container(),
        },
        DepartureRule {
            first: Fence,
            then: NextFence,
            kind: Sequence,
            applies: |node| node.is_fenced_before_dc(),
        },
        DepartureRule {
            first: Fence,
            then: DcDeparture,
            kind: Sequence,
            applies: |node| node.is_fenced_before_dc() && node.next_fence().is_none(),
        },
        DepartureRule { first: Shutdown, then: DcShutdown, kind: Sequence, applies: |node| !node.is_dc() },
    ]
};

/// The rules between a step of a primitive and a step of the node on which it is done.
const ON_SAME_NODE: [SameNodeRule; 6] = {
    use Kind::{Enables, Sequence, Triggers};
    use Task::{Change, Probe, Shutdown, Unfence, Vacated};
    use Verb::{Start, Stop};
    [
        SameNodeRule { first: Unfence, then: Probe, kind: Sequence, applies: |step| step.needs_unfencing() },
        SameNodeRule {
            first: Unfence,
            then: Change(Start),
            kind: Triggers,
            applies: |step| step.needs_unfencing(),
        },
        SameNodeRule {
            first: Change(Stop),
            then: Unfence,
            kind: Sequence,
            applies: |step| step.uses_unfenced_device(),
        },
        SameNodeRule {
            first: Change(Stop),
            then: Vacated,
            kind: Sequence,
            applies: |step| step.takes_capacity() && step.is_active_on_node(),
        },
        SameNodeRule {
            first: Vacated,
            then: Change(Start),
            kind: Sequence,
            applies: |step| step.takes_capacity(),
        },
        SameNodeRule {
            first: Change(Stop),
            then: Shutdown,
            kind: Enables,
            applies: |step| !step.is_left_running(),
        },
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
        for &DepartureRule { first, then, kind, applies } in &OF_DEPARTING_NODE {
            if applies(&departure) {
                out.link_all(departure.select(first), kind, departure.select(then));
            }
        }
    }
}

fn order_on_same_node(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    // Most transitions have no steps of nodes, and then the steps of primitives need not be visited.
    let occurs = |task| ctx.config.node_indices().any(|node| steps.of_node(node, task).is_some());
    for &SameNodeRule { first, then, kind, applies } in &ON_SAME_NODE {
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

/// A live migration waits until its target is vacated. These waits are weak, because two primitives that swap nodes
/// cannot both wait. The primitive that was placed last goes ahead.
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
            Selection::ConnectionCleanup => self.connection_cleanups(),
            Selection::NextFence => Vec::from_iter(self.next_fence()),
            Selection::DcDeparture => Vec::from_iter(of_dc(Task::Fence).or(of_dc(Task::Shutdown))),
            Selection::DcShutdown => Vec::from_iter(of_dc(Task::Shutdown)),
        }
    }

    fn connection_cleanups(&self) -> Vec<StepIdx> {
        let Departure { ctx, steps, node } = *self;
        let chore = ctx.observed.chores.iter().find(|chore| {
            chore.kind == ChoreKind::ClearFailuresAfterFencing
                && ctx.config[chore.unit].connects == Some(node)
        });
        chore.into_iter().flat_map(|chore| steps.doing(chore.unit, Task::ClearFailures)).collect()
    }

    fn is_dc(&self) -> bool {
        self.ctx.observed.dc == Some(self.node)
    }

    fn is_guest(&self) -> bool {
        self.ctx.config[self.node].container.is_some()
    }

    /// Whether the node is a guest that is not fenced along with its host.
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

    /// The fencing of a guest's host. To reproduce Pacemaker's transitions, it counts only if the host precedes its
    /// guest in the order of nodes.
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
    fn needs_unfencing(&self) -> bool {
        needs_unfencing(self.ctx, self.primitive)
    }

    /// Whether the primitive has `requires=unfencing`, and is not a fence device itself.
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

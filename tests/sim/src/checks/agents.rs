//! Checks which operations may run, and that a resource is active on only one node (S1, S2, S5, S8, S13).

use super::{Checks, Exemption};
use crate::machine::machine_index;
use crate::topics::arrangements;
use crate::world::World;
use rhapsody_node::membership::view::View;
use rhapsody_node::{Node, Operation};

impl Checks {
    /// Checks, directly before its agent runs, that an operation is allowed.
    pub(crate) fn before_operation(world: &mut World, m: usize, operation: &Operation) {
        if operation.resource.class != "ocf" {
            return;
        }
        let activates = matches!(operation.task.as_str(), "start" | "promote");
        let description = format!("{} {} on n{}", operation.task, operation.resource.id, m + 1);
        if activates {
            check_activation(world, m, operation, &description);
        }
        let is_recurring_monitor = operation.task == "monitor" && operation.interval_ms > 0;
        if is_recurring_monitor {
            Self::count(world, "S13");
            if world.machines[m].stopped.contains(&operation.resource.id) {
                Self::fail(world, format!("S13: {description}, where the cluster has stopped it"));
            }
        }
        if activates || operation.task == "stop" {
            Self::crash_is_not_the_cause(world, description);
        }
    }

    /// S1: a resource that the operation makes active on machine `m` is active on no other.
    pub(crate) fn becomes_active(world: &mut World, m: usize, rsc: &str, operation: &Operation) {
        if arrangements::is_clone(rsc) {
            return;
        }
        Self::count(world, "S1");
        for other in (0..world.plan.nodes).filter(|other| *other != m) {
            let machine = &world.machines[other];
            if machine.powered && machine.active.contains(rsc) && !may_run_twice(world, (m, other), operation)
            {
                Self::fail(world, format!("S1: {rsc} is active on n{} and n{}", m + 1, other + 1));
            }
        }
    }
}

/// Checks that a start or a promotion is of the current view (S5), and has quorum if the policy needs it (S2).
fn check_activation(world: &mut World, m: usize, operation: &Operation, description: &str) {
    Checks::count(world, "S5");
    let belief = world.machines[m].node().map(Node::belief);
    let view = belief.as_ref().and_then(|belief| belief.view.as_ref()).map(|view| view.id.counter);
    // The operation may also be from a view that the node left, or entered and left, in this same step.
    if view != Some(operation.view) && world.checks.view_before > operation.view {
        Checks::fail(
            world,
            format!("S5: {description} of view {}, but the view is {view:?}", operation.view),
        );
    }
    if world.checks.machines[m].needs_new_view {
        Checks::fail(world, format!("S5: {description} after a long pause, without a new view"));
    }
    Checks::count(world, "S2");
    let is_own = |view: &View| {
        // An order from a view with quorum is carried out.
        view.quorum.quorate
            || operation.view < view.id.counter
            || has_run_in(world, view, &operation.resource.id)
    };
    let recovers_own_resource = world.plan.policy == "freeze"
        && belief.as_ref().and_then(|belief| belief.view.as_ref()).is_some_and(is_own);
    let exemptions = [
        (Exemption::QuorumIsIgnored, world.checks.ignores_quorum),
        (Exemption::FrozenPartitionRecovers, recovers_own_resource),
        (Exemption::UnpromotedInstanceStays, arrangements::stays_unpromoted(world, operation)),
    ];
    if view.is_some() && belief.is_some_and(|belief| !belief.quorate) && !Checks::is_waived(world, exemptions)
    {
        Checks::fail(world, format!("S2: {description} without quorum"));
    }
}

/// Whether a member runs the resource, or has stopped it since its boot.
fn has_run_in(world: &World, view: &View, rsc: &str) -> bool {
    let mut members = view.members.keys().map(|id| &world.machines[machine_index(*id)]);
    members.any(|machine| machine.active.contains(rsc) || machine.stopped.contains(rsc))
}

/// Whether the node on machine `m` lacks the means to know that a resource runs on the `other`.
fn may_run_twice(world: &mut World, (m, other): (usize, usize), operation: &Operation) -> bool {
    let checks = &world.checks;
    let is_lost = checks.splits.are_apart(m, other, operation.view);
    let exemptions = [
        (Exemption::FencingIsOff, !checks.fencing && is_lost),
        (Exemption::QuorumIsIgnoredByMany, checks.ignores_quorum && world.plan.nodes > 2 && is_lost),
        (Exemption::FencingWasFalse, [m, other].iter().any(|m| checks.falsely_fenced.contains_key(m))),
    ];
    Checks::is_waived(world, exemptions)
}

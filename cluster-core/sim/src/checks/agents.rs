//! Checks which operations may run, and that a resource is active on only one node (S1, S5, S8).

use super::Checks;
use crate::topics::arrangements;
use crate::world::World;
use rhapsody_node::Operation;

impl Checks {
    /// Called directly before an agent runs.
    pub fn before_operation(world: &mut World, m: usize, operation: &Operation) {
        if operation.resource.class != "ocf" {
            return;
        }
        let activates = matches!(operation.task.as_str(), "start" | "promote");
        let description = format!("{} {} on n{}", operation.task, operation.resource.id, m + 1);
        if activates {
            let belief = world.machines[m].process.as_ref().map(|process| process.node().belief());
            let view = belief.as_ref().and_then(|belief| belief.view.as_ref()).map(|view| view.id.counter);
            // The operation may also be from a view that the node left, or entered and left, in this same step.
            if view != Some(operation.view) && world.checks.view_before > operation.view {
                Self::fail(
                    world,
                    format!("S5: {description} of view {}, but the view is {view:?}", operation.view),
                );
            }
            if world.checks.needs_new_view[m] {
                Self::fail(world, format!("S5: {description} after a long pause, without a new view"));
            }
            let has_view = belief.as_ref().is_some_and(|belief| belief.view.is_some());
            let may_start =
                !world.checks.starts_need_quorum || arrangements::stays_unpromoted(world, operation);
            if !may_start && has_view && belief.is_some_and(|belief| !belief.quorate) {
                Self::fail(world, format!("S2: {description} without quorum"));
            }
        }
        let is_recurring_monitor = operation.task == "monitor" && operation.interval_ms > 0;
        if is_recurring_monitor && world.machines[m].stopped.contains(&operation.resource.id) {
            Self::fail(world, format!("S13: {description}, where the cluster has stopped it"));
        }
        let changes_state = activates || operation.task == "stop";
        if changes_state && (world.checks.had_final_crash || Self::undisturbed(world, world.now)) {
            Self::fail(world, format!("S8: {description} because of the crash of a process"));
        }
    }

    /// S1: a resource is active on at most one node.
    pub fn becomes_active(world: &mut World, m: usize, rsc: &str) {
        // More than two nodes that ignore quorum cannot be safe, and the user is warned about that setting.
        let is_unsafe_config = world.checks.ignores_quorum && world.plan.nodes > 2;
        let falsely_fenced = &world.checks.falsely_fenced;
        let is_clone = arrangements::is_clone(rsc);
        // A falsely fenced node brings outdated knowledge into its view, such as that a node is off which is running
        // again.
        let view = world.machines[m].process.as_ref().and_then(|process| process.node().belief().view);
        let is_misled = view
            .is_some_and(|view| view.ids().iter().any(|id| falsely_fenced.contains_key(&(*id as usize - 1))));
        if !world.checks.fencing
            || falsely_fenced.contains_key(&m)
            || is_misled
            || is_unsafe_config
            || is_clone
        {
            return;
        }
        let others: Vec<usize> = (0..world.plan.nodes)
            .filter(|other| {
                *other != m && world.machines[*other].powered && !falsely_fenced.contains_key(other)
            })
            .filter(|other| world.machines[*other].active.contains(rsc))
            .collect();
        for other in others {
            Self::fail(world, format!("S1: {rsc} is active on n{} and n{}", m + 1, other + 1));
        }
    }
}

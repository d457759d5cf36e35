//! Checks which operations may run, and that a resource is active on only one node (S1, S5, S8).

use super::Checks;
use crate::topics::arrangements;
use crate::world::World;
use rhapsody_node::Operation;

impl Checks {
    /// Called directly before an agent runs.
    pub fn executes(world: &mut World, m: usize, operation: &Operation) {
        if operation.resource.class != "ocf" {
            return;
        }
        let activates = matches!(operation.task.as_str(), "start" | "promote");
        let what = format!("{} {} on n{}", operation.task, operation.resource.id, m + 1);
        if activates {
            let belief = world.machines[m].process.as_ref().map(|p| p.node().belief());
            let view = belief.as_ref().and_then(|b| b.view.as_ref()).map(|v| v.id.counter);
            // The operation may also be from a view that the node left, or entered and left, in this same step.
            if view != Some(operation.view) && world.checks.view_before > operation.view {
                Self::fail(world, format!("S5: {what} of view {}, but the view is {view:?}", operation.view));
            }
            if world.checks.late[m] {
                Self::fail(world, format!("S5: {what} after a standstill, without a new view"));
            }
            let after = belief.as_ref().is_some_and(|b| b.view.is_some());
            let may = !world.checks.no_starts || arrangements::stays_unpromoted(world, operation);
            if !may && after && belief.is_some_and(|b| !b.quorate) {
                Self::fail(world, format!("S2: {what} without quorum"));
            }
        }
        let is_watched = operation.task == "monitor" && operation.interval_ms > 0;
        if is_watched && world.machines[m].stopped.contains(&operation.resource.id) {
            Self::fail(world, format!("S13: {what}, where the cluster has stopped it"));
        }
        let acts = activates || operation.task == "stop";
        if acts && (world.checks.crashed_last || Self::undisturbed(world, world.now)) {
            Self::fail(world, format!("S8: {what} because of the crash of a process"));
        }
    }

    /// S1: a resource is active on at most one node.
    pub fn becomes_active(world: &mut World, m: usize, rsc: &str) {
        // More than two nodes that ignore quorum cannot be safe, and the user is warned about that setting.
        let is_unsafe_config = world.checks.ignore && world.plan.nodes > 2;
        let falsely_fenced = &world.checks.falsely_fenced;
        let everywhere = arrangements::is_clone(rsc);
        // A falsely fenced node brings outdated knowledge into its view, such as that a node is off which is running
        // again.
        let view = world.machines[m].process.as_ref().and_then(|process| process.node().belief().view);
        let is_misled = view
            .is_some_and(|view| view.ids().iter().any(|id| falsely_fenced.contains_key(&(*id as usize - 1))));
        if !world.checks.fencing
            || falsely_fenced.contains_key(&m)
            || is_misled
            || is_unsafe_config
            || everywhere
        {
            return;
        }
        let others: Vec<usize> = (0..world.plan.nodes)
            .filter(|o| *o != m && world.machines[*o].powered && !falsely_fenced.contains_key(o))
            .filter(|o| world.machines[*o].active.contains(rsc))
            .collect();
        for other in others {
            Self::fail(world, format!("S1: {rsc} is active on n{} and n{}", m + 1, other + 1));
        }
    }
}

//! What agents may be asked to do, and that a resource has one owner (S1, S5, S8).

use super::Checks;
use crate::topics::arrangements;
use crate::world::World;
use rhapsody_node::Operation;

impl Checks {
    /// Directly before an agent runs.
    pub fn executes(world: &mut World, m: usize, operation: &Operation) {
        if operation.resource.class != "ocf" {
            return;
        }
        let rises = matches!(operation.task.as_str(), "start" | "promote");
        let what = format!("{} {} on n{}", operation.task, operation.resource.id, m + 1);
        if rises {
            let belief = world.machines[m].process.as_ref().map(|p| p.node().belief());
            let view = belief.as_ref().and_then(|b| b.view.as_ref()).map(|v| v.id.counter);
            // Or ordered in the view that the same input made it leave, or enter and leave.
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
        let acts = rises || operation.task == "stop";
        if acts && (world.checks.crashed_last || Self::undisturbed(world, world.now)) {
            Self::fail(world, format!("S8: {what} because of the crash of a process"));
        }
    }

    /// S1.
    pub fn becomes_active(world: &mut World, m: usize, rsc: &str) {
        // More than two nodes that ignore quorum cannot be safe, and whoever asks for that is told so.
        let unsafe_by_order = world.checks.ignore && world.plan.nodes > 2;
        let lied = &world.checks.lied;
        let everywhere = arrangements::is_clone(rsc);
        // Who was not fenced after all brings what it knew before: that a node is off which has long been back.
        let view = world.machines[m].process.as_ref().and_then(|process| process.node().belief().view);
        let is_misled =
            view.is_some_and(|view| view.ids().iter().any(|id| lied.contains_key(&(*id as usize - 1))));
        if !world.checks.fencing || lied.contains_key(&m) || is_misled || unsafe_by_order || everywhere {
            return;
        }
        let others: Vec<usize> = (0..world.plan.nodes)
            .filter(|o| *o != m && world.machines[*o].powered && !lied.contains_key(o))
            .filter(|o| world.machines[*o].active.contains(rsc))
            .collect();
        for other in others {
            Self::fail(world, format!("S1: {rsc} is active on n{} and n{}", m + 1, other + 1));
        }
    }
}

//! Models the agent of the promotable clone.

use super::{CRASHED, PROMOTABLE, PROMOTED, PROMOTION_SCORE, checks, notifications, stops};
use crate::checks::Checks;
use crate::machine::Machine;
use crate::world::{GENERIC_ERROR, World};
use rhapsody_node::Operation;
use rhapsody_protocol::Request;
use rhapsody_scheduler::observe::rc;

/// The promotion score on the first machine. Each further machine has one less.
const FIRST_SCORE: usize = 10;
/// The interval at which the agent tries to set its score while no node process is running.
const SCORE_RETRY_MS: u64 = 1000;

/// Called directly before any agent runs. Checks the order of operations (S10), and begins a promotion.
pub(crate) fn before_operation(world: &mut World, m: usize, operation: &Operation) {
    checks::keeps_order_of_group(world, m, operation);
    checks::keeps_order_constraints(world, m, operation);
    stops::keeps_order_across_machines(world, m, operation);
    let has_crashed = world.machines[m].active.contains(CRASHED);
    if operation.resource.id == PROMOTABLE && operation.task == "promote" && !has_crashed {
        if !world.machines[m].active.contains(PROMOTABLE) {
            Checks::fail(
                world,
                format!("S10: {PROMOTABLE} is promoted on n{}, where it does not run", m + 1),
            );
        }
        world.machines[m].active.insert(PROMOTED.to_owned());
        Checks::becomes_active(world, m, PROMOTED, operation);
    }
}

/// Applies a successful operation to the promoted role. Returns an exit code that replaces 0, if any.
pub fn apply_success(machine: &mut Machine, operation: &Operation) -> Option<i32> {
    if operation.resource.id != PROMOTABLE {
        return None;
    }
    match operation.task.as_str() {
        "demote" => {
            machine.active.remove(PROMOTED);
            None
        }
        "start" | "stop" => {
            machine.active.remove(CRASHED);
            if operation.task == "stop" {
                machine.active.remove(PROMOTED);
            }
            None
        }
        "promote" if machine.active.contains(CRASHED) => Some(GENERIC_ERROR),
        "monitor" if machine.active.contains(PROMOTED) => Some(rc::PROMOTED),
        _ => None,
    }
}

/// Called when the result of a successful operation is queued. After its start, the agent sets its promotion score.
pub(crate) fn after_success(world: &mut World, m: usize, operation: &Operation) {
    match (operation.resource.id.as_str(), operation.task.as_str()) {
        (PROMOTABLE, "start") => set_score(world, m),
        (PROMOTABLE, "promote") => notifications::on_promoted(world, m, operation),
        _ => {}
    }
}

pub(crate) fn replica_score(m: usize) -> usize {
    FIRST_SCORE - m
}

/// Retries while no node process is running, much as real agents set the score at each monitor.
fn set_score(world: &mut World, m: usize) {
    if world.machines[m].process.is_some() {
        let (name, value) = (PROMOTION_SCORE.to_owned(), Some(replica_score(m).to_string()));
        world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
    } else if world.machines[m].active.contains(PROMOTABLE) {
        world.later(SCORE_RETRY_MS, move |world| {
            if world.machines[m].active.contains(PROMOTABLE) {
                set_score(world, m);
            }
        });
    }
}

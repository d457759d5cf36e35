//! Checks that no failing action is retried without backoff (L3).

use super::Checks;
use super::waits::label;
use crate::world::World;
use rhapsody_node::Operation;

/// The period over which the failures of an action are counted.
const WINDOW_MS: u64 = 4000;
/// Backoff allows six attempts in the window. New views and cleanups reset the backoff, so the limit is higher.
const ATTEMPTS_MAX: usize = 16;

impl Checks {
    /// Called when an agent has returned an error.
    pub(crate) fn action_failed(world: &mut World, m: usize, operation: &Operation) {
        Self::count(world, "L3");
        let action = format!("{} on n{}", label(operation), m + 1);
        world.checks.operation_failed(world.now, operation);
        let times = world.checks.failed_at.entry(action.clone()).or_default();
        times.retain(|at| world.now < at + WINDOW_MS);
        times.push(world.now);
        if times.len() > ATTEMPTS_MAX {
            Self::fail(
                world,
                format!("L3: {action} has failed more than {ATTEMPTS_MAX} times in {WINDOW_MS} ms"),
            );
        }
    }
}

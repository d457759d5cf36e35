//! No failing action is retried without backoff (L3).

use super::Checks;
use crate::world::World;
use rhapsody_node::Operation;

/// Backoff allows six attempts in this time. New views and cleanups reset it, so the limit is higher.
const WINDOW_MS: u64 = 4000;
const ATTEMPTS_MAX: usize = 16;

impl Checks {
    /// Called when an agent has returned an error.
    pub fn action_failed(world: &mut World, m: usize, operation: &Operation) {
        let notification = ["type", "operation"]
            .iter()
            .filter_map(|field| operation.params.get(&format!("CRM_meta_notify_{field}")));
        let words: Vec<&str> = [&operation.task, &operation.resource.id]
            .into_iter()
            .chain(notification)
            .map(String::as_str)
            .collect();
        let action = format!("{} on n{}", words.join(" "), m + 1);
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

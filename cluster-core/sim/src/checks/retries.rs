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
        let notice = ["type", "operation"]
            .iter()
            .filter_map(|part| operation.params.get(&format!("CRM_meta_notify_{part}")));
        let words: Vec<&str> =
            [&operation.task, &operation.resource.id].into_iter().chain(notice).map(String::as_str).collect();
        let what = format!("{} on n{}", words.join(" "), m + 1);
        let times = world.checks.failed_at.entry(what.clone()).or_default();
        times.retain(|at| world.now < at + WINDOW_MS);
        times.push(world.now);
        if times.len() > ATTEMPTS_MAX {
            Self::fail(
                world,
                format!("L3: {what} has failed more than {ATTEMPTS_MAX} times in {WINDOW_MS} ms"),
            );
        }
    }
}

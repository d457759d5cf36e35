//! Checks that the crash of a node process stops and starts no resource (S8). There are two checks:
//!
//! - No resource starts or stops shortly after a crash. This applies only if the crash is the only recent fault,
//!   because another fault may be a good reason for a start or a stop.
//! - The restarted process has the same state for each resource as the one that crashed, and so has no reason to act.
//!   This does not depend on other faults.

use super::{Checks, idle};
use crate::world::World;
use rhapsody_node::{Node, Tended};
use std::collections::BTreeSet;

/// Starts and stops are attributed to a crash until this long after the restart.
const OBSERVED_MS: u64 = 3000;
/// A fault that has ended less than this long before a crash may still have effects.
const EARLIER_FAULT_MS: u64 = 6_000;
/// The cluster must have been settled for longer than this before the crash.
const SETTLED_BEFORE_MS: u64 = 500;

impl Checks {
    /// Records a crash after which the process restarts within `restart_ms`. S8 covers only quick restarts.
    pub fn process_crashed(&mut self, m: usize, now: u64, restart_ms: u64, token_ms: u64) {
        if restart_ms < token_ms / 2 {
            self.crashes.push((m, now..now + restart_ms + OBSERVED_MS));
        }
    }

    /// Whether a process of a settled cluster has just crashed, and that is the only recent fault.
    pub(super) fn crash_is_only_fault(&self, now: u64) -> bool {
        let Some((_, observed)) = self.crashes.iter().find(|(_, observed)| observed.contains(&now)) else {
            return false;
        };
        let crashed_at = observed.start;
        let recent_faults = self
            .faults
            .iter()
            .filter(|fault| fault.start <= now && fault.end + EARLIER_FAULT_MS > crashed_at);
        // The crash itself is one of the faults.
        recent_faults.count() == 1
            && self.settled_since.is_some_and(|since| since + SETTLED_BEFORE_MS < crashed_at)
    }

    /// Called before the crash that ends a run. From then on every start and stop is a violation of S8, unless the
    /// cluster has a reason of its own for one: a shutdown, a running stop, or an action that is due.
    pub fn final_crash(world: &mut World, m: usize) {
        // The crash cancels a blocked shutdown, so resources may start again.
        let has_shutdown = world.machines[m].node().is_some_and(knows_of_shutdown);
        // If a process dies right after it has reported a failed stop, the stop is repeated without the DC's
        // knowledge.
        let mut running = world.machines.iter().flat_map(|machine| machine.running.values());
        let is_stopping = running.any(|running| running.operation.task == "stop");
        world.checks.had_final_crash = !has_shutdown
            && !is_stopping
            && world.dc().is_some_and(|dc| idle::pending_actions(world, dc).is_empty());
        world.checks.settled_since = None;
    }

    /// Checks, directly after a node process has started, that it has the resource states of the one that crashed. If
    /// that one died within a step, the states from before the step are accepted too. Resources that were or are busy
    /// are skipped.
    pub fn state_survives_crash(world: &mut World, m: usize) {
        let before = std::mem::take(&mut world.machines[m].states_at_crash);
        // Without a crash there is nothing to compare. A node that is declared fenced is skipped too, because each of
        // its processes disregards a failed stop in order to retry it, which changes the state on purpose.
        if before.is_empty() || world.checks.falsely_fenced.contains_key(&m) {
            return;
        }
        let Some(after) = world.machines[m].node().map(Node::tended) else { return };
        let absent = Tended::default();
        let ids: BTreeSet<&String> = before.iter().chain([&after]).flat_map(|states| states.keys()).collect();
        for id in ids {
            let current = after.get(id).unwrap_or(&absent);
            let previous: Vec<&Tended> =
                before.iter().map(|states| states.get(id).unwrap_or(&absent)).collect();
            if !current.is_busy && previous.iter().all(|previous| !previous.is_busy && *previous != current) {
                Self::fail(
                    world,
                    format!("S8: a crash on n{} has changed {id} from {previous:?} to {current:?}", m + 1),
                );
            }
        }
    }
}

/// Whether the node's CIB has a `shutdown` attribute of any node.
fn knows_of_shutdown(node: &Node) -> bool {
    let cib = node.cib();
    cib.descendants(cib.root()).any(|element| cib.attr(element, "name") == Some("shutdown"))
}

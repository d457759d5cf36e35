//! Checks that a restarted node process resumes the state of the previous one (S8).
//!
//! Among other faults, a stop cannot be attributed to a crash. But a crash that leaves the node's state of each
//! resource unchanged cannot cause a stop. That can be checked at every crash, whatever other faults are active.

use super::Checks;
use crate::world::World;
use rhapsody_node::Tended;
use std::collections::BTreeSet;

impl Checks {
    /// Called directly after a node process has started.
    pub fn state_survives_crash(world: &mut World, m: usize) {
        let machine = &mut world.machines[m];
        let before = std::mem::take(&mut machine.states_at_crash);
        // A node that is declared fenced ignores a failed stop in order to retry it. Its next process does so again.
        let is_checked = !before.is_empty() && !world.checks.falsely_fenced.contains_key(&m);
        let Some(process) = machine.process.as_ref().filter(|_| is_checked) else { return };
        let (after, absent) = (process.node().tended(), Tended::default());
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

//! A new node process goes on where the last one ended (S8).
//!
//! Amid other faults nobody can say what a stop came of. But if a crash changes nothing of what a node knows and does,
//! no stop comes of it: that is judged at every crash, whatever else goes wrong.

use super::Checks;
use crate::world::World;
use rhapsody_node::Tended;
use std::collections::BTreeSet;

impl Checks {
    /// Directly after its start.
    pub fn goes_on(world: &mut World, m: usize) {
        let machine = &mut world.machines[m];
        let before = std::mem::take(&mut machine.tended);
        // Who is declared fenced pretends that a stop has not failed, to try it again; its next process does so again.
        let is_judged = !before.is_empty() && !world.checks.lied.contains_key(&m);
        let Some(process) = machine.process.as_ref().filter(|_| is_judged) else { return };
        let (now, nothing) = (process.node().tended(), Tended::default());
        let ids: BTreeSet<&String> = before.iter().chain([&now]).flat_map(|all| all.keys()).collect();
        for id in ids {
            let is = now.get(id).unwrap_or(&nothing);
            let was: Vec<&Tended> = before.iter().map(|all| all.get(id).unwrap_or(&nothing)).collect();
            if !is.is_busy && was.iter().all(|was| !was.is_busy && *was != is) {
                Self::fail(
                    world,
                    format!("S8: a crash on n{} has changed {id} from {was:?} to {is:?}", m + 1),
                );
            }
        }
    }
}

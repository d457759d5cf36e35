//! Checks that the cluster settles with all resources running once the faults have ended (L1).

use super::Checks;
use crate::world::World;

impl Checks {
    /// L1: all nodes are members of the same view and agree, and each resource runs exactly once.
    pub fn settled(world: &World) -> Result<(), String> {
        let mut first: Option<rhapsody_node::Belief> = None;
        for (m, machine) in world.machines.iter().enumerate() {
            let Some(process) = &machine.process else { return Err(format!("n{} is down", m + 1)) };
            let belief = process.node().belief();
            let Some(view) = &belief.view else { return Err(format!("n{} is in no view", m + 1)) };
            if view.members.len() != world.plan.nodes {
                return Err(format!("n{} is in view {} of {:?}", m + 1, view.id, view.members.keys()));
            }
            if !belief.quorate {
                return Err(format!("n{} is not quorate", m + 1));
            }
            if let Some(first) = &first {
                if first.view != belief.view || first.digest != belief.digest || first.config != belief.config
                {
                    return Err(format!("n{} and n1 differ: {:?} {:?}", m + 1, first.config, belief.config));
                }
                if first.corosync != belief.corosync {
                    return Err(format!("n{} has another corosync.conf: {}", m + 1, belief.corosync));
                }
            }
            if let Some(rsc) = machine.half_started.intersection(&machine.active).next() {
                return Err(format!("the start of {rsc} on n{} has timed out", m + 1));
            }
            let unsent = process.node().untold();
            if !unsent.is_empty() {
                return Err(format!("n{} has unsent status: {unsent:?}", m + 1));
            }
            let cib = process.node().configuration();
            let mut listed = cib.nodes().into_iter().flat_map(|nodes| cib.children(nodes));
            if !listed.any(|node| cib.attr(node, "uname") == Some(&machine.name)) {
                return Err(format!("n{} is not listed in the CIB", m + 1));
            }
            if view.dc == machine.id && !belief.idle {
                return Err(format!("n{} has work to do", m + 1));
            }
            first.get_or_insert(belief);
        }
        for rsc in &world.plan.resources {
            let hosts: Vec<&str> = world
                .machines
                .iter()
                .filter(|machine| machine.powered && machine.active.contains(rsc))
                .map(|machine| machine.name.as_str())
                .collect();
            if hosts.len() != 1 {
                return Err(format!("{rsc} is active on {hosts:?}"));
            }
        }
        Self::guest_is_active_once(world)?;
        Self::collections_are_active(world)?;
        Self::runs_as_configured(world)
    }
}

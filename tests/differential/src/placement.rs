//! Where the primitives are active, before and after a transition.

use crate::cib::Cib;
use crate::cluster::NOW;
use crate::decision::{Decision, Label};
use rhapsody_scheduler::config::Role;
use std::collections::BTreeMap;

/// A primitive on a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instance {
    pub resource: String,
    pub node: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// Started or unpromoted.
    Active,
    Promoted,
}

/// The instances that are active.
pub type Placement = BTreeMap<Instance, State>;

/// The placement that the CIB's status shows.
pub fn before(cib: &Cib) -> Placement {
    let cluster = rhapsody_scheduler::unpack(&cib.doc, NOW);
    let mut placement = Placement::new();
    for primitive in cluster.config.units() {
        let observed = &cluster.observed[primitive];
        let state = if observed.role == Role::Promoted { State::Promoted } else { State::Active };
        for &node in &observed.active {
            let resource = cluster.config[primitive].name.to_string();
            placement.insert(Instance { resource, node: cluster.config[node].name.to_string() }, state);
        }
    }
    placement
}

/// The placement once all actions of `decision` have succeeded.
pub fn after(cib: &Cib, decision: &Decision) -> Placement {
    let mut placement = before(cib);
    for Label { resource, task, node } in &decision.actions {
        let instance = Instance { resource: resource.clone(), node: node.clone() };
        match task.as_str() {
            "start" | "migrate_from" | "demote" => _ = placement.insert(instance, State::Active),
            "promote" => _ = placement.insert(instance, State::Promoted),
            "stop" => _ = placement.remove(&instance),
            "stonith" => placement.retain(|active, _| active.node != *node),
            _ => {}
        }
    }
    placement
}

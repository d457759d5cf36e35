//! Builds the list of tickets.

use crate::types::Ticket;
use rhapsody_cib::{Cib, constraints};
use rhapsody_scheduler::Cluster;
use std::collections::BTreeMap;

/// The attributes that [`Ticket`] has as fields, and does not repeat in [`Ticket::attributes`].
const TYPED_ATTRIBUTES: &[&str] = &["id", "standby", "last-granted"];

/// The tickets that have a recorded state, and those that constraints depend on, sorted by id.
pub fn tickets(cib: &Cib, cluster: &Cluster) -> Vec<Ticket> {
    let mut tickets = recorded_tickets(cluster);
    for id in constraints::tickets(cib).filter_map(|constraint| constraint.ticket()) {
        if !tickets.iter().any(|ticket| ticket.id == id) {
            tickets.push(never_granted(id));
        }
    }
    tickets.sort_by(|a, b| a.id.cmp(&b.id));
    tickets
}

fn recorded_tickets(cluster: &Cluster) -> Vec<Ticket> {
    let mut tickets = Vec::new();
    for (id, state) in cluster.observed.tickets.iter() {
        let attributes =
            state.attributes.iter().filter(|(name, _)| !TYPED_ATTRIBUTES.contains(&name.as_str()));
        tickets.push(Ticket {
            id: id.to_string(),
            granted: state.granted,
            standby: state.standby,
            last_granted: state.last_granted,
            attributes: attributes.map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        });
    }
    tickets
}

fn never_granted(id: &str) -> Ticket {
    Ticket {
        id: id.to_owned(),
        granted: false,
        standby: false,
        last_granted: None,
        attributes: BTreeMap::new(),
    }
}

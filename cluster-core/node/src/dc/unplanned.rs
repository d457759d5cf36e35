//! A plan takes a resource that is being stopped, demoted, promoted or migrated for what it was. Mostly it wants the
//! same again and awaits it. Where it does not, as when a move is taken back, it builds on something that is about
//! to go: it would start the second of a group while the first is being stopped. Such a plan waits, and the end of
//! that operation brings another one.

use super::Flight;
use crate::{Node, NodeId};
use rhapsody_transition::{Action, Transition};

impl Node {
    pub(super) fn unplanned_flights(&self, transition: &Transition) -> Vec<Flight> {
        let is_planned = |(node, key): &(NodeId, String)| {
            transition
                .actions
                .iter()
                .any(|action| action.key == *key && self.action_node(action) == Some(*node))
        };
        let flights =
            self.dc.iter().flat_map(|dc| &dc.flights).filter(|(key, flight)| match flight.task.as_str() {
                "stop" | "demote" | "promote" | "migrate_from" => !is_planned(key),
                // The same key does not say that a migration has the same target.
                "migrate_to" => true,
                _ => false,
            });
        flights.map(|(_, flight)| flight.clone()).collect()
    }

    /// A migration may hang on a dead partner, and holds up nothing else. Without quorum no stop waits for another.
    pub(super) fn awaits_unplanned(&self, action: &Action, resource: &str) -> bool {
        let holds = |flight: &Flight| match flight.task.starts_with("migrate_") {
            true => flight.resource == resource,
            false => self.may_decide() || matches!(action.task.as_str(), "start" | "promote"),
        };
        !matches!(action.task.as_str(), "monitor" | "cancel")
            && self.dc.iter().flat_map(|dc| &dc.unplanned).any(holds)
    }
}

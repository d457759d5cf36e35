//! A large cluster begins with tens of thousands of actions. To make them ready takes longer than the loop may stand
//! still, so that is done where the scheduler has run.

use super::fire::flight_key;
use super::runner::Runner;
use super::{hold, names};
use crate::replica::status::Part;
use crate::{Node, NodeId};
use rhapsody_transition::{Action, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// What a node knew beside the CIB when it asked for a plan. A plan is dropped if any of it has changed since.
#[derive(Debug, Clone)]
pub struct Basis {
    nodes: BTreeMap<String, (NodeId, Part)>,
    flights: BTreeSet<(NodeId, String)>,
}

impl Basis {
    /// For [`Input::Scheduled`](crate::Input::Scheduled).
    pub fn prepare(&self, mut transition: Transition) -> Box<Runner> {
        names::of_instances(&mut transition, |action| self.node(action).map(|(_, part)| part));
        hold::promotions(&mut transition);
        hold::shutdowns(&mut transition);
        hold::stops(&mut transition, |action| self.is_under_way(action));
        if !self.flights.is_empty() {
            hold::announce_once(&mut transition, |action| self.is_under_way(action));
        }
        Box::new(Runner::new(transition))
    }

    fn node(&self, action: &Action) -> Option<&(NodeId, Part)> {
        self.nodes.get(action.router_node.as_ref().or(action.node.as_ref())?)
    }

    /// An earlier transition has begun it, and it has not ended.
    fn is_under_way(&self, action: &Action) -> bool {
        self.node(action)
            .is_some_and(|(id, _)| self.flights.contains(&(*id, flight_key(&action.task, &action.key))))
    }
}

impl Node {
    pub(crate) fn basis(&self) -> Box<Basis> {
        let nodes = self.replica.status.parts.iter().map(|(id, part)| (self.name(*id), (*id, part.clone())));
        let flights = self.dc.iter().filter(|_| self.may_act()).flat_map(|dc| dc.flights.keys().cloned());
        Box::new(Basis { nodes: nodes.collect(), flights: flights.collect() })
    }
}

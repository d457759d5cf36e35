//! A large cluster begins with tens of thousands of actions. To make them ready takes longer than the loop may stand
//! still, so that is done where the scheduler has run.

use super::fire::flight_key;
use super::runner::Runner;
use super::{hold, names};
use crate::cleanup::base;
use crate::replica::status::{OpRecord, Part};
use crate::{Node, NodeId};
use rhapsody_cib::{Element, boolean, nvpair};
use rhapsody_transition::{Action, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// What a node knew beside the CIB when it asked for a plan. A plan is dropped if any of it has changed since.
#[derive(Debug, Clone)]
pub struct Basis {
    nodes: BTreeMap<String, (NodeId, Part)>,
    flights: BTreeSet<(NodeId, String)>,
    in_maintenance: BTreeSet<NodeId>,
}

impl Basis {
    /// For [`Input::Scheduled`](crate::Input::Scheduled).
    pub fn prepare(&self, mut transition: Transition) -> Box<Runner> {
        names::of_instances(&mut transition, |action| self.node(action).map(|(_, part)| part));
        hold::promotions(&mut transition);
        hold::promotions_beside(&mut transition, &self.of_unknown_role());
        hold::shutdowns(&mut transition);
        hold::migrations(&mut transition);
        hold::stops(&mut transition, |action| self.is_under_way(action));
        if !self.flights.is_empty() {
            hold::announce_once(&mut transition, |action| self.is_under_way(action));
        }
        Box::new(Runner::new(transition))
    }

    /// Resources whose probe has failed on a node in maintenance, where nobody stops them for that.
    fn of_unknown_role(&self) -> BTreeSet<&str> {
        let parts = self.nodes.values().filter(|(id, part)| part.away || self.in_maintenance.contains(id));
        // What is not installed, or not set up there, does not run.
        let is_blind = |op: &OpRecord| op.task == "monitor" && op.has_failed() && !matches!(op.rc, 2 | 5);
        let histories = parts.flat_map(|(_, part)| &part.resources);
        histories.filter(|(_, h)| h.ops.get("last_0").is_some_and(is_blind)).map(|(id, _)| base(id)).collect()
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
        let cib = &self.replica.held.cib;
        let listed = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
        let is_in_maintenance = |e: &Element| {
            nvpair::value(cib, *e, "instance_attributes", "maintenance").and_then(boolean::parse)
                == Some(true)
        };
        let in_maintenance = listed.filter(is_in_maintenance).filter_map(|e| cib.attr(e, "id")?.parse().ok());
        Box::new(Basis {
            nodes: nodes.collect(),
            flights: flights.collect(),
            in_maintenance: in_maintenance.collect(),
        })
    }
}

//! Prepares a transition on the scheduler's thread, because tens of thousands of actions would stall the event loop.

use super::runner::Runner;
use super::{deleted, instance_names, op_key, ordering};
use crate::NodeId;
use crate::ocf::{OcfCode, Task};
use crate::replica::Replicated;
use crate::replica::former::Deleted;
use crate::replica::status::{History, NodeState, OpRecord};
use crate::resources::base;
use rhapsody_cib::{Element, boolean, nvpair};
use rhapsody_transition::{Action, Transition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state, other than the CIB, that a node had when it called the scheduler. The transition is dropped if any of it
/// has changed since.
#[derive(Debug, Clone)]
pub struct Basis {
    nodes: BTreeMap<String, (NodeId, NodeState)>,
    in_flight: BTreeSet<(NodeId, String)>,
    in_maintenance: BTreeSet<NodeId>,
    deleted: Arc<Deleted>,
}

impl Basis {
    /// Adds this crate's orderings to the scheduler's graph, and builds the runner for
    /// [`Input::Scheduled`](crate::Input::Scheduled).
    pub fn prepare(&self, mut transition: Transition) -> Box<Runner> {
        instance_names::apply(&mut transition, |action| self.node(action).map(|(_, state)| state));
        ordering::order_promotions_after_probes(&mut transition);
        ordering::drop_unsafe_promotions(&mut transition, &self.resources_of_unknown_role());
        ordering::order_shutdowns_after_probes(&mut transition);
        ordering::order_migrations_after_unfencing(&mut transition);
        ordering::delay_stops(&mut transition, |action| self.is_under_way(action));
        if !self.deleted.is_empty() {
            let active = self.resources(|history| history.shows_active() && !history.shows_stopped());
            let stuck = self.resources(|history| {
                history.last_op().is_some_and(|op| op.task == Task::Stop && op.has_failed())
            });
            deleted::order(&mut transition, &self.deleted, &active, &stuck);
        }
        if !self.in_flight.is_empty() {
            ordering::drop_repeated_notifications(&mut transition, |action| self.is_under_way(action));
        }
        Box::new(Runner::new(transition))
    }

    /// The primitives that have a matching history on a member.
    fn resources(&self, matches: impl Fn(&History) -> bool) -> BTreeSet<&str> {
        let histories =
            self.nodes.values().filter(|(_, state)| state.member).flat_map(|(_, state)| &state.resources);
        histories.filter(|(_, history)| matches(history)).map(|(id, _)| base(id)).collect()
    }

    /// The resources whose probe has failed on a node in maintenance, where the failure causes no stop.
    fn resources_of_unknown_role(&self) -> BTreeSet<&str> {
        let nodes =
            self.nodes.values().filter(|(id, state)| state.detached || self.in_maintenance.contains(id));
        // A resource that is not installed or not set up on the node cannot be running there.
        let is_inconclusive = |op: &OpRecord| {
            op.task == Task::Monitor
                && op.has_failed()
                && !matches!(op.rc, OcfCode::InvalidArguments | OcfCode::NotInstalled)
        };
        let histories = nodes.flat_map(|(_, state)| &state.resources);
        histories.filter(|(_, h)| h.last_op().is_some_and(is_inconclusive)).map(|(id, _)| base(id)).collect()
    }

    fn node(&self, action: &Action) -> Option<&(NodeId, NodeState)> {
        self.nodes.get(action.router_node.as_ref().or(action.node.as_ref())?)
    }

    /// Whether an earlier transition has started the action, and it has not ended.
    fn is_under_way(&self, action: &Action) -> bool {
        self.node(action)
            .is_some_and(|(id, _)| self.in_flight.contains(&(*id, op_key(&Task::of(action), &action.key))))
    }

    pub(crate) fn new(cx: &Replicated, in_flight: BTreeSet<(NodeId, String)>) -> Box<Basis> {
        let nodes = cx.status().nodes.iter().map(|(id, state)| (cx.name(*id), (*id, state.clone())));
        let cib = cx.cib();
        let listed = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
        let is_in_maintenance = |e: &Element| {
            nvpair::value(cib, *e, "instance_attributes", "maintenance").and_then(boolean::parse)
                == Some(true)
        };
        let in_maintenance = listed.filter(is_in_maintenance).filter_map(|e| cib.attr(e, "id")?.parse().ok());
        Box::new(Basis {
            nodes: nodes.collect(),
            in_flight,
            in_maintenance: in_maintenance.collect(),
            deleted: cx.replica.deleted().clone(),
        })
    }
}

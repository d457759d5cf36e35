//! Prepares a transition on the scheduler's thread, because tens of thousands of actions would stall the event loop.

use super::last_promoted::{self, LastPromoted};
use super::primaries::Primaries;
use super::runner::Runner;
use super::slots::Forfeited;
use super::{deleted, instance_names, op_key, ordering};
use crate::NodeId;
use crate::ocf::{OcfCode, Task};
use crate::replica::Replicated;
use crate::replica::former::Deleted;
use crate::replica::status::{History, NodeState, OpRecord};
use crate::resources::base;
use crate::resources::settings::is_node_in_maintenance;
use rhapsody_transition::{Action, Transition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state, other than the CIB, that a node had when it called the scheduler. The transition is stale if any of it
/// has changed since.
#[derive(Debug, Clone)]
pub struct Basis {
    /// The nodes of the status, by name.
    nodes: BTreeMap<String, BasisNode>,
    /// The operations that earlier transitions have begun, by node and [`op_key`].
    in_flight: BTreeSet<(NodeId, String)>,
    in_maintenance: BTreeSet<NodeId>,
    deleted: Arc<Deleted>,
    pub(crate) primaries: Primaries,
    /// By primitive.
    pub(crate) last_promoted: BTreeMap<String, LastPromoted>,
    pub(crate) forfeited: Forfeited,
    /// When each primitive in a crash loop has failed last.
    crash_loops: BTreeMap<String, u64>,
}

#[derive(Debug, Clone)]
struct BasisNode {
    id: NodeId,
    state: NodeState,
}

impl Basis {
    pub(crate) fn new(cx: &Replicated, in_flight: BTreeSet<(NodeId, String)>) -> Box<Basis> {
        let states = cx.status().nodes.iter();
        let nodes =
            states.map(|(id, state)| (cx.name(*id), BasisNode { id: *id, state: state.clone() })).collect();
        let cib = cx.cib();
        let listed = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
        let in_maintenance = listed
            .filter(|node| is_node_in_maintenance(cib, *node))
            .filter_map(|node| cib.attr(node, "id")?.parse().ok())
            .collect();
        Box::new(Basis {
            nodes,
            in_flight,
            in_maintenance,
            deleted: cx.replica.deleted().clone(),
            primaries: Primaries::default(),
            last_promoted: BTreeMap::new(),
            forfeited: Forfeited::All,
            crash_loops: cx.replica.crash_loops().last_failures(cx.now.mono_ms),
        })
    }

    /// Adds this crate's orderings to the scheduler's graph, and builds the runner for
    /// [`Input::Scheduled`](crate::Input::Scheduled).
    pub fn prepare(&self, mut transition: Transition) -> Box<Runner> {
        instance_names::apply(&mut transition, |action| self.node_of(action).map(|node| &node.state));
        ordering::order_promotions_after_probes(&mut transition);
        // The scheduler takes an instance of unknown role for unpromoted.
        ordering::drop_promotions(&mut transition, &self.resources_of_unknown_role());
        let awaited_starts = last_promoted::await_starts(&mut transition, &self.last_promoted);
        ordering::order_shutdowns_after_probes(&mut transition);
        ordering::order_migrations_after_unfencing(&mut transition);
        ordering::delay_stops(&mut transition, |action| self.is_under_way(action));
        if !self.deleted.is_empty() {
            let active = self.resources_where(|history| history.shows_active() && !history.shows_stopped());
            let stuck = self.resources_where(|history| {
                history.last_op().is_some_and(|op| op.task == Task::Stop && op.has_failed())
            });
            deleted::order_stops(&mut transition, &self.deleted, &active, &stuck);
        }
        if !self.in_flight.is_empty() {
            ordering::drop_repeated_notifications(&mut transition, |action| self.is_under_way(action));
        }
        let instance_of = |action: &Action| {
            Some((self.nodes.get(action.node.as_ref()?)?.id, action.resource.as_ref()?.id.clone()))
        };
        let has_only_probes = self.primaries.keep_only_probes(&mut transition, instance_of);
        self.primaries.drop_what_awaits_probes(&mut transition, instance_of);
        let mut runner = Box::new(Runner::new(transition, &self.forfeited));
        if !self.crash_loops.is_empty() {
            runner.assign_turns(|action| self.crash_loops.get(base(&action.resource.as_ref()?.id)).copied());
        }
        if !self.in_flight.is_empty() {
            // Such an operation has its slot already.
            runner.waive_slots(|action| self.is_under_way(action));
        }
        if has_only_probes {
            // The role of a primary whose probe cannot begin is given up.
            runner.waive_slots(|probe| {
                instance_of(probe).is_some_and(|it| self.primaries.unprobed.contains(&it))
            });
        }
        runner.has_only_probes = has_only_probes;
        runner.awaited_starts = awaited_starts;
        runner
    }

    /// The primitives that have a matching history on a member.
    fn resources_where(&self, matches: impl Fn(&History) -> bool) -> BTreeSet<&str> {
        let members = self.nodes.values().filter(|node| node.state.member);
        let histories = members.flat_map(|node| &node.state.resources);
        histories.filter(|(_, history)| matches(history)).map(|(id, _)| base(id)).collect()
    }

    /// The resources whose probe has failed on a node in maintenance, where the failure causes no stop.
    fn resources_of_unknown_role(&self) -> BTreeSet<&str> {
        self.nodes
            .values()
            .filter(|node| node.state.detached || self.in_maintenance.contains(&node.id))
            .flat_map(|node| &node.state.resources)
            .filter(|(_, history)| history.last_op().is_some_and(is_inconclusive_probe))
            .map(|(id, _)| base(id))
            .collect()
    }

    /// The cluster node that carries out the action.
    fn node_of(&self, action: &Action) -> Option<&BasisNode> {
        self.nodes.get(action.router_node.as_ref().or(action.node.as_ref())?)
    }

    /// Whether an earlier transition has started the action, and it has not ended.
    fn is_under_way(&self, action: &Action) -> bool {
        self.node_of(action)
            .is_some_and(|node| self.in_flight.contains(&(node.id, op_key(&Task::of(action), &action.key))))
    }
}

fn is_inconclusive_probe(op: &OpRecord) -> bool {
    // A resource that is not installed or not set up on the node cannot be running there.
    op.task == Task::Monitor
        && op.has_failed()
        && !matches!(op.rc, OcfCode::InvalidArguments | OcfCode::NotInstalled)
}

//! Sorts the top-level resources for placement (Pacemaker Explained, "Which resource is preferred to be assigned
//! first?").

use super::Placer;
use super::influence::VoteMode;
use super::relatives::{Relatives, Side};
use super::rows::ABSENT;
use crate::config::{INFINITY, NodeIdx, PlacementStrategy, ResourceIdx};
use crate::lower::Source;
use std::cmp::Ordering;

/// The sort key of a resource: its priority, and its initial scores with those of its members and primaries.
struct QueueKey {
    resource: ResourceIdx,
    priority: i32,
    /// The score for the node on which the resource is active; minus infinity if it is inactive.
    on_current_node: i32,
    /// The scores for all nodes, the best node first.
    on_nodes: Vec<i32>,
}

impl Placer<'_> {
    /// The top-level resources in the order of placement. Remote connections come first, because they decide which
    /// remote nodes the other resources can use.
    pub(super) fn queue(&self) -> Vec<ResourceIdx> {
        let mut queue = self.config.top.clone();
        if self.config.settings.placement != PlacementStrategy::Default {
            let nodes = self.nodes_by_preference();
            let mut keys: Vec<QueueKey> =
                queue.iter().map(|&resource| self.queue_key(resource, &nodes)).collect();
            keys.sort_by(stronger_first);
            queue = keys.into_iter().map(|key| key.resource).collect();
        }
        queue.sort_by_key(|&rsc| self.config[rsc].connects.is_none());
        queue
    }

    /// All nodes, the best first. The best remaining node is selected repeatedly, because capacities with several
    /// attributes have no total order to sort by.
    fn nodes_by_preference(&self) -> Vec<NodeIdx> {
        let mut row = vec![0; self.config.nodes.len()];
        let mut nodes = Vec::new();
        while let Some(node) = self.best_node(&row, |_| true) {
            row[node.index()] = ABSENT;
            nodes.push(node);
        }
        nodes
    }

    fn queue_key(&self, resource: ResourceIdx, nodes: &[NodeIdx]) -> QueueKey {
        let first_member = self.first_member(resource);
        let mut row = self.rows[first_member].to_vec();
        Relatives::nearby(self, Side::Primaries).add_all_votes(first_member, VoteMode::Narrow, &mut row);
        let mut dependents = Relatives::nearby(self, Side::Dependents);
        for affinity in dependents.affinities(first_member) {
            if matches!(affinity.source, Source::Group(_)) {
                dependents.add_votes(affinity, VoteMode::Narrow, &mut row);
            }
        }
        let score = |node: NodeIdx| row[node.index()].max(-INFINITY);
        QueueKey {
            resource,
            priority: self.config[resource].priority,
            on_current_node: self.current_node(resource).map_or(-INFINITY, score),
            on_nodes: nodes.iter().copied().map(score).collect(),
        }
    }
}

fn stronger_first(a: &QueueKey, b: &QueueKey) -> Ordering {
    (b.priority, b.on_current_node, &b.on_nodes).cmp(&(a.priority, a.on_current_node, &a.on_nodes))
}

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
    on_current_node: i32,
    /// The scores for all nodes, the best node first.
    on_nodes: Vec<i32>,
}

impl Placer<'_> {
    /// Connections come first: they decide which remote nodes the others can use.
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

    /// Selects the best node repeatedly, because capacities with several attributes have no total order to sort by.
    fn nodes_by_preference(&self) -> Vec<NodeIdx> {
        let mut row = vec![0; self.config.nodes.len()];
        let next = || self.best_node(&row, |_| true).inspect(|node| row[node.index()] = ABSENT);
        std::iter::from_fn(next).collect()
    }

    fn queue_key(&self, resource: ResourceIdx, nodes: &[NodeIdx]) -> QueueKey {
        let first_member = self.first_member(resource);
        let mut row = self.rows[first_member].to_vec();
        Relatives::near(self, Side::Primaries).add_all_votes(first_member, VoteMode::Narrow, &mut row);
        let mut members = Relatives::near(self, Side::Dependents);
        for link in members.links(first_member).filter(|link| matches!(link.source, Source::Group(_))) {
            members.add_votes(link, VoteMode::Narrow, &mut row);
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

//! Which resource chooses first (Pacemaker Explained, "Which resource is preferred to be assigned first?").

use super::Board;
use super::influence::{Budget, Floor};
use crate::config::{INFINITY, NodeIdx, PlacementStrategy, ResourceIdx};
use crate::lower::Source;
use std::cmp::Ordering;

/// What a resource, its members and its primaries want, before anything is placed.
struct Claim {
    resource: ResourceIdx,
    priority: i32,
    on_current_node: i32,
    /// In the order of the nodes' preference.
    on_nodes: Vec<i32>,
}

impl Board<'_> {
    /// Connections come first: they decide which remote nodes the others can use.
    pub(super) fn queue(&self) -> Vec<ResourceIdx> {
        let mut queue = self.config.top.clone();
        if self.config.settings.placement != PlacementStrategy::Default {
            let mut nodes: Vec<NodeIdx> = self.config.node_indices().collect();
            nodes.sort_by_key(|&node| (!self.usable[node.index()], &self.config[node].name));
            let mut claims: Vec<Claim> = queue.iter().map(|&resource| self.claim(resource, &nodes)).collect();
            claims.sort_by(stronger_first);
            queue = claims.into_iter().map(|claim| claim.resource).collect();
        }
        queue.sort_by_key(|&rsc| self.config[rsc].connects.is_none());
        queue
    }

    fn claim(&self, resource: ResourceIdx, nodes: &[NodeIdx]) -> Claim {
        let head = self.head(resource);
        let mut row = self.rows[head].to_vec();
        self.weigh_primaries(&mut row, head, Floor::OneNode, &mut Budget::direct());
        let mut budget = Budget::shallow();
        for affinity in self.facts.item(head).dependents.iter().map(|&index| self.facts.affinity(index)) {
            if matches!(affinity.source, Source::Group(_)) && self.has_say(affinity) {
                self.weigh(&mut row, affinity, Floor::OneNode, &mut budget);
            }
        }
        let score = |node: NodeIdx| row[node.index()].max(-INFINITY);
        Claim {
            resource,
            priority: self.config[resource].priority,
            on_current_node: self.current_node(resource).map_or(-INFINITY, score),
            on_nodes: nodes.iter().copied().map(score).collect(),
        }
    }
}

fn stronger_first(a: &Claim, b: &Claim) -> Ordering {
    (b.priority, b.on_current_node, &b.on_nodes).cmp(&(a.priority, a.on_current_node, &a.on_nodes))
}

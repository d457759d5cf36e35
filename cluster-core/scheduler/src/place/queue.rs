//! Which resource chooses first (Pacemaker Explained, "Which resource is preferred to be assigned first?").

use super::Board;
use super::influence::Count;
use super::relatives::{Relatives, Side};
use super::rows::ABSENT;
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
            let nodes = self.nodes_by_preference();
            let mut claims: Vec<Claim> = queue.iter().map(|&resource| self.claim(resource, &nodes)).collect();
            claims.sort_by(stronger_first);
            queue = claims.into_iter().map(|claim| claim.resource).collect();
        }
        queue.sort_by_key(|&rsc| self.config[rsc].connects.is_none());
        queue
    }

    /// By repeated choice, since capacities of several kinds have no total order that a sort could rely on.
    fn nodes_by_preference(&self) -> Vec<NodeIdx> {
        let mut row = vec![0; self.config.nodes.len()];
        let next = || self.best_node(&row, |_| true).inspect(|node| row[node.index()] = ABSENT);
        std::iter::from_fn(next).collect()
    }

    fn claim(&self, resource: ResourceIdx, nodes: &[NodeIdx]) -> Claim {
        let head = self.head(resource);
        let mut row = self.rows[head].to_vec();
        Relatives::near(self, Side::Primaries).poll_all(head, Count::Narrow, &mut row);
        let mut members = Relatives::near(self, Side::Dependents);
        for link in members.links(head).filter(|link| matches!(link.source, Source::Group(_))) {
            members.poll(link, Count::Narrow, &mut row);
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

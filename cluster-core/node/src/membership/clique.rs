//! Chooses the members of a view from the connectivity matrix.
//!
//! Members must be fully connected, and every node derives the same partition into such groups. The best group is one
//! in which a majority already shares a view, or that contains the whole quorate view. Ties go to the most votes, the
//! most nodes, the most votes sharing a view, and the lowest ids. The rest is then partitioned likewise.
//!
//! So a partly connected newcomer displaces no member. The result depends only on the heartbeats, so a mesh with
//! missing links does not oscillate.

use crate::NodeId;
use crate::coverage::cover;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of steps of the exact search, after which the best group so far is used. Real meshes need only a
/// few.
const STEPS_MAX: usize = 20_000;

/// For each node, the peers whose heartbeats it receives.
pub type Matrix = BTreeMap<NodeId, BTreeSet<NodeId>>;

/// The input for choosing a group.
pub struct Mesh {
    /// The connectivity matrix.
    pub hears: Matrix,
    /// The configured votes. A node without an entry has one vote.
    pub votes: BTreeMap<NodeId, u32>,
    /// Counter and proposer of each node's view; those without a view are left out.
    pub views: BTreeMap<NodeId, (u64, NodeId)>,
    /// The members of the latest view that is advertised as quorate. With a tie breaker, they need not be a majority.
    pub quorate: BTreeSet<NodeId>,
}

impl Mesh {
    fn votes_of(&self, nodes: &[NodeId]) -> u32 {
        nodes.iter().map(|node| self.votes.get(node).copied().unwrap_or(1)).sum()
    }

    /// The votes of all nodes that are configured or in the matrix.
    fn total_votes(&self) -> u32 {
        let unlisted = self.hears.keys().filter(|node| !self.votes.contains_key(node));
        self.votes.values().copied().chain(unlisted.map(|_| 1)).sum()
    }

    /// Those of `nodes` that lack a link to another of them, in either direction.
    fn partly_connected(&self, nodes: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        let mut partly_connected = BTreeSet::new();
        for &node in nodes {
            let Some(row) = self.hears.get(&node) else {
                // A node without a row is linked to no other.
                return nodes.clone();
            };
            for &unheard in nodes.difference(row).filter(|other| **other != node) {
                partly_connected.insert(node);
                partly_connected.insert(unheard);
            }
        }
        partly_connected
    }
}

/// The group that `me` belongs to.
pub fn group_of(me: NodeId, mesh: &Mesh) -> BTreeSet<NodeId> {
    let mut remaining: BTreeSet<NodeId> = mesh.hears.keys().copied().collect();
    remaining.insert(me);
    loop {
        let group = best_group(&remaining, mesh);
        if group.contains(&me) {
            return group;
        }
        if group.is_empty() {
            return BTreeSet::from([me]);
        }
        remaining.retain(|node| !group.contains(node));
    }
}

/// Whether both nodes receive each other's heartbeats.
pub fn linked(hears: &Matrix, a: NodeId, b: NodeId) -> bool {
    a == b
        || (hears.get(&a).is_some_and(|row| row.contains(&b))
            && hears.get(&b).is_some_and(|row| row.contains(&a)))
}

/// The highest-ranked fully connected group among these nodes.
fn best_group(nodes: &BTreeSet<NodeId>, mesh: &Mesh) -> BTreeSet<NodeId> {
    // A fully connected node belongs to every group, so there are usually no candidates to search.
    let partly_connected = mesh.partly_connected(nodes);
    let (candidates, mut group): (Vec<NodeId>, Vec<NodeId>) =
        nodes.iter().partition(|node| partly_connected.contains(node));
    let total_votes = mesh.total_votes();
    let mut search = Search { mesh, total_votes, best: Vec::new(), best_rank: Rank::default(), steps: 0 };
    search.extend(&mut group, &candidates);
    search.best.into_iter().collect()
}

/// The rank of a group. Ranks are compared field by field.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// The group contains a majority that shares a view, or the whole quorate view. This outranks more votes.
    continues_view: bool,
    votes: u32,
    nodes: usize,
    /// The most votes among its nodes that share one view.
    votes_in_one_view: u32,
}

/// A branch-and-bound search for the best group.
struct Search<'a> {
    mesh: &'a Mesh,
    total_votes: u32,
    best: Vec<NodeId>,
    best_rank: Rank,
    steps: usize,
}

impl Search<'_> {
    fn rank(&self, group: &[NodeId]) -> Rank {
        let mut votes_by_view: BTreeMap<(u64, NodeId), u32> = BTreeMap::new();
        for node in group {
            if let Some(view) = self.mesh.views.get(node) {
                *votes_by_view.entry(*view).or_default() += self.mesh.votes_of(&[*node]);
            }
        }
        let votes_in_one_view = votes_by_view.into_values().max().unwrap_or(0);
        let quorate = &self.mesh.quorate;
        let has_quorate_view = !quorate.is_empty() && quorate.iter().all(|node| group.contains(node));
        cover!(QuorateHalfStaysTogether, has_quorate_view && 2 * votes_in_one_view <= self.total_votes);
        let continues_view = 2 * votes_in_one_view > self.total_votes || has_quorate_view;
        Rank { continues_view, votes: self.mesh.votes_of(group), nodes: group.len(), votes_in_one_view }
    }

    /// Whether `group` might be better than the best if all of `candidates` joined it.
    fn may_win(&self, group: &[NodeId], candidates: &[NodeId]) -> bool {
        let upper_bound =
            (self.mesh.votes_of(group) + self.mesh.votes_of(candidates), group.len() + candidates.len());
        let best = (self.best_rank.votes, self.best_rank.nodes);
        // The full rank is expensive. A group with fewer votes or nodes can win only by continuing a view.
        let needs_full_rank = upper_bound == best || !self.best_rank.continues_view;
        upper_bound > best || (needs_full_rank && self.rank(&[group, candidates].concat()) > self.best_rank)
    }

    /// Searches all extensions of `group`. Candidates come in ascending order, so the first group of a rank has the
    /// lowest ids.
    fn extend(&mut self, group: &mut Vec<NodeId>, candidates: &[NodeId]) {
        self.steps += 1;
        // A group that can grow is not the best.
        let rank = if candidates.is_empty() { self.rank(group) } else { Rank::default() };
        if rank > self.best_rank {
            self.best_rank = rank;
            self.best = group.clone();
        }
        for (index, node) in candidates.iter().enumerate() {
            if !self.may_win(group, &candidates[index..]) || self.steps > STEPS_MAX {
                return;
            }
            let is_linked = |other: &NodeId| linked(&self.mesh.hears, *node, *other);
            let rest: Vec<NodeId> = candidates[index + 1..].iter().copied().filter(is_linked).collect();
            group.push(*node);
            self.extend(group, &rest);
            group.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A view that several nodes share, and another one.
    const VIEW: (u64, NodeId) = (4, 1);
    const OTHER_VIEW: (u64, NodeId) = (9, 2);

    /// `1-2 2-3` are links that work both ways, `1>2` one that works one way.
    fn matrix(links: &str, node_count: u32) -> Matrix {
        let mut hears: Matrix = (1..=node_count).map(|id| (id, BTreeSet::new())).collect();
        for link in links.split_whitespace() {
            let (from, to) = link.split_once(['-', '>']).unwrap();
            let (from, to): (NodeId, NodeId) = (from.parse().unwrap(), to.parse().unwrap());
            hears.get_mut(&to).unwrap().insert(from);
            if link.contains('-') {
                hears.get_mut(&from).unwrap().insert(to);
            }
        }
        hears
    }

    fn mesh_of(links: &str, node_count: u32) -> Mesh {
        Mesh {
            hears: matrix(links, node_count),
            votes: BTreeMap::new(),
            views: BTreeMap::new(),
            quorate: BTreeSet::new(),
        }
    }

    /// The groups that the nodes choose, in the form `12 3`.
    fn groups(mesh: &Mesh) -> String {
        let digits = |id: &NodeId| group_of(*id, mesh).iter().map(NodeId::to_string).collect::<String>();
        let distinct: BTreeSet<String> = mesh.hears.keys().map(digits).collect();
        Vec::from_iter(distinct).join(" ")
    }

    #[test]
    fn nodes_split_into_the_largest_fully_connected_groups() {
        for (links, node_count, expected) in [
            ("", 2, "1 2"),
            ("1-2", 2, "12"),
            ("1>2", 2, "1 2"),
            ("1-2 2-3 1-3", 3, "123"),
            ("1-2 2-3", 3, "12 3"),
            ("2-3", 3, "1 23"),
            ("1-2 2-3 1>3", 3, "12 3"),
            ("1-2 3-4", 4, "12 34"),
            ("1-2 1-3 2-3 3-4 4-5 3-5", 5, "123 45"),
            ("1-2 2-3 3-4 4-5 5-1", 5, "12 34 5"),
        ] {
            assert_eq!(groups(&mesh_of(links, node_count)), expected, "{links}");
        }
    }

    #[test]
    fn votes_decide_before_node_ids() {
        let mut mesh = mesh_of("1-2 2-3", 3);
        mesh.votes = BTreeMap::from([(1, 1), (2, 1), (3, 2)]);
        assert_eq!(group_of(2, &mesh), BTreeSet::from([2, 3]));
        assert_eq!(group_of(1, &mesh), BTreeSet::from([1]));
    }

    #[test]
    fn partly_connected_newcomer_displaces_no_member() {
        let mut mesh = mesh_of("1-2 1-3", 3);
        assert_eq!(groups(&mesh), "12 3");
        mesh.views = BTreeMap::from([(1, VIEW), (3, VIEW)]);
        assert_eq!(groups(&mesh), "13 2", "2 has no view");
        mesh.views.insert(2, OTHER_VIEW);
        assert_eq!(groups(&mesh), "13 2", "2 has a view of its own");
        mesh.hears = matrix("1-2 1-3 2-3", 3);
        assert_eq!(groups(&mesh), "123", "2 is connected to all");
    }

    #[test]
    fn votes_decide_before_a_shared_view() {
        let mut mesh = mesh_of("1-2 1-3 2-4 1-4", 4);
        mesh.views = BTreeMap::from([(1, VIEW), (3, VIEW)]);
        assert_eq!(groups(&mesh), "124 3");
        mesh.quorate = BTreeSet::from([1, 3]);
        assert_eq!(groups(&mesh), "13 24", "a quorate view stays together");
    }

    #[test]
    fn a_majority_drops_no_member_for_more_votes() {
        let mut mesh = mesh_of("1-2 1-3 2-3 1-4 1-5 2-4 2-5 4-5", 5);
        assert_eq!(groups(&mesh), "1245 3");
        mesh.views = (1..=3).map(|id| (id, VIEW)).collect();
        assert_eq!(groups(&mesh), "123 45");
        let mut mesh = mesh_of("1-2 2-3", 3);
        mesh.votes = BTreeMap::from([(1, 2), (2, 2), (3, 1)]);
        mesh.views = BTreeMap::from([(2, VIEW), (3, VIEW)]);
        assert_eq!(groups(&mesh), "1 23");
    }

    #[test]
    fn the_search_terminates_in_a_large_partial_mesh() {
        let nodes = || 0..48_u32;
        // An arbitrary symmetric pattern of missing links.
        let is_linked = |a: u32, b: u32| !(a * 7 + b * 7 + a * b).is_multiple_of(3);
        let hears: Matrix = nodes().map(|a| (a, nodes().filter(|b| is_linked(a, *b)).collect())).collect();
        let views = nodes().map(|id| (id, (u64::from(id % 5), 1))).collect();
        let mesh = Mesh { hears, votes: BTreeMap::new(), views, quorate: BTreeSet::new() };
        for id in nodes() {
            assert!(group_of(id, &mesh).contains(&id));
        }
    }
}

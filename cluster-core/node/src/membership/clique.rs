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

/// The group that `me` belongs to.
pub fn group_of(me: NodeId, mesh: &Mesh) -> BTreeSet<NodeId> {
    let mut nodes: BTreeSet<NodeId> = mesh.hears.keys().copied().collect();
    nodes.insert(me);
    while nodes.contains(&me) {
        let group = best(&nodes, mesh);
        if group.contains(&me) || group.is_empty() {
            return if group.is_empty() { BTreeSet::from([me]) } else { group };
        }
        nodes.retain(|n| !group.contains(n));
    }
    BTreeSet::from([me])
}

/// Whether both nodes receive each other's heartbeats.
pub fn linked(hears: &Matrix, a: NodeId, b: NodeId) -> bool {
    a == b
        || (hears.get(&a).is_some_and(|row| row.contains(&b))
            && hears.get(&b).is_some_and(|row| row.contains(&a)))
}

/// The highest-ranked fully connected group among these nodes.
fn best(nodes: &BTreeSet<NodeId>, mesh: &Mesh) -> BTreeSet<NodeId> {
    // A fully connected node belongs to every group, so the search is usually empty.
    let has_all =
        |node: &NodeId| mesh.hears.get(node).is_some_and(|row| nodes.difference(row).all(|n| n == node));
    let mut partly_connected: BTreeSet<NodeId> = BTreeSet::new();
    for node in nodes.iter().filter(|node| !has_all(node)) {
        partly_connected.insert(*node);
        partly_connected.extend(nodes.difference(mesh.hears.get(node).unwrap_or(&BTreeSet::new())));
    }
    let (candidates, mut group): (Vec<NodeId>, Vec<NodeId>) =
        nodes.iter().partition(|n| partly_connected.contains(n));
    let unlisted = mesh.hears.keys().filter(|node| !mesh.votes.contains_key(node)).map(|_| &1);
    let all_votes = mesh.votes.values().chain(unlisted).sum();
    let mut search = Search { mesh, all_votes, best: Vec::new(), best_rank: Rank::default(), steps: 0 };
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
    /// The most votes that share one view.
    established: u32,
}

struct Search<'a> {
    mesh: &'a Mesh,
    all_votes: u32,
    best: Vec<NodeId>,
    best_rank: Rank,
    steps: usize,
}

impl Search<'_> {
    fn votes(&self, group: &[NodeId]) -> u32 {
        group.iter().map(|n| self.mesh.votes.get(n).copied().unwrap_or(1)).sum()
    }

    fn rank(&self, group: &[NodeId]) -> Rank {
        let mut shares: BTreeMap<(u64, NodeId), u32> = BTreeMap::new();
        for node in group {
            if let Some(view) = self.mesh.views.get(node) {
                *shares.entry(*view).or_default() += self.votes(&[*node]);
            }
        }
        let established = shares.into_values().max().unwrap_or(0);
        let quorate = &self.mesh.quorate;
        let is_whole = !quorate.is_empty() && quorate.iter().all(|node| group.contains(node));
        cover!(QuorateHalfStaysTogether, is_whole && 2 * established <= self.all_votes);
        let continues_view = 2 * established > self.all_votes || is_whole;
        Rank { continues_view, votes: self.votes(group), nodes: group.len(), established }
    }

    /// Whether `group` would be better than the best if all of `candidates` joined it.
    fn may_win(&self, group: &[NodeId], candidates: &[NodeId]) -> bool {
        let upper_bound = (self.votes(group) + self.votes(candidates), group.len() + candidates.len());
        let best = (self.best_rank.votes, self.best_rank.nodes);
        let is_open = upper_bound == best || !self.best_rank.continues_view;
        upper_bound > best || (is_open && self.rank(&[group, candidates].concat()) > self.best_rank)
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
        for (at, node) in candidates.iter().enumerate() {
            if !self.may_win(group, &candidates[at..]) || self.steps > STEPS_MAX {
                return;
            }
            let linked = |n: &NodeId| linked(&self.mesh.hears, *node, *n);
            let rest: Vec<NodeId> = candidates[at + 1..].iter().copied().filter(linked).collect();
            group.push(*node);
            self.extend(group, &rest);
            group.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `1-2 2-3` are links that work both ways, `1>2` one that works one way.
    fn matrix(links: &str, n: u32) -> Matrix {
        let mut hears: Matrix = (1..=n).map(|i| (i, BTreeSet::new())).collect();
        for link in links.split_whitespace() {
            let (a, rest) = link.split_at(1);
            let (how, b) = rest.split_at(1);
            let (a, b): (u32, u32) = (a.parse().unwrap(), b.parse().unwrap());
            hears.get_mut(&b).unwrap().insert(a);
            if how == "-" {
                hears.get_mut(&a).unwrap().insert(b);
            }
        }
        hears
    }

    fn mesh(links: &str, n: u32) -> Mesh {
        Mesh {
            hears: matrix(links, n),
            votes: BTreeMap::new(),
            views: BTreeMap::new(),
            quorate: BTreeSet::new(),
        }
    }

    fn groups(mesh: &Mesh) -> String {
        let all: BTreeSet<Vec<u32>> =
            mesh.hears.keys().map(|i| group_of(*i, mesh).into_iter().collect()).collect();
        all.iter().map(|g| g.iter().map(u32::to_string).collect::<String>()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn groups_of_a_matrix() {
        for (links, n, want) in [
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
            assert_eq!(groups(&mesh(links, n)), want, "{links}");
        }
    }

    #[test]
    fn votes_decide_before_node_ids() {
        let mut m = mesh("1-2 2-3", 3);
        m.votes = BTreeMap::from([(1, 1), (2, 1), (3, 2)]);
        assert_eq!(group_of(2, &m), BTreeSet::from([2, 3]));
        assert_eq!(group_of(1, &m), BTreeSet::from([1]));
    }

    #[test]
    fn partly_connected_newcomer_displaces_no_member() {
        let mut m = mesh("1-2 1-3", 3);
        assert_eq!(groups(&m), "12 3");
        m.views = BTreeMap::from([(1, (4, 1)), (3, (4, 1))]);
        assert_eq!(groups(&m), "13 2", "2 has no view");
        m.views.insert(2, (9, 2));
        assert_eq!(groups(&m), "13 2", "2 has a view of its own");
        m.hears = matrix("1-2 1-3 2-3", 3);
        assert_eq!(groups(&m), "123", "2 is connected to all");
    }

    #[test]
    fn votes_decide_before_a_shared_view() {
        let mut m = mesh("1-2 1-3 2-4 1-4", 4);
        m.views = BTreeMap::from([(1, (4, 1)), (3, (4, 1))]);
        assert_eq!(groups(&m), "124 3");
        m.quorate = BTreeSet::from([1, 3]);
        assert_eq!(groups(&m), "13 24", "a quorate view stays together");
    }

    #[test]
    fn a_majority_drops_no_member_for_more_votes() {
        let mut m = mesh("1-2 1-3 2-3 1-4 1-5 2-4 2-5 4-5", 5);
        assert_eq!(groups(&m), "1245 3");
        m.views = (1..=3).map(|id| (id, (4, 1))).collect();
        assert_eq!(groups(&m), "123 45");
        let mut m = mesh("1-2 2-3", 3);
        m.votes = BTreeMap::from([(1, 2), (2, 2), (3, 1)]);
        m.views = BTreeMap::from([(2, (4, 1)), (3, (4, 1))]);
        assert_eq!(groups(&m), "1 23");
    }

    #[test]
    fn the_search_terminates_in_a_large_partial_mesh() {
        let n = 48;
        let hears: Matrix =
            (0..n).map(|i| (i, (0..n).filter(|j| (i * 7 + j * 7 + i * j) % 3 != 0).collect())).collect();
        let views = (0..n).map(|i| (i, (u64::from(i % 5), 1))).collect();
        let m = Mesh { hears, votes: BTreeMap::new(), views, quorate: BTreeSet::new() };
        for i in 0..n {
            assert!(group_of(i, &m).contains(&i));
        }
    }
}

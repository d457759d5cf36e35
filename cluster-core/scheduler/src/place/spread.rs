//! The instances of a clone, and the containers of a bundle. `docs/internals/scheduler.md` has the rules, under "Instances".
//!
//! Nodes offer slots. An instance makes a [`Bid`] for them, which changes nothing until it is accepted.

use super::agenda::{self, Task};
use super::draft::Draft;
use super::influence::Count;
use super::relatives::{Relatives, Side};
use super::rows::{ABSENT, ban};
use super::{Board, Placed};
use crate::config::{NodeIdx, ResourceIdx};
use crate::lower::{Copies, Instance, Source};
use std::cmp::Reverse;

/// How many more instances each node, and the whole cluster, may get.
#[derive(Clone)]
struct Slots {
    on_node: Vec<u32>,
    total: u32,
}

impl Slots {
    fn take(&mut self, node: NodeIdx, count: u32) {
        self.on_node[node.index()] = self.on_node[node.index()].saturating_sub(count);
        self.total = self.total.saturating_sub(count);
    }

    fn is_full(&self, node: NodeIdx) -> bool {
        self.on_node[node.index()] == 0
    }
}

/// How an instance scores the nodes that have a slot for it.
struct Bid {
    seat: ResourceIdx,
    slots: Slots,
    /// Of a group, those of its first member.
    scores: Draft,
    /// What remains to be done to place it.
    tasks: Vec<Task>,
}

/// How good an instance's title to its node is, from the best to the worst.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    /// With the votes of colocated resources for the node.
    Healthy(Reverse<i32>),
    Failed(Reverse<i32>),
    NodeUnusable,
    Inactive,
}

impl Board<'_> {
    pub(super) fn spread(&mut self, owner: ResourceIdx) {
        let Some(copies) = self.facts.copies(owner) else { return };
        let mut row = self.rows[owner].to_vec();
        Relatives::all(self, Side::Dependents).poll_all(owner, Count::Rank, &mut row);
        self.rows[owner].copy_from_slice(&row);
        self.report_collection(owner);

        let scores =
            row.iter().zip(&self.usable).map(|(&score, &usable)| if usable { score } else { ABSENT });
        let on_node = scores.clone().map(|score| if score >= 0 { copies.node_max } else { 0 }).collect();
        let mut slots = Slots { on_node, total: copies.max };
        let even_share =
            (copies.max / (scores.filter(|&score| score != ABSENT).count() as u32).max(1)).max(1);
        let mut may_stay = vec![even_share; row.len()];

        let ranking = self.by_seniority(owner, copies);
        let mut movers = Vec::new();
        for &Instance { seat, .. } in &ranking {
            let home = self.home(seat).filter(|node| may_stay[node.index()] > 0);
            match home.and_then(|node| Some((node, self.bid_to_stay(seat, node, slots.clone())?))) {
                Some((node, bid)) => {
                    may_stay[node.index()] -= 1;
                    self.accept(bid, Some(node), &mut slots);
                }
                None => movers.push(seat),
            }
        }
        for seat in movers {
            match slots.total {
                0 => self.leave_out(seat),
                _ => self.accept(self.bid(seat, slots.clone()), None, &mut slots),
            }
        }
        self.rankings.insert(owner, ranking);
    }

    /// The node that an instance may ask to keep. A failed primitive restarts anyway.
    fn home(&self, seat: ResourceIdx) -> Option<NodeIdx> {
        self.current_node(seat)
            .filter(|node| self.usable[node.index()] && !self.cluster.observed[seat].failed)
    }

    fn bid(&self, seat: ResourceIdx, slots: Slots) -> Bid {
        let mut scores = self.draft(self.head(seat));
        scores.ban_where(&Source::InstanceLimit, |node| slots.is_full(node));
        let mut tasks = agenda::of_instance(self.config, self.facts, seat);
        tasks.retain(|&task| match task {
            Task::Score(unit, term) if unit == scores.unit => {
                self.score(&mut scores, term);
                false
            }
            _ => true,
        });
        Bid { seat, slots, scores, tasks }
    }

    /// Instances are interchangeable, so one that stays leaves the better nodes to those after it. `None` if
    /// there are too few of those, or if it cannot stay.
    fn bid_to_stay(&self, seat: ResourceIdx, home: NodeIdx, mut slots: Slots) -> Option<Bid> {
        // Each round fills a node, and with fewer nodes other votes are valid.
        while slots.total > 0 {
            let bid = self.bid(seat, slots);
            let (unit, row) = (bid.scores.unit, bid.scores.row());
            if !self.cluster.observed[unit].managed {
                return Some(bid);
            }
            let mut better = self.shortlist(unit, row).nodes;
            let can_stay = better.contains(&home);
            better.retain(|node| !can_stay || row[node.index()] > row[home.index()]);
            if better.is_empty() {
                // A group that cannot stay is stopped, and an idle instance starts in its place.
                return (can_stay || unit != seat).then_some(bid);
            }
            slots = bid.slots;
            better.into_iter().for_each(|node| slots.take(node, slots.on_node[node.index()]));
        }
        None
    }

    fn accept(&mut self, bid: Bid, favourite: Option<NodeIdx>, slots: &mut Slots) {
        let Bid { seat, scores, .. } = bid;
        if scores.unit != seat {
            // The report shows a group before its members follow anything. The bid explains the first one's bans.
            let cells = self.config.node_indices().zip(&mut self.rows[scores.unit]);
            cells.filter(|(node, _)| bid.slots.is_full(*node)).for_each(|(_, cell)| *cell = ban(*cell));
            for part in self.config.subtree(seat) {
                self.ban_where(part, &Source::InstanceLimit, |node| bid.slots.is_full(node));
            }
            self.report_collection(seat);
        }
        self.commit(scores);
        bid.tasks.into_iter().for_each(|task| self.perform(task, favourite));
        if let Some(node) = self.node_of_any(seat) {
            slots.take(node, 1);
        }
    }

    fn leave_out(&mut self, seat: ResourceIdx) {
        for unit in self.config.units_of(seat) {
            self.ban_where(unit, &Source::InstanceLimit, |_| true);
            if self.cluster.observed[unit].managed {
                self.placed[unit.index()] = Some(Placed::NOWHERE);
            } else {
                self.choose(unit, None);
            }
        }
    }

    fn by_seniority(&self, owner: ResourceIdx, copies: &Copies) -> Vec<Instance> {
        let observed = &self.cluster.observed;
        let mut votes = vec![0; self.config.nodes.len()];
        for side in [Side::Primaries, Side::Dependents] {
            Relatives::all(self, side).poll_all(owner, Count::PerNode, &mut votes);
        }
        let mut instances = copies.instances.clone();
        instances.sort_by_cached_key(|&Instance { seat, .. }| {
            let node = self.current_node(seat).map(NodeIdx::index);
            let has_failed = self.config.units_of(seat).any(|unit| observed[unit].failed);
            let standing = match node {
                None => Standing::Inactive,
                Some(node) if !self.usable[node] => Standing::NodeUnusable,
                Some(node) if has_failed => Standing::Failed(Reverse(votes[node])),
                Some(node) => Standing::Healthy(Reverse(votes[node])),
            };
            let is_banned = node.is_some_and(|node| self.rows[seat][node] < 0);
            (is_banned, observed[seat].active.len() > 1, Reverse(self.facts.item(seat).priority), standing)
        });
        instances
    }
}

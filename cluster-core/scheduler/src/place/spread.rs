//! The instances of a clone, and the containers of a bundle (Pacemaker Explained, "Clone Options", "Clone
//! Stickiness").
//!
//! First every active instance that can stay where it is does so; then the others take what is left.

use super::influence::{Budget, Floor};
use super::rows::ABSENT;
use super::{Board, Placed, agenda};
use crate::config::{NodeIdx, ResourceIdx};
use crate::lower::{Copies, Instance, Source};
use std::cmp::Reverse;

/// How many instances each node has got.
struct Tally<'a> {
    owner: ResourceIdx,
    copies: &'a Copies,
    on_node: Vec<u32>,
    total: u32,
}

impl Tally<'_> {
    fn count(&mut self, node: NodeIdx) {
        self.on_node[node.index()] += 1;
        self.total += 1;
    }
}

impl Board<'_> {
    pub(super) fn spread(&mut self, owner: ResourceIdx) {
        let Some(copies) = self.facts.copies(owner) else { return };
        let mut row = self.rows[owner].to_vec();
        self.weigh_all(&mut row, owner, Floor::EveryNode);
        self.rows[owner].copy_from_slice(&row);
        self.report_collection(owner);

        let ranking = self.rank(owner, copies);
        let seats: Vec<ResourceIdx> = ranking.iter().map(|instance| instance.seat).collect();
        let mut tally = Tally { owner, copies, on_node: vec![0; row.len()], total: 0 };
        let open_nodes =
            self.config.node_indices().filter(|&n| self.usable[n.index()] && row[n.index()] != ABSENT);
        let fair_share = (copies.max / (open_nodes.count() as u32).max(1)).max(1);
        for &seat in &seats {
            let stays = self.current_node(seat).filter(|&node| {
                tally.total < copies.max
                    && tally.on_node[node.index()] < fair_share
                    && self.usable[node.index()]
                    && !(self.config[seat].is_unit() && self.has_failed(seat))
            });
            if let Some(node) = stays.filter(|&node| self.try_to_stay(seat, node, &tally)) {
                tally.count(node);
            }
        }
        for &seat in &seats {
            if self.placed[self.head(seat).index()].is_some() {
                continue;
            }
            if tally.total >= copies.max {
                self.leave_out(seat);
            } else if let Some(node) = self.place_instance(seat, None, &tally, &[]) {
                tally.count(node);
            }
        }
        self.rankings.insert(owner, ranking);
    }

    fn weigh_all(&self, row: &mut [i32], owner: ResourceIdx, floor: Floor) {
        let mut budget = Budget::full();
        for affinity in self.facts.item(owner).dependents.iter().map(|&index| self.facts.affinity(index)) {
            if self.has_say(affinity) {
                self.weigh(row, affinity, floor, &mut budget);
            }
        }
    }

    /// An instance that would rather be on another node stays all the same if another instance can go there.
    /// So each better node is set aside for one of those, as long as there are enough of them.
    fn try_to_stay(&mut self, seat: ResourceIdx, current: NodeIdx, tally: &Tally) -> bool {
        let parts: Vec<ResourceIdx> = self.config.subtree(seat).collect();
        let rows: Vec<Vec<i32>> = parts.iter().map(|&part| self.rows[part].to_vec()).collect();
        let adjustments = self.report.adjustments.len();
        let mut set_aside = Vec::new();
        loop {
            let chosen = self.place_instance(seat, Some(current), tally, &set_aside);
            if chosen == Some(current) {
                return true;
            }
            // A group that has no node now gets no second try; an idle instance takes what was set aside.
            if chosen.is_none() && parts.len() > 1 {
                return false;
            }
            for (&part, row) in parts.iter().zip(&rows) {
                self.unassign(part);
                self.rows[part].copy_from_slice(row);
            }
            self.report.adjustments.truncate(adjustments);
            let Some(better) = chosen else { return false };
            set_aside.push(better);
            if tally.total + set_aside.len() as u32 >= tally.copies.max {
                return false;
            }
        }
    }

    fn place_instance(
        &mut self,
        seat: ResourceIdx,
        favourite: Option<NodeIdx>,
        tally: &Tally,
        set_aside: &[NodeIdx],
    ) -> Option<NodeIdx> {
        let mut taken = tally.on_node.clone();
        set_aside.iter().for_each(|node| taken[node.index()] += 1);
        let is_closed = |node: usize| {
            !self.usable[node] || self.rows[tally.owner][node] < 0 || taken[node] >= tally.copies.node_max
        };
        let closed: Vec<bool> = (0..taken.len()).map(is_closed).collect();
        for part in self.config.subtree(seat) {
            self.ban_where(part, &Source::InstanceLimit, |node| closed[node.index()]);
        }
        for task in agenda::of_instance(self.config, self.facts, seat) {
            self.perform(task, favourite);
        }
        self.node_of_any(seat)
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

    fn has_failed(&self, seat: ResourceIdx) -> bool {
        self.config.units_of(seat).any(|unit| self.cluster.observed[unit].failed)
    }

    /// Those with the best reason to keep their node come first.
    fn rank(&self, owner: ResourceIdx, copies: &Copies) -> Vec<Instance> {
        let attachment = self.attachment(owner);
        let mut instances = copies.instances.clone();
        instances.sort_by_cached_key(|&Instance { seat, .. }| {
            let current = self.current_node(seat);
            let must_leave = current.is_some_and(|node| self.rows[seat][node.index()] < 0);
            let usable = current.filter(|node| self.usable[node.index()]);
            (
                must_leave,
                self.cluster.observed[seat].active.len() > 1,
                Reverse(self.facts.item(seat).priority),
                current.is_none(),
                usable.is_none(),
                usable.is_some() && self.has_failed(seat),
                Reverse(usable.map(|node| attachment[node.index()])),
            )
        });
        instances
    }

    /// How much the resources that are colocated with the clone like each node.
    fn attachment(&self, owner: ResourceIdx) -> Vec<i32> {
        let mut row = vec![0; self.config.nodes.len()];
        self.weigh_primaries(&mut row, owner, Floor::None, &mut Budget::full());
        self.weigh_all(&mut row, owner, Floor::None);
        row
    }
}

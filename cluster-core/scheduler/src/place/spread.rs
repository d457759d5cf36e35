//! Places the instances of a clone, or the containers of a bundle.
//!
//! A *slot* is room for one instance: a node has `clone-node-max` of them, and the cluster `clone-max`. The
//! instances are sorted by [`InstanceKey`], and take slots in two [`ROUNDS`]: first active instances may keep their
//! nodes, and then the others get the best free slots.
//! `docs/internals/scheduler.md` states the rules, under "Instances".

use super::agenda::{self, Task};
use super::draft::Draft;
use super::influence::VoteMode;
use super::relatives::{Relatives, Side};
use super::rows;
use super::{Placed, Placer};
use crate::config::{NodeIdx, ResourceIdx};
use crate::lower::{Copies, Instance, Source};
use std::cmp::Reverse;

/// The order in which instances get slots. The fields are compared in order, and the lowest key goes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct InstanceKey {
    is_banned_from_its_node: bool,
    is_multiply_active: bool,
    /// The configured priority or the best promotion score, whichever is higher.
    priority: Reverse<i32>,
    health: Health,
    /// The votes of colocated resources for the instance's node; 0 if it has no usable one.
    votes: Reverse<i32>,
}

/// The state of an instance, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    Healthy,
    Failed,
    NodeUnusable,
    Inactive,
}

/// A way for an instance to get a slot.
#[derive(Clone, Copy)]
enum Round {
    KeepCurrentNode,
    TakeBestFreeSlot,
}

/// Each round is offered to all unplaced instances before the next begins. Instances that remain are stopped.
const ROUNDS: [Round; 2] = [Round::KeepCurrentNode, Round::TakeBestFreeSlot];

/// The number of further instances that each node, and the whole cluster, may get.
#[derive(Clone)]
struct Slots {
    on_node: Vec<u32>,
    total: u32,
}

/// The limits that remain while the instances of one clone or bundle are placed.
struct Quotas {
    slots: Slots,
    /// For each node, how many more instances may keep it in [`Round::KeepCurrentNode`].
    keepable: Vec<u32>,
}

/// The tentative placement of one instance. It changes nothing until it is accepted.
struct Proposal {
    instance: ResourceIdx,
    /// The slots that the instance may choose from.
    slots: Slots,
    /// The scores of the instance; for a group, those of its first member.
    scores: Draft,
    /// The tasks that complete the placement.
    tasks: Vec<Task>,
    /// The current node, if the instance is to keep it.
    kept_node: Option<NodeIdx>,
}

impl Placer<'_> {
    /// Places all instances of a clone or bundle.
    pub(super) fn spread(&mut self, collection: ResourceIdx) {
        let Some(copies) = self.facts.copies(collection) else { return };
        let mut row = self.rows[collection].to_vec();
        Relatives::exhaustive(self, Side::Dependents).add_all_votes(collection, VoteMode::Rank, &mut row);
        self.rows[collection].copy_from_slice(&row);
        self.report_collection(collection);

        let mut quotas = self.initial_quotas(collection, copies);
        let ranking = self.rank_instances(collection, copies);
        let mut unplaced: Vec<ResourceIdx> = ranking.iter().map(|instance| instance.seat).collect();
        for round in ROUNDS {
            unplaced.retain(|&instance| !self.try_to_place(round, instance, &mut quotas));
        }
        for instance in unplaced {
            self.stop_surplus_instance(instance);
        }
        self.rankings.insert(collection, ranking);
    }

    /// Each usable node on which the collection's score is not negative gets `clone-node-max` slots. A node may keep
    /// only its even share of the instances, so that they spread out when more nodes become usable.
    fn initial_quotas(&self, collection: ResourceIdx, copies: &Copies) -> Quotas {
        let score = |node: NodeIdx| self.rows.get(collection, node).filter(|_| self.usable[node.index()]);
        let scores = self.config.node_indices().map(score);
        let usable_nodes = scores.clone().flatten().count() as u32;
        let even_share = (copies.max / usable_nodes.max(1)).max(1);
        let on_node = scores.map(|score| if matches!(score, Some(0..)) { copies.node_max } else { 0 });
        Quotas {
            slots: Slots { on_node: on_node.collect(), total: copies.max },
            keepable: vec![even_share; self.config.nodes.len()],
        }
    }

    fn rank_instances(&self, collection: ResourceIdx, copies: &Copies) -> Vec<Instance> {
        let mut votes = vec![0; self.config.nodes.len()];
        for side in [Side::Primaries, Side::Dependents] {
            Relatives::exhaustive(self, side).add_all_votes(collection, VoteMode::PerNode, &mut votes);
        }
        let mut instances = copies.instances.clone();
        instances.sort_by_cached_key(|instance| self.instance_key(instance.seat, &votes));
        instances
    }

    fn instance_key(&self, instance: ResourceIdx, votes: &[i32]) -> InstanceKey {
        let observed = &self.cluster.observed;
        let node = self.current_node(instance).map(NodeIdx::index);
        let has_failed = || self.config.primitives_of(instance).any(|primitive| observed[primitive].failed);
        let (health, votes) = match node {
            None => (Health::Inactive, 0),
            Some(node) if !self.usable[node] => (Health::NodeUnusable, 0),
            Some(node) if has_failed() => (Health::Failed, votes[node]),
            Some(node) => (Health::Healthy, votes[node]),
        };
        InstanceKey {
            is_banned_from_its_node: node.is_some_and(|node| self.rows[instance][node] < 0),
            is_multiply_active: observed[instance].active.len() > 1,
            priority: Reverse(self.facts.item(instance).priority),
            health,
            votes: Reverse(votes),
        }
    }

    /// Places the instance by the rule of this round. Returns false if it remains unplaced.
    fn try_to_place(&mut self, round: Round, instance: ResourceIdx, quotas: &mut Quotas) -> bool {
        if quotas.slots.total == 0 {
            return false;
        }
        let proposal = match round {
            Round::KeepCurrentNode => self
                .keepable_node(instance, quotas)
                .and_then(|node| self.propose_to_keep(instance, node, quotas.slots.clone())),
            Round::TakeBestFreeSlot => Some(self.propose_free_slot(instance, quotas.slots.clone())),
        };
        let Some(proposal) = proposal else { return false };
        self.accept(proposal, quotas);
        true
    }

    /// The instance's current node, if that is usable and has not yet kept its even share of instances.
    fn keepable_node(&self, instance: ResourceIdx, quotas: &Quotas) -> Option<NodeIdx> {
        let node = self.current_node(instance)?;
        // A failed primitive restarts anyway, so it gains nothing by keeping its node.
        let may_keep = self.usable[node.index()]
            && quotas.keepable[node.index()] > 0
            && !self.cluster.observed[instance].failed;
        may_keep.then_some(node)
    }

    /// Proposes that the instance keeps its current node.
    ///
    /// Instances are interchangeable. So if a better node has a free slot, this instance need not move there: a later
    /// one can start there instead. The slots of all better nodes are therefore set aside, and the instance stays if
    /// the cluster still has a slot left for it. An unmanaged instance stays regardless of scores.
    ///
    /// Returns `None`, which leaves the instance to the next round, if the better nodes take up all remaining slots,
    /// or if the instance is a primitive that may not run on its current node.
    fn propose_to_keep(&self, instance: ResourceIdx, current: NodeIdx, mut slots: Slots) -> Option<Proposal> {
        // A vote is ignored if it leaves no node to run on. Setting nodes aside can therefore change which votes
        // count, so the scores are computed again in each pass.
        while slots.total > 0 {
            let proposal = Proposal { kept_node: Some(current), ..self.propose_free_slot(instance, slots) };
            let (primitive, row) = (proposal.scores.primitive, proposal.scores.row());
            if !self.cluster.observed[primitive].managed {
                return Some(proposal);
            }
            let mut better_nodes = self.shortlist(primitive, row).with_room;
            let can_stay = better_nodes.contains(&current);
            if can_stay {
                better_nodes.retain(|node| row[node.index()] > row[current.index()]);
            }
            if better_nodes.is_empty() {
                // If a group cannot stay, its proposal has no node left. Accepting it stops the group, and an
                // inactive instance starts on another node in the next round.
                let is_group = primitive != instance;
                return (can_stay || is_group).then_some(proposal);
            }
            slots = proposal.slots;
            for node in better_nodes {
                slots.take(node, slots.on_node[node.index()]);
            }
        }
        None
    }

    /// Proposes to place the instance on any node that has a free slot, and scores those nodes with its colocations.
    fn propose_free_slot(&self, instance: ResourceIdx, slots: Slots) -> Proposal {
        let mut scores = self.draft(self.first_member(instance));
        scores.ban_where(&Source::InstanceLimit, |node| slots.is_full(node));
        let mut tasks = agenda::for_instance(self.config, self.facts, instance);
        // The tasks that score the first primitive are done now, on the draft. The others wait for `accept`.
        tasks.retain(|&task| match task {
            Task::Score(primitive, term) if primitive == scores.primitive => {
                self.add_term(&mut scores, term);
                false
            }
            _ => true,
        });
        Proposal { instance, slots, scores, tasks, kept_node: None }
    }

    /// Places the instance as proposed, and counts it against the quotas.
    fn accept(&mut self, proposal: Proposal, quotas: &mut Quotas) {
        let Proposal { instance, slots, scores, tasks, kept_node } = proposal;
        let is_group = scores.primitive != instance;
        if is_group {
            // The score report shows a group with its bans, but before its members' colocations apply. The first
            // member is banned directly, because its draft has already recorded these bans for `explain`.
            rows::ban_where(&mut self.rows[scores.primitive], |node| slots.is_full(node));
            for member in self.config.subtree(instance) {
                self.ban_where(member, &Source::InstanceLimit, |node| slots.is_full(node));
            }
            self.report_collection(instance);
        }
        self.commit(scores);
        for task in tasks {
            self.perform(task, kept_node);
        }
        if let Some(node) = kept_node {
            quotas.keepable[node.index()] -= 1;
        }
        if let Some(node) = self.node_of_any(instance) {
            quotas.slots.take(node, 1);
        }
    }

    /// Stops an instance that got no slot. Its unmanaged primitives stay where they are.
    fn stop_surplus_instance(&mut self, instance: ResourceIdx) {
        for primitive in self.config.primitives_of(instance) {
            self.ban_where(primitive, &Source::InstanceLimit, |_| true);
            if self.cluster.observed[primitive].managed {
                self.placed[primitive.index()] = Some(Placed::NOWHERE);
            } else {
                self.choose(primitive, None);
            }
        }
    }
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

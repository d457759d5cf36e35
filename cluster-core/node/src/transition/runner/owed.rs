//! The notifications that an aborted transition still owes: those after its actions, and those about a fenced node.
//!
//! A fencing erases the node's history, so no later transition knows that its instances were demoted or stopped. Agents
//! rely on hearing of that: MariaDB's applies its relay log then, and would otherwise be promoted without those rows.

use super::{ABORT_PROOF_PRIORITY, Runner, State};
use crate::ocf::Task;
use crate::resources::base;
use crate::transition::slots::Slot;
use rhapsody_transition::ActionKind;
use std::collections::{BTreeMap, BTreeSet};

impl Runner {
    /// The primitives with an abort-proof notification that is ready or in flight, or gets all its inputs if those
    /// succeed.
    pub(crate) fn owed_resources(&self) -> BTreeSet<String> {
        let unblocked =
            self.lanes.iter().flat_map(|lane| &lane.unblocked[Slot::None as usize]).map(|(.., i)| i);
        let ready = unblocked.chain(&self.ready_pseudo).chain(self.deferred.iter().map(|(_, i)| i));
        let mut succeeding: Vec<usize> =
            ready.filter(|i| self.is_abort_proof(**i)).chain(&self.in_flight).copied().collect();
        let (mut owed, mut missing_inputs) = (BTreeSet::new(), BTreeMap::new());
        while let Some(i) = succeeding.pop() {
            let action = &self.transition.actions[i];
            if self.is_abort_proof(i) && action.kind == ActionKind::Resource {
                owed.extend(action.resource.as_ref().map(|resource| base(&resource.id).to_owned()));
            }
            for &follower in self.steps[i].followers.iter().filter(|i| self.is_abort_proof(**i)) {
                let missing = missing_inputs.entry(follower).or_insert(self.steps[follower].missing_inputs);
                *missing -= 1;
                if *missing == 0 && self.steps[follower].state == State::Waiting {
                    succeeding.push(follower);
                }
            }
        }
        owed
    }

    /// The keys of the fencings that have begun, and have not failed.
    pub(crate) fn begun_fencings(&self) -> impl Iterator<Item = &str> {
        let has_begun = |i: &usize| matches!(self.steps[*i].state, State::InFlight | State::Confirmed);
        let begun = (0..self.steps.len()).filter(has_begun).map(|i| &self.transition.actions[i]);
        begun
            .filter(|action| action.kind == ActionKind::Cluster && Task::of(action) == Task::Fence)
            .map(|it| &*it.key)
    }

    /// Gives up the notifications of these primitives that have not begun.
    pub(crate) fn drop_notifications(&mut self, primitives: &BTreeSet<String>) {
        let dropped = self.waiting().filter(|action| {
            Task::of(action) == Task::Notify
                && action.resource.as_ref().is_some_and(|resource| primitives.contains(base(&resource.id)))
        });
        for id in dropped.map(|action| action.id).collect::<Vec<_>>() {
            self.fail(id);
        }
    }

    /// Once a fencing has begun, makes the way to each post-notification abort-proof, unless it would begin an
    /// operation that changes a resource.
    pub(super) fn keep_notifications_of_fencing(&mut self) {
        if self.begun_fencings().next().is_none() {
            return;
        }
        let mut reachable = self.reachable_without_changes();
        let is_post_notification =
            |i: &usize| self.is_abort_proof(*i) && self.transition.actions[*i].kind == ActionKind::Resource;
        let mut needed: Vec<usize> = reachable.iter().copied().filter(is_post_notification).collect();
        while let Some(i) = needed.pop() {
            if reachable.remove(&i) {
                needed.extend(self.transition.actions[i].inputs.iter().filter_map(|id| self.index.get(id)));
                self.make_abort_proof(i);
            }
        }
    }

    fn task(&self, i: usize) -> Task {
        Task::of(&self.transition.actions[i])
    }

    /// The waiting pseudo actions and notifications that need only each other and the actions in flight.
    fn reachable_without_changes(&self) -> BTreeSet<usize> {
        let is_candidate = |i: usize| {
            self.steps[i].state == State::Waiting
                && (self.transition.actions[i].kind == ActionKind::Pseudo || self.task(i) == Task::Notify)
        };
        let mut missing: Vec<usize> = self.steps.iter().map(|step| step.missing_inputs).collect();
        let mut reachable: BTreeSet<usize> =
            (0..missing.len()).filter(|&i| missing[i] == 0 && is_candidate(i)).collect();
        let mut succeeding: Vec<usize> = reachable.union(&self.in_flight).copied().collect();
        while let Some(i) = succeeding.pop() {
            for &follower in &self.steps[i].followers {
                missing[follower] -= 1;
                if missing[follower] == 0 && is_candidate(follower) {
                    reachable.insert(follower);
                    succeeding.push(follower);
                }
            }
        }
        reachable
    }

    fn make_abort_proof(&mut self, i: usize) {
        self.rerank(i, |runner| {
            runner.transition.actions[i].priority = ABORT_PROOF_PRIORITY;
            (runner.steps[i].slot, runner.steps[i].turn) = (Slot::None, 0);
        });
    }
}

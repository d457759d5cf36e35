//! Keeps an abort from dropping the notifications about a fenced node's instances.
//!
//! A fencing erases the node's history, so no later transition knows that they were demoted or stopped. Agents rely on
//! hearing of that: MariaDB's applies its relay log then, and would otherwise be promoted without those rows.

use super::{ABORT_PROOF_PRIORITY, Runner, State};
use crate::ocf::Task;
use rhapsody_transition::ActionKind;
use std::collections::BTreeSet;

impl Runner {
    /// Once a fencing has begun, makes the way to each post-notification abort-proof, unless it would begin an
    /// operation that changes a resource.
    pub(super) fn keep_notifications_of_fencing(&mut self) {
        let has_begun = |i: usize| matches!(self.steps[i].state, State::InFlight | State::Confirmed);
        if !(0..self.steps.len()).any(|i| has_begun(i) && self.task(i) == Task::Fence) {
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
        let (step, rank) = (&self.steps[i], self.rank(i));
        let was_unblocked = self.lanes[step.lane].unblocked[step.load as usize].remove(&rank);
        self.transition.actions[i].priority = ABORT_PROOF_PRIORITY;
        if was_unblocked {
            self.make_ready(i);
        }
    }
}

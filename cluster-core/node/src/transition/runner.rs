//! Tracks which actions of a transition are ready, and whether it is over.
//!
//! After an abort, actions in flight finish and waiting ones are dropped, except those of [`ABORT_PROOF_PRIORITY`]. The
//! runner is queried after every input, so frequent queries do not scan the whole graph.

mod owed;

use super::last_promoted::AwaitedStart;
use super::slots::{self, Forfeited, Slot, Taken};
use crate::NodeId;
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// As in Pacemaker, actions of this priority run despite an abort: a pre-notification needs its post-notification.
pub(super) const ABORT_PROOF_PRIORITY: i32 = 1_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    InFlight,
    Confirmed,
    Failed,
}

/// The progress of the action with the same index in the transition.
#[derive(Debug, Clone)]
struct Step {
    state: State,
    slot: Slot,
    /// For a service in a crash loop, the time of its last failure. Otherwise 0.
    turn: u64,
    /// The index in [`Runner::lanes`].
    lane: usize,
    /// The number of inputs that are not confirmed yet.
    missing_inputs: usize,
    /// The indices of the actions that have this one as an input.
    followers: Vec<usize>,
}

/// Sorts actions by their turn, by descending priority, and then in synapse order.
type Rank = (u64, Reverse<i32>, usize);

/// The actions of one node.
#[derive(Debug, Clone, Default)]
struct Lane {
    name: String,
    node: Option<NodeId>,
    /// The maximum number of operations that run on the node at once.
    limit: Option<u32>,
    /// The actions that wait only for the limits, by [`Slot`].
    unblocked: [BTreeSet<Rank>; Slot::ALL.len()],
}

/// The operations in flight, of whichever transition.
#[derive(Debug, Default)]
pub(crate) struct Occupancy {
    pub nodes: BTreeMap<NodeId, Taken>,
    pub cluster: Taken,
}

/// A transition and its progress. [`Basis`](super::basis::Basis) builds it.
#[derive(Debug, Clone)]
pub struct Runner {
    transition: Transition,
    /// The transition's number, for transition keys and the journal.
    pub(crate) number: u32,
    steps: Vec<Step>,
    /// The index of each action in the transition and in `steps`. The other fields refer to actions by that index.
    index: BTreeMap<ActionId, usize>,
    lanes: Vec<Lane>,
    /// Pseudo actions whose inputs are confirmed.
    ready_pseudo: Vec<usize>,
    in_flight: BTreeSet<usize>,
    /// Actions that were set aside, each after the time of its return in milliseconds on the monotonic clock.
    deferred: BTreeSet<(u64, usize)>,
    is_aborted: bool,
    /// The scheduler's other actions were [dropped](super::primaries).
    pub(crate) has_only_probes: bool,
    /// The starts of the instances that were [promoted last](super::last_promoted), by primitive.
    pub(crate) awaited_starts: BTreeMap<String, AwaitedStart>,
}

impl Runner {
    pub(crate) fn new(transition: Transition, forfeited: &Forfeited) -> Runner {
        let actions = &transition.actions;
        let index: BTreeMap<ActionId, usize> =
            actions.iter().enumerate().map(|(i, action)| (action.id, i)).collect();
        let (mut steps, lanes) = steps_and_lanes(actions, slots::assign(actions, &index, forfeited));
        link_steps(&mut steps, actions, &index);
        let mut runner = Runner {
            transition,
            number: 0,
            steps,
            index,
            lanes,
            ready_pseudo: Vec::new(),
            in_flight: BTreeSet::new(),
            deferred: BTreeSet::new(),
            is_aborted: false,
            has_only_probes: false,
            awaited_starts: BTreeMap::new(),
        };
        for i in 0..runner.steps.len() {
            runner.make_ready(i);
        }
        runner
    }

    /// Sets the id and the limit of each node, by its name.
    pub(crate) fn set_nodes(&mut self, describe: impl Fn(&str) -> (Option<NodeId>, Option<u32>)) {
        self.lanes.iter_mut().for_each(|lane| (lane.node, lane.limit) = describe(&lane.name));
    }

    /// Lets the matching actions begin without a slot.
    pub(crate) fn waive_slots(&mut self, matches: impl Fn(&Action) -> bool) {
        for i in 0..self.steps.len() {
            if self.steps[i].slot > Slot::Urgent && matches(&self.transition.actions[i]) {
                self.rerank(i, |runner| (runner.steps[i].slot, runner.steps[i].turn) = (Slot::None, 0));
            }
        }
    }

    /// Puts back the actions that have a turn, but no stop. The earliest turn goes first.
    pub(crate) fn assign_turns(&mut self, turn_of: impl Fn(&Action) -> Option<u64>) {
        for i in 0..self.steps.len() {
            if matches!(self.steps[i].slot, Slot::Work | Slot::Migration)
                && let Some(turn) = turn_of(&self.transition.actions[i])
            {
                self.rerank(i, |runner| runner.steps[i].turn = turn.max(1));
            }
        }
    }

    /// Changes the slot or the rank of an action, which may be unblocked already.
    fn rerank(&mut self, i: usize, change: impl FnOnce(&mut Runner)) {
        let was_unblocked = self.withdraw(i);
        change(self);
        if was_unblocked {
            self.make_ready(i);
        }
    }

    /// Takes the action out of its lane. Returns whether it was there.
    fn withdraw(&mut self, i: usize) -> bool {
        let (step, rank) = (&self.steps[i], self.rank(i));
        self.lanes[step.lane].unblocked[step.slot as usize].remove(&rank)
    }

    /// The graph that is being run.
    pub fn transition(&self) -> &Transition {
        &self.transition
    }

    fn rank(&self, i: usize) -> Rank {
        (self.steps[i].turn, Reverse(self.transition.actions[i].priority), i)
    }

    /// Offers the action to [`next_ready`](Self::next_ready), if all its inputs are confirmed.
    fn make_ready(&mut self, i: usize) {
        let (step, rank) = (&self.steps[i], self.rank(i));
        if step.missing_inputs > 0 || step.state != State::Waiting {
            return;
        }
        if self.transition.actions[i].kind == ActionKind::Pseudo {
            self.ready_pseudo.push(i);
        } else {
            self.lanes[step.lane].unblocked[step.slot as usize].insert(rank);
        }
    }

    /// Changes the action's state, and on confirmation unblocks its followers.
    fn set_state(&mut self, id: ActionId, state: State) {
        let Some(&i) = self.index.get(&id) else { return };
        match self.steps[i].state {
            State::Waiting => _ = self.withdraw(i),
            State::InFlight => _ = self.in_flight.remove(&i),
            State::Confirmed | State::Failed => return,
        }
        self.steps[i].state = state;
        if state == State::InFlight {
            self.in_flight.insert(i);
        } else if state == State::Confirmed {
            for follower in std::mem::take(&mut self.steps[i].followers) {
                self.steps[follower].missing_inputs -= 1;
                self.make_ready(follower);
            }
        }
    }

    pub(crate) fn action(&self, id: ActionId) -> Option<&Action> {
        self.index.get(&id).map(|i| &self.transition.actions[*i])
    }

    pub(crate) fn slot(&self, id: ActionId) -> Slot {
        self.index.get(&id).map_or(Slot::None, |i| self.steps[*i].slot)
    }

    /// The first action that has its inputs and a slot. Ready pseudo actions are confirmed as a side effect. The caller
    /// must change its state or [`defer`](Self::defer) it, or it is returned again.
    ///
    /// Stops go before other operations. Services in a crash loop could otherwise keep their queue full.
    pub(crate) fn next_ready(&mut self, occupancy: &Occupancy) -> Option<ActionId> {
        while let Some(i) = self.ready_pseudo.pop() {
            if self.may_run(i) {
                self.confirm(self.transition.actions[i].id);
            }
        }
        let Transition { batch_limit, migration_limit, .. } = self.transition;
        let batch_limit = (batch_limit > 0).then_some(batch_limit);
        let heads = self.lanes.iter().flat_map(|lane| {
            let heads = Slot::ALL
                .into_iter()
                .filter_map(|slot| Some((slot, *lane.unblocked[slot as usize].first()?)));
            heads.filter(|(slot, (.., i))| {
                let taken =
                    lane.node.and_then(|node| occupancy.nodes.get(&node)).copied().unwrap_or_default();
                self.may_run(*i)
                    && taken.has_room(*slot, lane.limit, migration_limit)
                    && occupancy.cluster.has_room(*slot, batch_limit, None)
            })
        });
        let in_order =
            heads.map(|(slot, rank)| (if slot == Slot::Migration { Slot::Work } else { slot }, rank));
        in_order.min().map(|(_, (.., i))| self.transition.actions[i].id)
    }

    fn may_run(&self, i: usize) -> bool {
        !self.is_aborted || self.is_abort_proof(i)
    }

    pub(crate) fn mark_in_flight(&mut self, id: ActionId) {
        self.set_state(id, State::InFlight);
    }

    pub(crate) fn confirm(&mut self, id: ActionId) {
        self.set_state(id, State::Confirmed);
    }

    pub(crate) fn fail(&mut self, id: ActionId) {
        self.set_state(id, State::Failed);
    }

    /// Sets a ready action aside until a [`resume`](Self::resume) at that time, so that it hides no later one.
    pub(crate) fn defer(&mut self, id: ActionId, until: u64) {
        let Some(&i) = self.index.get(&id) else { return };
        self.withdraw(i);
        self.deferred.insert((until, i));
    }

    /// Lets the matching actions run without waiting for this one.
    pub(crate) fn release_followers(&mut self, id: ActionId, matches: impl Fn(&Action) -> bool) {
        let Some(&i) = self.index.get(&id) else { return };
        let actions = &self.transition.actions;
        let released: Vec<usize> =
            self.steps[i].followers.extract_if(.., |next| matches(&actions[*next])).collect();
        for follower in released {
            self.steps[follower].missing_inputs -= 1;
            self.make_ready(follower);
        }
    }

    /// When the next deferred action is due, of those that wait for a later time than `now`.
    pub(crate) fn deadline(&self, now: u64) -> Option<u64> {
        self.deferred.range((now + 1, 0)..).next().map(|(at, _)| *at)
    }

    /// Makes the deferred actions that are due ready again.
    pub(crate) fn resume(&mut self, now: u64) {
        while let Some(&(at, i)) = self.deferred.first().filter(|(at, _)| *at <= now) {
            self.deferred.remove(&(at, i));
            self.make_ready(i);
        }
    }

    /// Starts no further action, except those of [`ABORT_PROOF_PRIORITY`].
    pub(crate) fn abort(&mut self) {
        self.resume(u64::MAX);
        self.is_aborted = true;
        self.keep_notifications_of_fencing();
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    pub(crate) fn find_in_flight(&self, matches: impl Fn(&Action) -> bool) -> Option<ActionId> {
        let mut actions = self.in_flight.iter().map(|i| &self.transition.actions[*i]);
        actions.find(|action| matches(action)).map(|action| action.id)
    }

    fn is_abort_proof(&self, i: usize) -> bool {
        self.transition.actions[i].priority >= ABORT_PROOF_PRIORITY
    }

    /// Whether no action is in flight, deferred or ready. To find that out, it confirms the pseudo actions that are
    /// ready.
    pub(crate) fn is_over(&mut self) -> bool {
        self.in_flight() == 0 && self.deferred.is_empty() && self.next_ready(&Occupancy::default()).is_none()
    }

    /// The number of actions that were never carried out.
    pub(crate) fn left_over(&self) -> usize {
        self.steps.iter().filter(|step| step.state == State::Waiting).count()
    }

    /// The actions that have not been initiated.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Action> {
        let steps = self.steps.iter().zip(&self.transition.actions);
        steps.filter(|(step, _)| step.state == State::Waiting).map(|(_, action)| action)
    }
}

/// A waiting step for each action, and an empty lane for each node.
fn steps_and_lanes(actions: &[Action], slots: Vec<Slot>) -> (Vec<Step>, Vec<Lane>) {
    let mut steps = Vec::with_capacity(actions.len());
    let mut lanes = Vec::new();
    let mut lane_by_node = BTreeMap::new();
    for (action, slot) in actions.iter().zip(slots) {
        let node = action.router_node.as_deref().or(action.node.as_deref());
        let lane = *lane_by_node.entry(node).or_insert_with(|| {
            lanes.push(Lane { name: node.unwrap_or_default().to_owned(), ..Lane::default() });
            lanes.len() - 1
        });
        steps.push(Step {
            state: State::Waiting,
            slot,
            turn: 0,
            lane,
            missing_inputs: 0,
            followers: Vec::new(),
        });
    }
    (steps, lanes)
}

/// Enters the actions' inputs into their steps. An input that is not in the graph was optional.
fn link_steps(steps: &mut [Step], actions: &[Action], index: &BTreeMap<ActionId, usize>) {
    for (i, action) in actions.iter().enumerate() {
        for input in action.inputs.iter().filter_map(|id| index.get(id)) {
            steps[*input].followers.push(i);
            steps[i].missing_inputs += 1;
        }
    }
}

#[cfg(test)]
mod tests;

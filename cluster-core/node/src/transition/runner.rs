//! Tracks which actions of a transition are ready, and whether it is over.
//!
//! After an abort, actions in flight finish and waiting ones are dropped, except those of [`ABORT_PROOF_PRIORITY`]. The
//! runner is queried after every input, so frequent queries do not scan the whole graph.

use crate::ocf::Task;
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// As in Pacemaker, actions of this priority run despite an abort: a pre-notification needs its post-notification.
const ABORT_PROOF_PRIORITY: i32 = 1_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    InFlight,
    Confirmed,
    Failed,
}

/// The limits of its node that an action counts against. Each kind also counts against the limits of those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Load {
    Nothing,
    Operation,
    Migration,
}

/// The progress of the action with the same index in the transition.
#[derive(Debug, Clone)]
struct Step {
    state: State,
    load: Load,
    /// The index in [`Runner::lanes`].
    lane: usize,
    /// The number of inputs that are not confirmed yet.
    missing: usize,
    followers: Vec<usize>,
}

/// Sorts actions by descending priority, and then in synapse order.
type Rank = (Reverse<i32>, usize);

/// The actions of one node.
#[derive(Debug, Clone, Default)]
struct Lane {
    node: String,
    /// The maximum number of operations that run on the node at once.
    limit: Option<u32>,
    /// The actions that wait only for the node's limits, by [`Load`].
    unblocked: [BTreeSet<Rank>; 3],
    operations: u32,
    migrations: u32,
}

/// A transition and its progress. [`Basis`](super::basis::Basis) builds it.
#[derive(Debug, Clone)]
pub struct Runner {
    transition: Transition,
    pub(crate) number: u32,
    steps: Vec<Step>,
    index: BTreeMap<ActionId, usize>,
    lanes: Vec<Lane>,
    /// Pseudo actions whose inputs are confirmed.
    ready_pseudo: Vec<usize>,
    in_flight: BTreeSet<usize>,
    /// Actions that wait only for a time, with that time.
    deferred: BTreeSet<(u64, usize)>,
    /// The reason of the abort, if there was one.
    pub(crate) aborted: Option<String>,
}

impl Runner {
    pub(crate) fn new(transition: Transition) -> Runner {
        let actions = &transition.actions;
        let index: BTreeMap<ActionId, usize> = actions.iter().enumerate().map(|(i, a)| (a.id, i)).collect();
        let mut nodes = BTreeMap::new();
        let mut steps: Vec<Step> = Vec::with_capacity(actions.len());
        for action in actions {
            let next = nodes.len();
            let lane = *nodes.entry(action.node.as_deref()).or_insert(next);
            steps.push(Step {
                state: State::Waiting,
                load: load(action),
                lane,
                missing: 0,
                followers: Vec::new(),
            });
        }
        for (i, action) in actions.iter().enumerate() {
            // An input that is not in the graph was optional.
            for input in action.inputs.iter().filter_map(|id| index.get(id)) {
                steps[*input].followers.push(i);
                steps[i].missing += 1;
            }
        }
        let mut lanes: Vec<Lane> = nodes.values().map(|_| Lane::default()).collect();
        for (node, lane) in nodes {
            node.unwrap_or_default().clone_into(&mut lanes[lane].node);
        }
        let (ready_pseudo, in_flight, deferred) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        let mut runner = Runner {
            transition,
            number: 0,
            steps,
            index,
            lanes,
            ready_pseudo,
            in_flight,
            deferred,
            aborted: None,
        };
        (0..runner.steps.len()).for_each(|i| runner.make_ready(i));
        runner
    }

    /// Sets the number of operations that may run at once, for each node name.
    pub(crate) fn limit(&mut self, limit_of: impl Fn(&str) -> u32) {
        self.lanes.iter_mut().for_each(|lane| lane.limit = Some(limit_of(&lane.node)));
    }

    /// The graph that is being run.
    pub fn transition(&self) -> &Transition {
        &self.transition
    }

    fn rank(&self, i: usize) -> Rank {
        (Reverse(self.transition.actions[i].priority), i)
    }

    /// Makes the action available to [`ready`](Self::ready), if all its inputs are confirmed.
    fn make_ready(&mut self, i: usize) {
        let (step, rank) = (&self.steps[i], self.rank(i));
        if step.missing > 0 || step.state != State::Waiting {
            return;
        }
        if self.transition.actions[i].kind == ActionKind::Pseudo {
            self.ready_pseudo.push(i);
        } else {
            self.lanes[step.lane].unblocked[step.load as usize].insert(rank);
        }
    }

    /// Changes the action's state, updates its node's counters, and on confirmation unblocks its followers.
    fn set(&mut self, id: ActionId, state: State) {
        let Some(&i) = self.index.get(&id) else { return };
        let rank = self.rank(i);
        let step = &mut self.steps[i];
        let lane = &mut self.lanes[step.lane];
        let (operation, migration) = (step.load >= Load::Operation, step.load == Load::Migration);
        match step.state {
            State::Waiting => drop(lane.unblocked[step.load as usize].remove(&rank)),
            State::InFlight => {
                self.in_flight.remove(&i);
                lane.operations -= u32::from(operation);
                lane.migrations -= u32::from(migration);
            }
            State::Confirmed | State::Failed => return,
        }
        step.state = state;
        if state == State::InFlight {
            self.in_flight.insert(i);
            lane.operations += u32::from(operation);
            lane.migrations += u32::from(migration);
        } else if state == State::Confirmed {
            for follower in std::mem::take(&mut step.followers) {
                self.steps[follower].missing -= 1;
                self.make_ready(follower);
            }
        }
    }

    /// The actions to initiate, highest priority first. Ready pseudo actions are confirmed as a side effect. The caller
    /// reports each action's progress with [`mark_in_flight`](Self::mark_in_flight) or [`confirm`](Self::confirm).
    pub(crate) fn ready(&mut self) -> Vec<Action> {
        self.ready_ids().into_iter().filter_map(|id| self.action(id).cloned()).collect()
    }

    pub(crate) fn action(&self, id: ActionId) -> Option<&Action> {
        self.index.get(&id).map(|i| &self.transition.actions[*i])
    }

    /// Like [`ready`](Self::ready), but returns only the ids, for a caller that may not initiate all actions.
    pub(crate) fn ready_ids(&mut self) -> Vec<ActionId> {
        let min_priority = if self.aborted.is_some() { ABORT_PROOF_PRIORITY } else { i32::MIN };
        while let Some(i) = self.ready_pseudo.pop() {
            let action = &self.transition.actions[i];
            if action.priority >= min_priority {
                self.confirm(action.id);
            }
        }
        let room =
            |limit: Option<u32>, used: u32| limit.map_or(usize::MAX, |max| max.saturating_sub(used) as usize);
        let mut ready: Vec<Rank> = Vec::new();
        for lane in &self.lanes {
            let unblocked = |load: Load| {
                lane.unblocked[load as usize]
                    .iter()
                    .copied()
                    .take_while(|(Reverse(priority), _)| *priority >= min_priority)
            };
            let operations = room(lane.limit, lane.operations);
            let migrations = room(self.transition.migration_limit, lane.migrations).min(operations);
            let mut on_node: Vec<Rank> = unblocked(Load::Operation).take(operations).collect();
            on_node.extend(unblocked(Load::Migration).take(migrations));
            on_node.sort_unstable();
            ready.extend(on_node.into_iter().take(operations).chain(unblocked(Load::Nothing)));
        }
        ready.sort_unstable();
        if self.transition.batch_limit > 0 {
            ready.truncate((self.transition.batch_limit as usize).saturating_sub(self.in_flight()));
        }
        ready.into_iter().map(|(_, i)| self.transition.actions[i].id).collect()
    }

    pub(crate) fn mark_in_flight(&mut self, id: ActionId) {
        self.set(id, State::InFlight);
    }

    pub(crate) fn confirm(&mut self, id: ActionId) {
        self.set(id, State::Confirmed);
    }

    pub(crate) fn fail(&mut self, id: ActionId) {
        self.set(id, State::Failed);
    }

    /// Sets a ready action aside, so that it does not count against its node's limit meanwhile.
    pub(crate) fn defer(&mut self, id: ActionId, until: u64) {
        let Some(&i) = self.index.get(&id) else { return };
        let (step, rank) = (&self.steps[i], self.rank(i));
        self.lanes[step.lane].unblocked[step.load as usize].remove(&rank);
        self.deferred.insert((until, i));
    }

    /// When the next deferred action is due.
    pub(crate) fn deadline(&self) -> Option<u64> {
        self.deferred.first().map(|(at, _)| *at)
    }

    /// Makes the deferred actions that are due ready again.
    pub(crate) fn resume(&mut self, now: u64) {
        while let Some(&(at, i)) = self.deferred.first().filter(|(at, _)| *at <= now) {
            self.deferred.remove(&(at, i));
            self.make_ready(i);
        }
    }

    pub(crate) fn abort(&mut self, why: &str) {
        self.resume(u64::MAX);
        if self.aborted.is_none() {
            self.aborted = Some(why.to_owned());
        }
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    pub(crate) fn find_in_flight(&self, matches: impl Fn(&Action) -> bool) -> Option<ActionId> {
        self.in_flight.iter().map(|i| &self.transition.actions[*i]).find(|a| matches(a)).map(|a| a.id)
    }

    /// Whether an action of [`ABORT_PROOF_PRIORITY`] is in flight, or will follow one that is.
    pub(crate) fn awaits_post_notification(&self) -> bool {
        let is_abort_proof = |i: &usize| self.transition.actions[*i].priority >= ABORT_PROOF_PRIORITY;
        let mut first = self.lanes.iter().flat_map(|lane| &lane.unblocked).filter_map(BTreeSet::first);
        if first.any(|(_, i)| is_abort_proof(i)) || self.in_flight.iter().any(is_abort_proof) {
            return true;
        }
        let mut upcoming: Vec<usize> = self.in_flight.iter().copied().collect();
        upcoming.extend(self.ready_pseudo.iter().filter(|i| is_abort_proof(i)));
        let mut missing = BTreeMap::new();
        while let Some(i) = upcoming.pop() {
            for follower in self.steps[i].followers.iter().copied().filter(is_abort_proof) {
                let left = missing.entry(follower).or_insert(self.steps[follower].missing);
                *left -= 1;
                match self.transition.actions[follower].kind {
                    _ if *left > 0 => {}
                    ActionKind::Pseudo => upcoming.push(follower),
                    _ => return true,
                }
            }
        }
        false
    }

    /// Whether no action is in flight, deferred or ready.
    pub(crate) fn is_over(&mut self) -> bool {
        self.in_flight() == 0 && self.deferred.is_empty() && self.ready_ids().is_empty()
    }

    /// The number of actions that were never carried out.
    pub(crate) fn left_over(&self) -> usize {
        self.steps.iter().filter(|step| step.state == State::Waiting).count()
    }

    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Action> {
        let steps = self.steps.iter().zip(&self.transition.actions);
        steps.filter(|(step, _)| step.state == State::Waiting).map(|(_, action)| action)
    }
}

fn load(action: &Action) -> Load {
    match (action.kind, Task::of(action)) {
        (ActionKind::Resource, Task::MigrateTo | Task::MigrateFrom) => Load::Migration,
        (ActionKind::Resource, _) => Load::Operation,
        _ => Load::Nothing,
    }
}

#[cfg(test)]
mod tests;

//! Explores every sequence of changes and repairs up to a depth, over the code that merges copies and counts votes.
//!
//! A view change is one step here, and every write succeeds. The simulation covers what happens within those steps.
//! `RHAPSODY_DEPTH` sets the depth.

mod cluster;
mod voting;

use crate::{NodeId, with_bug};
use cluster::{Cluster, Layout};
use stateright::{Checker, Model, Property};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};

const DEPTH: usize = 5;
const INVARIANT: &str = "a view keeps the acknowledged changes of its members";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Action {
    /// A change in this node's view, made with quorum or on the first node of a cluster.
    Change(NodeId),
    Stop(NodeId),
    Start(NodeId),
    Split(NodeId),
    Heal,
    Erase(NodeId),
    Restore(NodeId),
    RemoveAndAdd(NodeId),
}

/// A state at the last depth drops its cluster to save memory, because nine in ten states are at that depth.
#[derive(Debug, Clone)]
struct State {
    fingerprint: u64,
    has_lost_a_change: bool,
    /// The cluster, and the number of actions that may follow.
    cluster: Option<(Box<Cluster>, usize)>,
}

impl State {
    fn new(cluster: Cluster, depth_left: usize) -> State {
        State {
            fingerprint: BuildHasherDefault::<DefaultHasher>::default().hash_one(&cluster),
            has_lost_a_change: cluster.has_lost_a_change,
            cluster: (depth_left > 0).then(|| (Box::new(cluster), depth_left)),
        }
    }
}

/// The depth is left out. The search is breadth-first, so it meets a state first with the most actions left.
impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

impl PartialEq for State {
    fn eq(&self, other: &State) -> bool {
        self.fingerprint == other.fingerprint
    }
}

struct Repairs {
    layout: Layout,
    depth: usize,
    bug: &'static str,
}

impl Model for Repairs {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let (new, running) = (Cluster::new(self.layout), Cluster::with_backup(self.layout));
        // Most losses need a copy that is behind, so no depth is spent on making one.
        let mut behind = running.clone();
        behind.stop(self.layout.nodes());
        behind.change(1);
        [new, running, behind].map(|cluster| State::new(cluster, self.depth)).into()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let Some((cluster, _)) = &state.cluster else { return };
        for id in 1..=self.layout.nodes() {
            actions.extend([Action::Erase(id), Action::Restore(id), Action::RemoveAndAdd(id)]);
            actions.push(if cluster.runs(id) { Action::Stop(id) } else { Action::Start(id) });
            actions.extend(cluster.is_first_of_view(id).then_some(Action::Change(id)));
            actions.extend((!cluster.is_split()).then_some(Action::Split(id)));
        }
        actions.extend(cluster.is_split().then_some(Action::Heal));
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let (mut next, depth_left) = state.cluster.clone()?;
        with_bug(self.bug, || match action {
            Action::Change(id) => next.change(id),
            Action::Stop(id) => next.stop(id),
            Action::Start(id) => next.start(id),
            Action::Split(id) => next.split(Some(id)),
            Action::Heal => next.split(None),
            Action::Erase(id) => next.erase(id),
            Action::Restore(id) => next.restore(id),
            Action::RemoveAndAdd(id) => next.remove_and_add(id),
        });
        Some(State::new(*next, depth_left - 1))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(INVARIANT, |_, state: &State| !state.has_lost_a_change)]
    }
}

/// The shortest sequence that loses a change.
fn counterexample(layout: Layout, bug: &'static str, depth: usize) -> Option<String> {
    let checker = Repairs { layout, depth, bug }.checker().spawn_bfs().join();
    println!("{layout:?}, depth {depth}: {} states", checker.unique_state_count());
    let path = checker.discovery(INVARIANT)?.into_vec();
    let actions: Vec<Action> = path.iter().filter_map(|(_, action)| *action).collect();
    Some(format!("{actions:?}, from {}", path[0].0.cluster.as_ref()?.0.summary()))
}

fn check(layout: Layout) {
    let depth = std::env::var("RHAPSODY_DEPTH").map_or(DEPTH, |depth| depth.parse().unwrap());
    assert_eq!(counterexample(layout, "none", depth), None);
}

#[test]
fn two_nodes_keep_every_acknowledged_change() {
    check(Layout::TwoNodes);
}

#[test]
fn three_nodes_keep_every_acknowledged_change() {
    check(Layout::ThreeNodes);
}

#[test]
fn two_nodes_with_a_witness_keep_every_acknowledged_change() {
    check(Layout::WithWitness);
}

#[test]
#[cfg(debug_assertions)]
fn a_planted_bug_is_found() {
    let found = counterexample(Layout::ThreeNodes, "ErasedNodesVote", DEPTH);
    println!("{}", found.expect("the votes of erased nodes lose no change"));
}

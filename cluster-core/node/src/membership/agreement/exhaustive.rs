//! Explores every sequence of changes and repairs up to a depth, over the code that merges copies and counts votes.
//!
//! A view change is one step here, and every write succeeds. The simulation covers what happens within those steps.
//! `RHAPSODY_DEPTH` sets the depth.

mod cluster;
mod machine;
mod views;
mod voting;

use crate::{NodeId, with_bug};
use cluster::{Cluster, Layout};
use stateright::{Checker, Model, Property};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};

/// The default number of actions in a sequence.
const DEPTH: usize = 5;
/// No planted bug has this name.
const NO_BUG: &str = "none";
const INVARIANT: &str = "a view keeps the acknowledged changes of its members";

/// A step of the administrator, or a fault.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Action {
    /// A change in this node's view, made with quorum or on the first node of a cluster.
    Change(NodeId),
    Stop(NodeId),
    Start(NodeId),
    /// Cuts this node off from all others.
    Split(NodeId),
    Heal,
    /// Replaces the node's disk with an empty one.
    Erase(NodeId),
    /// Restores the backup on this node only.
    Restore(NodeId),
    RemoveAndAdd(NodeId),
}

/// A state at the last depth drops its cluster to save memory, because nine in ten states are at that depth.
#[derive(Debug, Clone)]
struct State {
    fingerprint: u64,
    has_lost_a_change: bool,
    /// The number of actions that may follow.
    depth_left: usize,
    cluster: Option<Box<Cluster>>,
}

impl State {
    fn new(cluster: Cluster, depth_left: usize) -> State {
        State {
            fingerprint: BuildHasherDefault::<DefaultHasher>::default().hash_one(&cluster),
            has_lost_a_change: cluster.has_lost_a_change,
            depth_left,
            cluster: (depth_left > 0).then(|| Box::new(cluster)),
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

/// The model that stateright checks.
struct Repairs {
    layout: Layout,
    depth: usize,
    /// The name of the bug to plant.
    bug: &'static str,
}

impl Model for Repairs {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let (new, running) = (Cluster::new(self.layout), Cluster::with_backup(self.layout));
        // Most losses need a copy that is behind, so no depth is spent on making one.
        let mut behind = running.clone();
        behind.stop(self.layout.node_count());
        behind.change(1);
        [new, running, behind].map(|cluster| State::new(cluster, self.depth)).into()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let Some(cluster) = &state.cluster else { return };
        for id in 1..=self.layout.node_count() {
            actions.extend([Action::Erase(id), Action::Restore(id), Action::RemoveAndAdd(id)]);
            actions.push(if cluster.runs(id) { Action::Stop(id) } else { Action::Start(id) });
            actions.extend(cluster.is_first_of_view(id).then_some(Action::Change(id)));
            actions.extend((!cluster.is_split()).then_some(Action::Split(id)));
        }
        actions.extend(cluster.is_split().then_some(Action::Heal));
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.cluster.clone()?;
        with_bug(self.bug, || match action {
            Action::Change(id) => next.change(id),
            Action::Stop(id) => next.stop(id),
            Action::Start(id) => next.start(id),
            Action::Split(id) => next.isolate(Some(id)),
            Action::Heal => next.isolate(None),
            Action::Erase(id) => next.erase(id),
            Action::Restore(id) => next.restore(id),
            Action::RemoveAndAdd(id) => next.remove_and_add(id),
        });
        Some(State::new(*next, state.depth_left - 1))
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
    let (initial, _) = path.first()?;
    Some(format!("{actions:?}, from {}", initial.cluster.as_ref()?.summary()))
}

fn check(layout: Layout) {
    let depth = std::env::var("RHAPSODY_DEPTH").map_or(DEPTH, |depth| depth.parse().unwrap());
    assert_eq!(counterexample(layout, NO_BUG, depth), None);
}

#[test]
fn two_nodes_keep_every_acknowledged_change() {
    check(Layout::TwoNodes);
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn three_nodes_keep_every_acknowledged_change() {
        check(Layout::ThreeNodes);
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn two_nodes_with_a_witness_keep_every_acknowledged_change() {
        check(Layout::WithWitness);
    }

    #[test]
    #[cfg(debug_assertions)]
    #[ignore = "takes long: make test-long"]
    fn a_planted_bug_is_found() {
        let sequence = counterexample(Layout::ThreeNodes, "ErasedNodesVote", DEPTH);
        println!("{}", sequence.expect("the votes of erased nodes lose no change"));
    }
}

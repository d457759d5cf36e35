//! Walks the dependencies between the actions of a transition.

use rhapsody_transition::{Action, ActionId};
use std::collections::{BTreeMap, BTreeSet};

/// For each action, its neighbours in one direction.
pub(super) type Edges = BTreeMap<ActionId, Vec<ActionId>>;

/// For each action, its inputs.
pub(super) fn predecessors(actions: &[Action]) -> Edges {
    actions.iter().map(|action| (action.id, action.inputs.clone())).collect()
}

/// For each action, the actions that have it as an input.
pub(super) fn successors(actions: &[Action]) -> Edges {
    let mut edges = Edges::new();
    for action in actions {
        for input in &action.inputs {
            edges.entry(*input).or_default().push(action.id);
        }
    }
    edges
}

/// The actions that can be reached over `edges` from the actions in `from`. Those are included only if they are reached
/// too.
pub(super) fn reachable(edges: &Edges, from: impl IntoIterator<Item = ActionId>) -> BTreeSet<ActionId> {
    let mut visited = BTreeSet::new();
    let mut open: Vec<ActionId> = from.into_iter().collect();
    while let Some(id) = open.pop() {
        open.extend(edges.get(&id).into_iter().flatten().filter(|id| visited.insert(**id)));
    }
    visited
}

/// The ids of the matching actions, in the order of the transition.
pub(super) fn ids_where(actions: &[Action], matches: impl Fn(&Action) -> bool) -> Vec<ActionId> {
    actions.iter().filter(|action| matches(action)).map(|action| action.id).collect()
}

/// Removes these actions, and all that depend on them. `successors` must match `actions`.
pub(super) fn remove_with_dependents(actions: &mut Vec<Action>, successors: &Edges, ids: &[ActionId]) {
    let mut removed = reachable(successors, ids.iter().copied());
    removed.extend(ids);
    actions.retain(|action| !removed.contains(&action.id));
}

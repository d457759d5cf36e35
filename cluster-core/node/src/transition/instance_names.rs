//! An instance of a clone goes by one name from its start to its stop.
//!
//! A transition calls the instances of an anonymous clone by the clone's own name (`cx`). Where it was unique when
//! they were started, or had several of them on a node, they have a number (`cx:2`): an agent that keeps its
//! state by name finds nothing under another one, and neither does whoever compares parameters.

use crate::ocf::Task;
use crate::replica::status::NodeState;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// Calls the instances in a transition as their agents and the history know them.
pub(super) fn of_instances<'a>(
    transition: &mut Transition,
    state: impl Fn(&Action) -> Option<&'a NodeState>,
) {
    transition.actions.iter_mut().for_each(as_history_does);
    as_started(transition, state);
}

/// Gives actions the names under which their resources were started; `part` tells what is known of the node
/// where an action happens.
fn as_started<'a>(transition: &mut Transition, state: impl Fn(&Action) -> Option<&'a NodeState>) {
    let place = |action: &Action| Some((action.resource.as_ref()?.id.clone(), action.node.clone()?));
    let is_instance = |action: &Action| {
        action.kind == ActionKind::Resource && action.resource.as_ref().is_some_and(|r| r.long_id.is_some())
    };
    let restarted: BTreeSet<_> = transition
        .actions
        .iter()
        .filter(|action| Task::of(action) == Task::Start)
        .filter_map(place)
        .collect();
    for action in transition.actions.iter_mut().filter(|action| is_instance(action)) {
        // What follows a start is about the new instance.
        let is_of_the_old = matches!(Task::of(action), Task::Stop | Task::Demote)
            || place(action).is_some_and(|place| !restarted.contains(&place));
        let Some(resource) = action.resource.as_ref().filter(|_| is_of_the_old) else {
            continue;
        };
        let id = &resource.id;
        let Some(name) = state(action).and_then(|state| started_as(state, id)).cloned() else { continue };
        rename(action, &name);
    }
}

/// The only numbered instance that is active while none is under the name itself.
fn started_as<'a>(state: &'a NodeState, id: &str) -> Option<&'a String> {
    let is_active = |name: &str| state.resources.get(name).is_some_and(|history| history.shows_active());
    // ';' follows ':'.
    let numbered = state.resources.range(format!("{id}:")..format!("{id};"));
    let mut instances = numbered.map(|(name, _)| name).filter(|name| is_active(name));
    let only = instances.next().filter(|_| instances.next().is_none());
    only.filter(|_| !is_active(id))
}

/// The first operations of an anonymous clone are planned by instance (`redis:1_start_0`); in the
/// history, and to its agents, it has one name on every node (`redis_start_0`).
pub(super) fn as_history_does(action: &mut Action) {
    let Some(resource) = &action.resource else { return };
    let Some(long_id) = &resource.long_id else { return };
    let rest = action.key.strip_prefix(long_id.as_str()).filter(|rest| rest.starts_with('_'));
    if let Some(key) = rest.map(|rest| format!("{}{rest}", resource.id)) {
        action.key = key;
    }
}

/// The action is about a resource by this name.
fn rename(action: &mut Action, name: &str) {
    let Some(resource) = &mut action.resource else { return };
    if let Some(rest) = action.key.strip_prefix(&resource.id).filter(|rest| rest.starts_with('_')) {
        action.key = format!("{name}{rest}");
    }
    name.clone_into(&mut resource.id);
}

//! Makes a clone instance keep one name from its start to its stop.
//!
//! A transition calls the instances of an anonymous clone by the plain name (`cx`). If the clone was unique when they
//! were started, or had several instances on a node, they were started with a number (`cx:2`). Under another name, an
//! agent that stores its state by name would find nothing, and neither would the comparison of parameters.

use crate::ocf::Task;
use crate::replica::status::NodeState;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// Renames the instances in a transition to the names that their agents and the history use.
pub(super) fn apply<'a>(transition: &mut Transition, state: impl Fn(&Action) -> Option<&'a NodeState>) {
    transition.actions.iter_mut().for_each(use_history_key);
    use_started_names(transition, state);
}

/// Gives actions the names under which their resources were started. `state` returns the status of an action's node.
fn use_started_names<'a>(transition: &mut Transition, state: impl Fn(&Action) -> Option<&'a NodeState>) {
    let resource_and_node =
        |action: &Action| Some((action.resource.as_ref()?.id.clone(), action.node.clone()?));
    let is_instance = |action: &Action| {
        action.kind == ActionKind::Resource && action.resource.as_ref().is_some_and(|r| r.long_id.is_some())
    };
    let restarted: BTreeSet<_> = transition
        .actions
        .iter()
        .filter(|action| Task::of(action) == Task::Start)
        .filter_map(resource_and_node)
        .collect();
    for action in transition.actions.iter_mut().filter(|action| is_instance(action)) {
        // Actions that follow a start apply to the new instance.
        let is_old_instance = matches!(Task::of(action), Task::Stop | Task::Demote)
            || resource_and_node(action).is_some_and(|instance| !restarted.contains(&instance));
        let Some(resource) = action.resource.as_ref().filter(|_| is_old_instance) else {
            continue;
        };
        let id = &resource.id;
        let Some(name) = state(action).and_then(|state| started_as(state, id)).cloned() else { continue };
        rename(action, &name);
    }
}

/// The name of the only active numbered instance, if no instance is active under the plain name.
fn started_as<'a>(state: &'a NodeState, id: &str) -> Option<&'a String> {
    let is_active = |name: &str| state.resources.get(name).is_some_and(|history| history.shows_active());
    // `;` follows `:` in ASCII, so the range covers all instances.
    let numbered = state.resources.range(format!("{id}:")..format!("{id};"));
    let mut instances = numbered.map(|(name, _)| name).filter(|name| is_active(name));
    let only = instances.next().filter(|_| instances.next().is_none());
    only.filter(|_| !is_active(id))
}

/// Removes the instance number from the key. The scheduler numbers the first operations of an anonymous clone
/// (`redis:1_start_0`), but the history and the agents use one name on every node (`redis_start_0`).
pub(super) fn use_history_key(action: &mut Action) {
    let Some(resource) = &action.resource else { return };
    let Some(long_id) = &resource.long_id else { return };
    let rest = action.key.strip_prefix(long_id.as_str()).filter(|rest| rest.starts_with('_'));
    if let Some(key) = rest.map(|rest| format!("{}{rest}", resource.id)) {
        action.key = key;
    }
}

/// Changes the action's resource name, also in its key.
fn rename(action: &mut Action, name: &str) {
    let Some(resource) = &mut action.resource else { return };
    if let Some(rest) = action.key.strip_prefix(&resource.id).filter(|rest| rest.starts_with('_')) {
        action.key = format!("{name}{rest}");
    }
    name.clone_into(&mut resource.id);
}

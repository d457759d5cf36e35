//! Makes a clone instance keep one name from its start to its stop.
//!
//! A transition calls the instances of an anonymous clone by the plain name (`cx`). If the clone was unique when they
//! were started, or had several instances on a node, they were started with a number (`cx:2`). Under another name, an
//! agent that stores its state by name would find nothing, and neither would the comparison of parameters.

use crate::ocf::Task;
use crate::replica::status::NodeState;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// Renames the instances in a transition to the names that their agents and the history use. `state_of` returns the
/// status of an action's node.
pub(super) fn apply<'a>(transition: &mut Transition, state_of: impl Fn(&Action) -> Option<&'a NodeState>) {
    let actions = &mut transition.actions;
    actions.iter_mut().for_each(use_history_key);
    let starts = actions.iter().filter(|action| Task::of(action) == Task::Start);
    let started: BTreeSet<_> = starts.filter_map(resource_and_node).collect();
    for action in actions.iter_mut() {
        if is_for_running_instance(action, &started)
            && let Some(resource) = &action.resource
            && let Some(name) = state_of(action).and_then(|state| started_as(state, &resource.id))
        {
            rename(action, name);
        }
    }
}

fn resource_and_node(action: &Action) -> Option<(String, String)> {
    Some((action.resource.as_ref()?.id.clone(), action.node.clone()?))
}

/// Whether the action is for a clone instance that was started before this transition. Where the transition has a
/// start, which `started` lists, only a stop or demote is.
fn is_for_running_instance(action: &Action, started: &BTreeSet<(String, String)>) -> bool {
    let is_instance = action.kind == ActionKind::Resource
        && action.resource.as_ref().is_some_and(|resource| resource.long_id.is_some());
    is_instance
        && (matches!(Task::of(action), Task::Stop | Task::Demote)
            || resource_and_node(action).is_some_and(|instance| !started.contains(&instance)))
}

/// The name of the only active numbered instance, if no instance is active under the plain name.
fn started_as<'a>(state: &'a NodeState, id: &str) -> Option<&'a String> {
    // `;` follows `:` in ASCII, so the range covers all instances.
    let numbered = state.resources.range(format!("{id}:")..format!("{id};"));
    let mut active = numbered.filter(|(_, history)| history.shows_active());
    let (name, _) = active.next()?;
    let is_ambiguous =
        active.next().is_some() || state.resources.get(id).is_some_and(|history| history.shows_active());
    (!is_ambiguous).then_some(name)
}

/// Removes the instance number from the key. The scheduler numbers the first operations of an anonymous clone
/// (`redis:1_start_0`), but the history and the agents use one name on every node (`redis_start_0`).
fn use_history_key(action: &mut Action) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::action;

    #[test]
    fn an_anonymous_instance_has_one_name_on_every_node() {
        let mut probe = action(1, "monitor", "redis", "");
        probe.key = "redis:1_monitor_0".to_owned();
        probe.resource.as_mut().unwrap().long_id = Some("redis:1".to_owned());
        use_history_key(&mut probe);
        assert_eq!(probe.key, "redis_monitor_0");
    }
}

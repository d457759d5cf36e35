//! Orders the stops of resources that were deleted while they ran.

use super::ordering::{followers, reachable};
use crate::ocf::Task;
use crate::replica::former::Deleted;
use crate::resources::base;
use rhapsody_transition::{Action, ActionId, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// Stops deleted resources in the order that they last had, and probes inactive resources only afterwards. One of those
/// may be the same service under a new name: its probe would find it running just before the old name's stop ends it.
///
/// `active` has the primitives that run somewhere, and `stuck` those whose stop has failed.
pub(super) fn order(
    transition: &mut Transition,
    deleted: &Deleted,
    active: &BTreeSet<&str>,
    stuck: &BTreeSet<&str>,
) {
    let actions = &mut transition.actions;
    let mut stops = BTreeMap::<String, Vec<ActionId>>::new();
    for action in actions.iter() {
        stopped_by(action).into_iter().for_each(|id| stops.entry(id.to_owned()).or_default().push(action.id));
    }
    let deleted_stops: Vec<ActionId> =
        stops.iter().filter(|(id, _)| deleted.has(id)).flat_map(|(_, ids)| ids).copied().collect();
    if deleted_stops.is_empty() {
        return;
    }
    let is_new = |action: &Action| {
        action.is_probe() && action.resource.as_ref().is_some_and(|r| !active.contains(base(&r.id)))
    };
    let renamed = probes_of_renamed(actions, deleted, is_new);
    // The dependents of a renamed resource stop before its old name, so they cannot wait for the new name's probe.
    for action in actions.iter_mut().filter(|action| stopped_by(action).is_some()) {
        action.inputs.retain(|input| !renamed.contains(input));
    }

    let (mut successors, mut blocked) = (followers(actions), BTreeSet::new());
    for action in actions.iter_mut() {
        let Some(id) = stopped_by(action) else { continue };
        let earlier = stopped_before(id, deleted, |other| deleted.has(other) && stops.contains_key(other));
        if earlier.iter().any(|other| stuck.contains(other) && !stops.contains_key(*other)) {
            blocked.insert(action.id);
        }
        let inputs: Vec<ActionId> =
            earlier.into_iter().filter_map(|other| stops.get(other)).flatten().copied().collect();
        add_inputs(action, &inputs, &mut successors);
    }
    blocked.extend(reachable(&successors, blocked.clone()));
    actions.retain(|action| !blocked.contains(&action.id));
    for probe in actions.iter_mut().filter(|action| is_new(action)) {
        add_inputs(probe, &deleted_stops, &mut successors);
    }
}

/// The resource of a stop or demote. It is taken from the key, because a stop that fencing implies has nothing else.
fn stopped_by(action: &Action) -> Option<&str> {
    match Task::of(action) {
        Task::Stop => action.key.strip_suffix("_stop_0").map(base),
        Task::Demote => action.key.strip_suffix("_demote_0").map(base),
        _ => None,
    }
}

/// The probes of new resources that have the agent of a deleted one.
fn probes_of_renamed(
    actions: &[Action],
    deleted: &Deleted,
    is_new: impl Fn(&Action) -> bool,
) -> BTreeSet<ActionId> {
    let resources = actions
        .iter()
        .filter(|action| stopped_by(action).is_some())
        .filter_map(|action| action.resource.as_ref());
    let agents: BTreeSet<&String> = resources.filter(|r| deleted.has(&r.id)).map(|r| &r.agent).collect();
    let has_agent = |action: &Action| action.resource.as_ref().is_some_and(|r| agents.contains(&r.agent));
    actions.iter().filter(|action| is_new(action) && has_agent(action)).map(|action| action.id).collect()
}

/// The resources that stop before `id`, directly or indirectly, where one of the two is deleted. The search does not
/// continue past a resource that `waits_itself` for the rest.
fn stopped_before<'a>(
    id: &str,
    deleted: &'a Deleted,
    waits_itself: impl Fn(&str) -> bool,
) -> BTreeSet<&'a str> {
    let (mut earlier_ids, mut open) = (BTreeSet::new(), vec![id]);
    while let Some(later) = open.pop() {
        for earlier in deleted.order.get(later).into_iter().flatten() {
            if earlier != id && earlier_ids.insert(earlier.as_str()) && !waits_itself(earlier) {
                open.push(earlier);
            }
        }
    }
    earlier_ids.retain(|other| deleted.has(id) || deleted.has(other));
    earlier_ids
}

/// Adds the inputs that close no cycle: the present configuration may order two resources the other way round.
fn add_inputs(action: &mut Action, inputs: &[ActionId], successors: &mut BTreeMap<ActionId, Vec<ActionId>>) {
    if inputs.is_empty() {
        return;
    }
    let later = reachable(successors, [action.id]);
    for input in inputs.iter().filter(|input| !later.contains(input)) {
        action.inputs.push(*input);
        successors.entry(*input).or_default().push(action.id);
    }
}

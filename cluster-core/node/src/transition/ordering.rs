//! Orderings that are added to the scheduler's. Most are needed because a transition is computed while operations of an
//! earlier one still run, which Pacemaker does not do.

use crate::fencing::wire::FenceAction;
use crate::ocf::Task;
use crate::resources::base;
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// Delays a stop until the pending start or unfencing that its resource's move depends on has finished. That way, an
/// address is not removed from one node a minute before the other has its database.
pub(super) fn delay_stops(transition: &mut Transition, is_under_way: impl Fn(&Action) -> bool) {
    let actions = &transition.actions;
    let begun: Vec<ActionId> = actions
        .iter()
        .filter(|a| {
            is_unfencing(a) || (matches!(Task::of(a), Task::Start | Task::Promote) && is_under_way(a))
        })
        .map(|a| a.id)
        .collect();
    if begun.is_empty() {
        return;
    }
    let predecessors = actions.iter().map(|action| (action.id, action.inputs.clone())).collect();
    let successors = followers(actions);
    let is_stop =
        |a: &&Action| a.kind == ActionKind::Resource && matches!(Task::of(a), Task::Stop | Task::Demote);
    let stops: BTreeSet<ActionId> = actions.iter().filter(is_stop).map(|a| a.id).collect();
    let mut new_edges: Vec<(ActionId, ActionId)> = Vec::new();
    for start in begun {
        let start_inputs = reachable(&predecessors, [start]);
        if !start_inputs.is_disjoint(&stops) {
            // The start itself comes after stops, so it will be run again.
            continue;
        }
        let later = reachable(&successors, [start]);
        let prerequisites = reachable(&predecessors, later.iter().copied());
        let held = prerequisites.into_iter().filter(|id| !later.contains(id) && stops.contains(id));
        new_edges.extend(held.map(|stop| (stop, start)));
    }
    for (stop, start) in new_edges {
        if let Some(action) = transition.actions.iter_mut().find(|a| a.id == stop) {
            action.inputs.push(start);
        }
    }
}

fn is_unfencing(action: &Action) -> bool {
    Task::of(action) == Task::Fence && !FenceAction::of(action).is_off_or_reboot()
}

/// Orders a migration after the unfencing of its target. The scheduler orders only the start after it, which in a
/// migration is the last step and does nothing.
pub(super) fn order_migrations_after_unfencing(transition: &mut Transition) {
    let actions = &mut transition.actions;
    let unfencings: Vec<_> =
        actions.iter().filter(|a| is_unfencing(a)).map(|a| (a.id, a.node.clone())).collect();
    for (unfencing, node) in unfencings {
        let targets_node =
            |a: &Action| Task::of(a) == Task::MigrateTo && a.meta("migrate_target") == node.as_deref();
        if actions.iter().any(targets_node) {
            // If two resources swap nodes, one migration may precede the unfencing, and must not wait for it.
            let before = actions.iter().map(|action| (action.id, action.inputs.clone())).collect();
            let earlier = reachable(&before, [unfencing]);
            let later = actions.iter_mut().filter(|a| targets_node(a) && !earlier.contains(&a.id));
            later.for_each(|migration| migration.inputs.push(unfencing));
        }
    }
}

/// Orders a promotion after all probes of its resource, since a probed instance may be the promoted one. The scheduler
/// does that only through a start, and there may be none, as after a refresh of a node in maintenance.
pub(super) fn order_promotions_after_probes(transition: &mut Transition) {
    let actions = &mut transition.actions;
    let resource_if = |action: &Action, task: Task| {
        let matches =
            Task::of(action) == task && action.kind == ActionKind::Resource && action.interval_ms() == 0;
        action.resource.as_ref().filter(|_| matches).map(|resource| base(&resource.id).to_owned())
    };
    for index in 0..actions.len() {
        let Some(resource) = resource_if(&actions[index], Task::Promote) else { continue };
        let probes = actions.iter().filter(|a| resource_if(a, Task::Monitor).as_ref() == Some(&resource));
        let mut probes: Vec<ActionId> = probes.map(|a| a.id).collect();
        if !probes.is_empty() {
            let later = reachable(&followers(actions), [actions[index].id]);
            probes.retain(|probe| !later.contains(probe));
            actions[index].inputs.extend(probes);
        }
    }
}

/// Drops a promotion, with its dependents and notifications, if a failed probe leaves another instance's role unknown.
/// The scheduler assumes that one to be unpromoted.
pub(super) fn drop_unsafe_promotions(transition: &mut Transition, unknown: &BTreeSet<&str>) {
    let is_unknown = |a: &Action| a.resource.as_ref().is_some_and(|r| unknown.contains(base(&r.id)));
    let actions = &mut transition.actions;
    let mut held: BTreeSet<ActionId> =
        actions.iter().filter(|a| Task::of(a) == Task::Promote && is_unknown(a)).map(|a| a.id).collect();
    if held.is_empty() {
        return;
    }
    held.extend(reachable(&followers(actions), held.clone()));
    actions.retain(|a| !held.contains(&a.id));
    let announces = |a: &&mut Action| a.meta("notify_operation") == Some("promote") && is_unknown(a);
    actions.iter_mut().filter(announces).for_each(|action| action.kind = ActionKind::Pseudo);
}

/// Orders a shutdown after the node's probes, which may find resources to stop. Probes that wait for unfencing are
/// exempt, or a node whose unfencing fails could never leave.
pub(crate) fn order_shutdowns_after_probes(transition: &mut Transition) {
    let actions = &mut transition.actions;
    for index in 0..actions.len() {
        let on_node = || actions.iter().filter(|a| a.node == actions[index].node);
        if Task::of(&actions[index]) != Task::Shutdown || !on_node().any(Action::is_probe) {
            continue;
        }
        let first = on_node().filter(|a| matches!(Task::of(a), Task::Shutdown | Task::Fence)).map(|a| a.id);
        let later = reachable(&followers(actions), first);
        let probes: Vec<ActionId> =
            on_node().filter(|a| a.is_probe() && !later.contains(&a.id)).map(|a| a.id).collect();
        actions[index].inputs.extend(probes);
    }
}

/// Drops repeated pre-notifications for operations in flight. They would queue behind the operation, and the
/// post-notification would never be sent.
pub(super) fn drop_repeated_notifications(
    transition: &mut Transition,
    is_under_way: impl Fn(&Action) -> bool,
) {
    let announced = |action: &Action| {
        let is_before = Task::of(action) == Task::Notify && action.meta("notify_type") == Some("pre");
        let resource =
            action.resource.as_ref().filter(|_| is_before && action.kind == ActionKind::Resource)?;
        Some((resource.id.clone(), action.meta("notify_operation")?.to_owned()))
    };
    let mut redundant: BTreeSet<(String, String)> = transition.actions.iter().filter_map(announced).collect();
    redundant.retain(|(id, task)| {
        let matches = |a: &&Action| a.task == *task && a.resource.as_ref().is_some_and(|r| r.id == *id);
        let mut operations = transition.actions.iter().filter(matches).peekable();
        operations.peek().is_some() && operations.all(&is_under_way)
    });
    if !redundant.is_empty() {
        let repeated = transition
            .actions
            .iter_mut()
            .filter(|a| announced(a).is_some_and(|notification| redundant.contains(&notification)));
        repeated.for_each(|action| action.kind = ActionKind::Pseudo);
    }
}

/// For each action, the actions that have it as an input.
pub(super) fn followers(actions: &[Action]) -> BTreeMap<ActionId, Vec<ActionId>> {
    let mut followers: BTreeMap<ActionId, Vec<ActionId>> = BTreeMap::new();
    for action in actions {
        action.inputs.iter().for_each(|input| followers.entry(*input).or_default().push(action.id));
    }
    followers
}

/// The actions that can be reached over `edges` from the actions in `from`. Those are included only if they are reached
/// too.
pub(super) fn reachable(
    edges: &BTreeMap<ActionId, Vec<ActionId>>,
    from: impl IntoIterator<Item = ActionId>,
) -> BTreeSet<ActionId> {
    let mut visited = BTreeSet::new();
    let mut next: Vec<ActionId> = from.into_iter().collect();
    while let Some(id) = next.pop() {
        next.extend(edges.get(&id).into_iter().flatten().filter(|id| visited.insert(**id)));
    }
    visited
}

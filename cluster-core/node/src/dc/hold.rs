//! What a running cluster has to wait for beyond what the scheduler says. Most of it comes of plans that are made
//! while something of an earlier one still runs; Pacemaker makes none before all has ended.

use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// Lets stops wait for what `is_under_way` where they are made for the sake of what has to wait for it: an
/// address is not taken from one node a minute before the other one has its database. Nor before that one is
/// unfenced, which may fail.
pub(super) fn stops(transition: &mut Transition, is_under_way: impl Fn(&Action) -> bool) {
    let actions = &transition.actions;
    let begun: Vec<ActionId> = actions
        .iter()
        .filter(|a| is_unfencing(a) || (matches!(a.task.as_str(), "start" | "promote") && is_under_way(a)))
        .map(|a| a.id)
        .collect();
    if begun.is_empty() {
        return;
    }
    let before = actions.iter().map(|action| (action.id, action.inputs.clone())).collect();
    let after = followers(actions);
    let is_stop =
        |a: &&Action| a.kind == ActionKind::Resource && matches!(a.task.as_str(), "stop" | "demote");
    let stops: BTreeSet<ActionId> = actions.iter().filter(is_stop).map(|a| a.id).collect();
    let mut waits: Vec<(ActionId, ActionId)> = Vec::new();
    for start in begun {
        let own = reached(&before, [start]);
        if !own.is_disjoint(&stops) {
            // It is begun anew after them.
            continue;
        }
        let later = reached(&after, [start]);
        let for_their_sake = reached(&before, later.iter().copied());
        let held = for_their_sake.into_iter().filter(|id| !later.contains(id) && stops.contains(id));
        waits.extend(held.map(|stop| (stop, start)));
    }
    for (stop, start) in waits {
        if let Some(action) = transition.actions.iter_mut().find(|a| a.id == stop) {
            action.inputs.push(start);
        }
    }
}

fn is_unfencing(action: &Action) -> bool {
    action.task == "stonith" && !crate::fencing::word_of(action).ends_a_life()
}

/// The scheduler has only the start await an unfencing, and of a migration that is the last step and does nothing.
pub(super) fn migrations(transition: &mut Transition) {
    let actions = &mut transition.actions;
    let unfencings: Vec<_> =
        actions.iter().filter(|a| is_unfencing(a)).map(|a| (a.id, a.node.clone())).collect();
    for (unfencing, node) in unfencings {
        let goes_there = |a: &Action| a.task == "migrate_to" && a.meta("migrate_target") == node.as_deref();
        if actions.iter().any(goes_there) {
            // Where two change places, one has to be first.
            let before = actions.iter().map(|action| (action.id, action.inputs.clone())).collect();
            let earlier = reached(&before, [unfencing]);
            let later = actions.iter_mut().filter(|a| goes_there(a) && !earlier.contains(&a.id));
            later.for_each(|migration| migration.inputs.push(unfencing));
        }
    }
}

/// The scheduler has a promotion await probes only by way of a start. Where none is planned, as after a refresh of
/// a node in maintenance, the instance that is being looked for may be the promoted one.
pub(super) fn promotions(transition: &mut Transition) {
    let actions = &mut transition.actions;
    let of = |action: &Action, task: &str| {
        let is_it = action.task == task && action.kind == ActionKind::Resource && action.interval_ms() == 0;
        action
            .resource
            .as_ref()
            .filter(|_| is_it)
            .map(|resource| crate::cleanup::base(&resource.id).to_owned())
    };
    for at in 0..actions.len() {
        let Some(resource) = of(&actions[at], "promote") else { continue };
        let probes = actions.iter().filter(|a| of(a, "monitor").as_ref() == Some(&resource));
        let mut probes: Vec<ActionId> = probes.map(|a| a.id).collect();
        if !probes.is_empty() {
            let later = reached(&followers(actions), [actions[at].id]);
            probes.retain(|probe| !later.contains(probe));
            actions[at].inputs.extend(probes);
        }
    }
}

/// Nor is anything promoted beside an instance of which such a probe could not tell the role: the scheduler takes
/// that for unpromoted. What was to follow is left out too, and nothing is announced.
pub(super) fn promotions_beside(transition: &mut Transition, unknown: &BTreeSet<&str>) {
    let is_unknown =
        |a: &Action| a.resource.as_ref().is_some_and(|r| unknown.contains(crate::cleanup::base(&r.id)));
    let actions = &mut transition.actions;
    let mut held: BTreeSet<ActionId> =
        actions.iter().filter(|a| a.task == "promote" && is_unknown(a)).map(|a| a.id).collect();
    if held.is_empty() {
        return;
    }
    held.extend(reached(&followers(actions), held.clone()));
    actions.retain(|a| !held.contains(&a.id));
    let announces = |a: &&mut Action| a.meta("notify_operation") == Some("promote") && is_unknown(a);
    actions.iter_mut().filter(announces).for_each(|action| action.kind = ActionKind::Pseudo);
}

/// The scheduler has a node leave after its stops, but plans none of what a refresh has forgotten: the probes must
/// tell first. Not those that await an unfencing: a node that cannot be let in could never leave.
pub(super) fn shutdowns(transition: &mut Transition) {
    let actions = &mut transition.actions;
    for at in 0..actions.len() {
        let there = || actions.iter().filter(|a| a.node == actions[at].node);
        if actions[at].task != "do_shutdown" || !there().any(Action::is_probe) {
            continue;
        }
        let first = there().filter(|a| matches!(a.task.as_str(), "do_shutdown" | "stonith")).map(|a| a.id);
        let later = reached(&followers(actions), first);
        let probes: Vec<ActionId> =
            there().filter(|a| a.is_probe() && !later.contains(&a.id)).map(|a| a.id).collect();
        actions[at].inputs.extend(probes);
    }
}

/// What is under way was announced to the agents when it began. Told again, the one that does it would hear it
/// when it is over, and the plan would never come to tell them how it has ended.
pub(super) fn announce_once(transition: &mut Transition, is_under_way: impl Fn(&Action) -> bool) {
    let announced = |action: &Action| {
        let is_before = action.task == "notify" && action.meta("notify_type") == Some("pre");
        let resource =
            action.resource.as_ref().filter(|_| is_before && action.kind == ActionKind::Resource)?;
        Some((resource.id.clone(), action.meta("notify_operation")?.to_owned()))
    };
    let mut old: BTreeSet<(String, String)> = transition.actions.iter().filter_map(announced).collect();
    old.retain(|(id, task)| {
        let is_it = |a: &&Action| a.task == *task && a.resource.as_ref().is_some_and(|r| r.id == *id);
        let mut all = transition.actions.iter().filter(is_it).peekable();
        all.peek().is_some() && all.all(&is_under_way)
    });
    if !old.is_empty() {
        let again =
            transition.actions.iter_mut().filter(|a| announced(a).is_some_and(|news| old.contains(&news)));
        again.for_each(|action| action.kind = ActionKind::Pseudo);
    }
}

fn followers(actions: &[Action]) -> BTreeMap<ActionId, Vec<ActionId>> {
    let mut followers: BTreeMap<ActionId, Vec<ActionId>> = BTreeMap::new();
    for action in actions {
        action.inputs.iter().for_each(|input| followers.entry(*input).or_default().push(action.id));
    }
    followers
}

/// All that can be reached from some actions, without these.
fn reached(
    edges: &BTreeMap<ActionId, Vec<ActionId>>,
    from: impl IntoIterator<Item = ActionId>,
) -> BTreeSet<ActionId> {
    let mut found = BTreeSet::new();
    let mut next: Vec<ActionId> = from.into_iter().collect();
    while let Some(id) = next.pop() {
        next.extend(edges.get(&id).into_iter().flatten().filter(|id| found.insert(**id)));
    }
    found
}

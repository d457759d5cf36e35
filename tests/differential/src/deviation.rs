//! Recognises the deliberate differences from Pacemaker, which `docs/compatibility.md` lists. Each deviation is
//! recognised by a flaw in the judge's own transition, and excuses only the actions that follow from that flaw.

use crate::decision::{Decision, fields};
use crate::edit::Cib;
use rhapsody_xml::Element;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Deviation {
    /// The judge stops or demotes a resource, although one that is ordered after it stays active.
    KeepsOrder,
    /// The judge starts a resource beside one that it must avoid.
    KeepsApart,
    /// The judge sends a clone notification for a change that it does not make.
    NoFalseNotice,
    /// The judge plans our actions, but some of them can never run.
    NoDeadlock,
    /// The judge stops and starts what we migrate between two promoted instances.
    Migrates,
}

/// An order or anti-colocation between two primitives, and whether it concerns the promoted role of the first.
type Link = (String, String, bool);

/// Returns the deliberate deviation that explains all differences between the two decisions, if there is one.
pub fn find(cib: &Cib, ours: &Decision, theirs: &Decision) -> Option<Deviation> {
    let (only_ours, only_theirs) = (actions_only_in(ours, theirs), actions_only_in(theirs, ours));
    let differing = || only_ours.iter().chain(&only_theirs);
    let orders = orders(cib);
    // Whether every differing action is on one of these resources, or on one that orders connect to them.
    let explains_all = |resources: BTreeSet<&str>| {
        let affected = connected_resources(resources, &orders);
        !affected.is_empty() && differing().all(|[resource, ..]| affected.contains(*resource))
    };
    if explains_all(
        &stopped_below_dependent(cib, &orders, theirs) - &stopped_below_dependent(cib, &orders, ours),
    ) {
        return Some(Deviation::KeepsOrder);
    }
    let apart = anti_colocations(cib);
    if only_ours.is_empty()
        && explains_all(
            &colocated_despite_ban(cib, &apart, theirs) - &colocated_despite_ban(cib, &apart, ours),
        )
    {
        return Some(Deviation::KeepsApart);
    }
    let planned = |decision: &Decision, resource: &str, task: &str| {
        decision.actions.iter().any(|action| fields(action)[..2] == [resource, task])
    };
    let is_false_notice = |&[resource, task, _]: &[&str; 3]| {
        let change = task.strip_prefix("pre-").or(task.strip_prefix("post-"));
        change.is_some_and(|change| !planned(theirs, resource, change))
    };
    if only_ours.is_empty() && !only_theirs.is_empty() && only_theirs.iter().all(is_false_notice) {
        return Some(Deviation::NoFalseNotice);
    }
    let is_migration = |&[resource, task, _]: &[&str; 3]| {
        ["start", "migrate_to", "migrate_from"].contains(&task)
            && planned(ours, resource, "migrate_from")
            && orders.iter().any(|(first, then, promoted)| {
                *promoted && then == resource && planned(ours, first, "demote")
            })
    };
    if !only_ours.is_empty() && differing().all(is_migration) {
        return Some(Deviation::Migrates);
    }
    let is_stuck =
        |[resource, ..]: &[&str; 3]| theirs.stuck.iter().any(|stuck| fields(stuck)[0] == *resource);
    (only_theirs.is_empty()
        && !only_ours.is_empty()
        && stopped_below_dependent(cib, &orders, ours).is_empty()
        && only_ours.iter().all(is_stuck))
    .then_some(Deviation::NoDeadlock)
}

fn actions_only_in<'a>(one: &'a Decision, other: &Decision) -> Vec<[&'a str; 3]> {
    one.actions.iter().filter(|action| !other.actions.contains(action)).map(|action| fields(action)).collect()
}

/// The primitives that go down on a node while one that is ordered after them stays there.
fn stopped_below_dependent<'a>(cib: &Cib, orders: &'a [Link], decision: &Decision) -> BTreeSet<&'a str> {
    let before = Decision::default().placement(cib);
    let is_broken = |(first, then, promoted): &&Link| {
        let mut stays =
            before.keys().filter(|(active, node)| active == then && !decision.contains(then, "stop", node));
        stays.any(|(_, node)| decision.contains(first, if *promoted { "demote" } else { "stop" }, node))
    };
    orders.iter().filter(is_broken).map(|(first, ..)| first.as_str()).collect()
}

/// Returns the primitives that end up on one node although an anti-colocation separates them.
fn colocated_despite_ban<'a>(cib: &Cib, apart: &'a [Link], decision: &Decision) -> BTreeSet<&'a str> {
    let after = decision.placement(cib);
    let meet = |(one, other, _): &&Link| {
        after.keys().any(|(active, node)| active == one && after.contains_key(&(other.clone(), node.clone())))
    };
    apart.iter().filter(meet).flat_map(|(one, other, _)| [one.as_str(), other]).collect()
}

/// Returns `resources` and all primitives that `links` connect to them, directly or indirectly.
fn connected_resources(resources: BTreeSet<&str>, links: &[Link]) -> BTreeSet<String> {
    let mut all: BTreeSet<String> = resources.into_iter().map(str::to_owned).collect();
    while let Some((one, other, _)) = links.iter().find(|(a, b, _)| all.contains(a) != all.contains(b)) {
        all.extend([one.clone(), other.clone()]);
    }
    all
}

/// Expands a relation between two resources into one link for each pair of their primitives.
fn links(cib: &Cib, one: &str, other: &str, promoted: bool) -> Vec<Link> {
    let primitives =
        |id| cib.0.by_id(id).into_iter().flat_map(|e| cib.below(e, "primitive")).map(|e| cib.id(e));
    primitives(one)
        .flat_map(|one| primitives(other).map(move |other| (one.clone(), other, promoted)))
        .collect()
}

/// The mandatory, symmetrical orders before a start: those of constraints, between sets, and in groups.
fn orders(cib: &Cib) -> Vec<Link> {
    let mut all = Vec::new();
    let is_binding = |&order: &Element| {
        ["", "Mandatory"].contains(&cib.attr(order, "kind"))
            && ["", "start"].contains(&cib.attr(order, "then-action"))
            && cib.attr(order, "symmetrical") != "false"
    };
    for order in cib.all("rsc_order").into_iter().filter(is_binding) {
        let promoted = cib.attr(order, "first-action") == "promote";
        all.extend(links(cib, cib.attr(order, "first"), cib.attr(order, "then"), promoted));
        for sets in cib.below(order, "resource_set").windows(2) {
            let promoted = cib.attr(sets[0], "action") == "promote";
            for first in cib.0.children(sets[0]) {
                all.extend(
                    cib.0
                        .children(sets[1])
                        .flat_map(|then| links(cib, &cib.id(first), &cib.id(then), promoted)),
                );
            }
        }
    }
    for group in cib.all("group") {
        all.extend(
            cib.below(group, "primitive").windows(2).map(|two| (cib.id(two[0]), cib.id(two[1]), false)),
        );
    }
    all
}

fn anti_colocations(cib: &Cib) -> Vec<Link> {
    let apart = cib.all("rsc_colocation").into_iter().filter(|&e| cib.attr(e, "score") == "-INFINITY");
    apart.flat_map(|e| links(cib, cib.attr(e, "rsc"), cib.attr(e, "with-rsc"), false)).collect()
}

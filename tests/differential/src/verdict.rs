//! Compares our decision with those of the judges.

use crate::Result;
use crate::decision::Decision;
use crate::deviation::{self, Deviation};
use crate::edit::Cib;
use crate::judge::Judge;
use std::collections::BTreeSet;

/// The result of comparing our transition with the judges', ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// We have the judges' actions and orders.
    Same,
    /// We differ on purpose.
    Safer(Deviation),
    /// The judges plan different actions, or one crashes.
    Disputed,
    /// We wait where no judge does.
    ExtraOrder,
    /// We reach the same placement by other actions.
    Actions,
    /// A resource ends up on another node or in another role.
    Placement,
    /// Every judge waits where we do not.
    LostOrder,
    /// Every judge runs or promotes a resource, and we do so nowhere. They need not agree on the node.
    Down,
}

/// A verdict, with the actions or orders that differ.
pub struct Finding {
    pub verdict: Verdict,
    pub details: Vec<String>,
}

impl Verdict {
    pub fn is_difference(self) -> bool {
        self > Verdict::Disputed
    }

    pub fn is_harmful(self) -> bool {
        self >= Verdict::LostOrder
    }
}

/// Schedules one CIB with our scheduler and the judges, and compares the results. If `lazy`, no judge runs after one
/// that decides as we do. That misses no difference, but some disputes.
pub fn try_case(cib: &Cib, judges: &[Judge], lazy: bool) -> Result<Finding> {
    let ours = Decision::ours(cib);
    let mut theirs = Vec::new();
    for judge in judges {
        let Some(decision) = judge.decide(cib)? else {
            return Ok(Finding { verdict: Verdict::Disputed, details: Vec::new() });
        };
        let is_ours = sorted_actions(&decision) == sorted_actions(&ours) && decision.orders == ours.orders;
        theirs.push(decision);
        if lazy && is_ours {
            break;
        }
    }
    Ok(compare(cib, &ours, &theirs))
}

fn sorted_actions(decision: &Decision) -> Vec<&String> {
    let mut actions: Vec<&String> = decision.actions.iter().collect();
    actions.sort();
    actions
}

/// Returns each resource that is active after the transition, paired with `false`, and also with `true` if it is
/// promoted.
fn services(cib: &Cib, decision: &Decision) -> BTreeSet<(String, bool)> {
    let active = decision.placement(cib).into_iter();
    active.flat_map(|((resource, _), promoted)| [(resource.clone(), false), (resource, promoted)]).collect()
}

/// Compares our decision with the judges'. `theirs` must not be empty.
pub fn compare(cib: &Cib, ours: &Decision, theirs: &[Decision]) -> Finding {
    let first = &theirs[0];
    let is_disputed = theirs.iter().any(|other| sorted_actions(other) != sorted_actions(first));
    let show = |side: &str, (before, after): &(String, String)| format!("only {side}: {before} -> {after}");
    let lost = first.orders.difference(&ours.orders).filter(|order| {
        ours.actions.contains(&order.0)
            && ours.actions.contains(&order.1)
            && theirs.iter().all(|other| other.orders.contains(order))
    });
    let lost: Vec<String> = lost.map(|order| show("theirs", order)).collect();

    if !is_disputed && sorted_actions(ours) == sorted_actions(first) {
        let extra =
            ours.orders.iter().filter(|order| !theirs.iter().any(|other| other.orders.contains(order)));
        let extra: Vec<String> = extra.map(|order| show("ours", order)).collect();
        return match (lost.is_empty(), extra.is_empty()) {
            (true, true) => Finding { verdict: Verdict::Same, details: Vec::new() },
            (true, false) => Finding { verdict: Verdict::ExtraOrder, details: extra },
            (false, _) => Finding { verdict: Verdict::LostOrder, details: lost },
        };
    }
    let common = theirs.iter().map(|other| services(cib, other)).reduce(|a, b| &a & &b).unwrap_or_default();
    let is_down = !common.is_subset(&services(cib, ours));
    let verdict = if is_disputed && !is_down {
        Verdict::Disputed
    } else if let Some(deviation) = deviation::find(cib, ours, first) {
        Verdict::Safer(deviation)
    } else if is_down {
        Verdict::Down
    } else if ours.placement(cib) != first.placement(cib) {
        Verdict::Placement
    } else {
        Verdict::Actions
    };
    let only = |side: &str, one: &Decision, other: &Decision| -> Vec<String> {
        let count = |decision: &Decision, action| decision.actions.iter().filter(|&a| a == action).count();
        let surplus = one.actions.iter().filter(|&action| count(one, action) > count(other, action));
        surplus.map(|action| format!("only {side}: {action}")).collect()
    };
    Finding { verdict, details: [only("theirs", first, ours), only("ours", ours, first)].concat() }
}

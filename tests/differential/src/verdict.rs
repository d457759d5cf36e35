//! Compares our decision with those of the judges.

use crate::Result;
use crate::cib::Cib;
use crate::decision::{Decision, Label};
use crate::deviation::{self, Deviation};
use crate::judge::Judge;
use crate::placement::{self, State};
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
    /// Whether we differ from the judges, and not on purpose.
    pub fn is_difference(self) -> bool {
        self > Verdict::Disputed
    }

    /// Whether one such case fails the run.
    pub fn is_harmful(self) -> bool {
        self >= Verdict::LostOrder
    }
}

/// Which judges decide a case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Judging {
    All,
    /// No judge runs after one that decides as we do. That misses no difference, but some disputes.
    UntilAgreement,
}

/// Schedules one CIB with our scheduler and the judges, and compares the results. If a judge crashes, the case counts
/// as disputed, and the remaining judges do not run.
pub fn try_case(cib: &Cib, judges: &[Judge], judging: Judging) -> Result<Finding> {
    let ours = Decision::ours(cib);
    let mut theirs = Vec::new();
    for judge in judges {
        let Some(decision) = judge.decide(cib)? else {
            return Ok(Finding { verdict: Verdict::Disputed, details: Vec::new() });
        };
        let agrees = decision.has_same_actions(&ours) && decision.orders == ours.orders;
        theirs.push(decision);
        if judging == Judging::UntilAgreement && agrees {
            break;
        }
    }
    Ok(compare(cib, &ours, &theirs))
}

/// Compares our decision with the judges'. `theirs` must not be empty.
///
/// If all decisions have the same actions, only their orders are compared. If the judges disagree with each other, the
/// case is disputed, unless we leave a service down that all of them run. Otherwise the first judge stands for all: the
/// difference is either a deliberate deviation, or is rated by its effect on the resources.
pub fn compare(cib: &Cib, ours: &Decision, theirs: &[Decision]) -> Finding {
    let first = &theirs[0];
    let is_disputed = theirs.iter().any(|other| !other.has_same_actions(first));
    if !is_disputed && ours.has_same_actions(first) {
        return compare_orders(ours, theirs);
    }
    let is_down = leaves_service_down(cib, ours, theirs);
    let verdict = if is_disputed && !is_down {
        Verdict::Disputed
    } else if let Some(deviation) = deviation::find(cib, ours, first) {
        Verdict::Safer(deviation)
    } else if is_down {
        Verdict::Down
    } else if placement::after(cib, ours) != placement::after(cib, first) {
        Verdict::Placement
    } else {
        Verdict::Actions
    };
    let details = [describe_surplus("theirs", first, ours), describe_surplus("ours", ours, first)].concat();
    Finding { verdict, details }
}

/// Compares decisions that all have the same actions.
fn compare_orders(ours: &Decision, theirs: &[Decision]) -> Finding {
    let lost: Vec<String> = theirs[0]
        .orders
        .difference(&ours.orders)
        .filter(|&order| theirs.iter().all(|judge| judge.orders.contains(order)))
        .map(|(first, then)| format!("only theirs: {first} -> {then}"))
        .collect();
    if !lost.is_empty() {
        return Finding { verdict: Verdict::LostOrder, details: lost };
    }
    let extra: Vec<String> = ours
        .orders
        .iter()
        .filter(|&order| !theirs.iter().any(|judge| judge.orders.contains(order)))
        .map(|(first, then)| format!("only ours: {first} -> {then}"))
        .collect();
    let verdict = if extra.is_empty() { Verdict::Same } else { Verdict::ExtraOrder };
    Finding { verdict, details: extra }
}

/// Whether every judge runs or promotes a resource that we do not.
fn leaves_service_down(cib: &Cib, ours: &Decision, theirs: &[Decision]) -> bool {
    let by_judge = theirs.iter().map(|judge| final_states(cib, judge));
    let common = by_judge.reduce(|common, next| &common & &next).unwrap_or_default();
    !common.is_subset(&final_states(cib, ours))
}

/// The states that each resource has on some node after the transition. A promoted resource is also active.
fn final_states(cib: &Cib, decision: &Decision) -> BTreeSet<(String, State)> {
    let mut states = BTreeSet::new();
    for (instance, state) in placement::after(cib, decision) {
        states.insert((instance.resource.clone(), State::Active));
        states.insert((instance.resource, state));
    }
    states
}

/// Lists the actions that `decision`, which is that of `side`, has more often than `other`.
fn describe_surplus(side: &str, decision: &Decision, other: &Decision) -> Vec<String> {
    let count = |actions: &[Label], label: &Label| actions.iter().filter(|&action| action == label).count();
    decision
        .actions
        .iter()
        .filter(|&action| count(&decision.actions, action) > count(&other.actions, action))
        .map(|action| format!("only {side}: {action}"))
        .collect()
}

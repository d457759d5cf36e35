//! Accounts for the checks that follow a leader which another program elects, such as Patroni.
//!
//! Such a check fails on every other node, so the scheduler alone would find no spare. The cluster knows neither who
//! leads next nor when, so each possible successor is simulated, and the prediction names no node and no time.

use crate::baseline::Baseline;
use crate::checks;
use crate::consequences::Consequences;
use crate::injection::set_transient_attribute;
use crate::services::{self, Names};
use crate::state::Broken;
use crate::text::list;
use rhapsody_cib::{Cib, Element, boolean};
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_reports::readiness::PredictedFailure;
use rhapsody_scheduler::Cluster;
use std::collections::BTreeMap;

/// The results of a running check that follows a leader.
pub struct Followed {
    /// The id of the check.
    pub check: String,
    /// The nodes on which it passes. Normally there is one.
    pub leaders: Names,
    /// The other nodes on which it runs, unless they give it no answer.
    successors: Names,
    /// False for a configuration that has not run yet.
    has_results: bool,
}

impl Followed {
    pub(crate) fn attribute(&self) -> String {
        format!("passes-{}", self.check)
    }
}

pub fn follows_leader(cib: &Cib, check: Element) -> bool {
    cib.attr(check, "type") == Some("NodeCheck")
        && checks::parameter(cib, check, "leader").is_some_and(boolean::is_true)
}

/// The checks that follow a leader, and run on some node. `cluster` describes `cib`.
pub fn followed(cib: &Cib, cluster: &Cluster) -> Vec<Followed> {
    let read = |(id, _): (&str, Element)| {
        let value = |node: &str, prefix: &str| {
            checks::attribute(cib, cib.node_state(node)?, &format!("{prefix}{id}"))
        };
        let nodes = services::running(cluster, |service, _| service == id).remove(id)?.nodes;
        let has_results = nodes.iter().any(|node| value(node, "passes-").is_some());
        let (leaders, mut successors): (Names, Names) =
            nodes.into_iter().partition(|node| value(node, "passes-") == Some("1"));
        successors.retain(|node| value(node, "#check-failing-").is_none_or(str::is_empty));
        Some(Followed { check: id.to_owned(), leaders, successors, has_results })
    };
    checks::checks(cib).filter(|(_, check)| follows_leader(cib, *check)).filter_map(read).collect()
}

pub(crate) fn findings(base: &Baseline) -> Vec<Condition> {
    let finding = |Followed { check, leaders, has_results, .. }: &Followed| match leaders.len() {
        0 if *has_results => {
            Kind::NoLeader.says(format!("{check} finds the leader on no node that is in service")).fix(
                "look at the program that elects the leader; if the leader's node is in standby or offline, \
             switch it over",
            )
        }
        0 | 1 => Kind::OutsideLeader
            .says(format!("It is not known whether another node can replace the leader that {check} follows"))
            .fix("watch its election and its replicas by other means, and acknowledge this"),
        _ => Kind::SeveralLeaders
            .says(format!("{check} finds a leader on each of {}", list(leaders)))
            .fix("look at the program that elects the leader, and at what the check asks"),
    };
    base.leaders.iter().map(|it| finding(it).of(&it.check)).collect()
}

/// Predicts `broken` with the elections that it causes. `simulate` takes the checks' results as they are in its CIB.
pub(crate) fn predict(
    base: &Baseline,
    cib: &Cib,
    broken: &Broken,
    simulate: impl Fn(Cib, &Broken) -> Consequences,
) -> Consequences {
    let fixed = simulate(cib.clone(), broken);
    let PredictedFailure { lost, down, .. } = &fixed.failure;
    if lost.is_empty() {
        return fixed;
    }
    let after_elections = |is_replaced: &dyn Fn(&String) -> bool| -> Vec<(String, Consequences)> {
        let outcomes = elections(base, cib, down, is_replaced).into_iter();
        outcomes.map(|(node, cib)| (node, simulate(cib, broken))).collect()
    };
    if !down.is_empty() {
        // A clean stop of the cluster leaves the other program running, and so causes no election.
        let is_lost = |node: &String| down.contains(node) && !broken.stopping.contains(node);
        return worst(after_elections(&is_lost), lost).unwrap_or(fixed);
    }
    // Nor does the failure of a resource. If only the leader's place holds that back, its remedy is a restart.
    let switched = after_elections(&|node| broken.resources.iter().any(|it| it.node == *node));
    if switched.iter().all(|(_, outcome)| outcome.failure.lost.len() >= lost.len()) {
        return fixed;
    }
    let mut restarted = simulate(cib.clone(), &Broken { resources_recover: true, ..broken.clone() });
    if restarted.failure.lost.is_empty() {
        restarted.failure.notes.push("if that fails, you must switch the leader over".to_owned());
    }
    restarted
}

/// For each node that may succeed a replaced leader, the CIB in which it has.
fn elections(
    base: &Baseline,
    cib: &Cib,
    down: &[String],
    is_replaced: &dyn Fn(&String) -> bool,
) -> Vec<(String, Cib)> {
    let is_vacant = |it: &&Followed| !it.leaders.is_empty() && it.leaders.iter().all(is_replaced);
    let vacant: Vec<&Followed> = base.leaders.iter().filter(is_vacant).collect();
    let nodes: Names =
        vacant.iter().flat_map(|it| &it.successors).filter(|node| !down.contains(node)).cloned().collect();
    let elect = |node: &String| {
        let mut cib = cib.clone();
        for followed in &vacant {
            let successors = &followed.successors;
            if let Some(successor) = successors.get(node).or_else(|| successors.intersection(&nodes).next()) {
                set_transient_attribute(&mut cib, successor, &followed.attribute(), "1");
            }
        }
        (node.clone(), cib)
    };
    nodes.iter().map(elect).collect()
}

/// The outcome with the most losses, and with the assumptions of all. `at_stake` is what is lost without an election.
fn worst(outcomes: Vec<(String, Consequences)>, at_stake: &[String]) -> Option<Consequences> {
    let fewest_lost = outcomes.iter().map(|(_, it)| it.failure.lost.len()).min()?;
    let all = outcomes.iter().flat_map(|(_, it)| &it.conditions).filter(|it| it.denies_proof());
    let assumptions: BTreeMap<String, Condition> = all.map(|it| (it.to_assumption(), it.clone())).collect();
    let (node, mut outcome) = outcomes.into_iter().max_by_key(|(_, it)| it.failure.lost.len())?;
    let failure = &mut outcome.failure;
    let followers: Names = at_stake.iter().filter(|id| !failure.lost.contains(id)).cloned().collect();
    failure.recoveries.retain(|recovery| !followers.contains(&recovery.resource));
    failure.placement.retain(|id, _| !followers.contains(id));
    outcome.conditions.retain(|it| !it.denies_proof());
    for mut assumption in assumptions.into_values() {
        // The usual advice is a rehearsal, which cannot move them.
        if followers.contains(assumption.resource()) && assumption.sequel.is_none() {
            assumption = assumption.sequel("; run a switchover of the leader at a quiet time");
            assumption.kind = Kind::Assumed;
        }
        outcome.conditions.push(assumption);
    }
    if failure.lost.len() > fewest_lost {
        failure.notes.push(format!("that is the outcome if {node} becomes the leader"));
    }
    if !followers.is_empty() {
        let verb = if followers.len() == 1 { "starts" } else { "start" };
        failure.notes.push(format!("{} {verb} on the next leader, if one is elected", list(&followers)));
    }
    Some(outcome)
}

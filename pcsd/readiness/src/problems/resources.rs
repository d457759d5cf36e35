//! The problems of resources that have failed, are blocked, or are left alone.

use super::{Cause, Facts, List};
use crate::text;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{Config, ResourceIdx};
use rhapsody_status::retried::{self, Retried};
use rhapsody_status::{AgentStderr, Failure};
use std::collections::{BTreeMap, BTreeSet};

/// The `op-status` of an agent that ran to completion. Only then is its exit code meaningful.
const STATUS_DONE: i32 = 0;

pub(super) fn add<'a>(list: &mut List<'a>, facts: Facts<'a>, retried: &'a [Retried]) {
    let Cluster { config, observed, .. } = facts.cluster;
    add_unsupported(list, facts);
    let mut failures: BTreeMap<&str, Vec<&Failure>> = BTreeMap::new();
    // A check that runs again and still fails is a problem of its own, which says more than its cleared failure.
    let is_superseded = |failure: &Failure| {
        failure.id.starts_with(retried::PREFIX)
            && facts
                .warnings
                .iter()
                .any(|it| it.kind == Kind::CheckFails && it.resource() == failure.resource())
    };
    let all = retried::with_cleared(facts.status, retried).filter(|it| !is_superseded(it));
    // The problem of an offline remote node has the failures of its connection.
    for failure in all.filter(|it| !list.has(Cause::Failure(it.resource()))) {
        // A check fails because its service does.
        let service = config.resource_or_instance(failure.resource()).and_then(|it| config[it].container);
        let id = service.map_or(failure.resource(), |it| config[it].name.as_str());
        failures.entry(id).or_default().push(failure);
    }
    for primitive in config.units() {
        let (id, state) = (config[primitive].name.as_str(), &observed[primitive]);
        if state.blocked && (state.failed || state.active.len() > 1) && !list.has(Cause::Failure(id)) {
            let failures = failures.remove(id).unwrap_or_default();
            list.add(Cause::Failure(id), blocked(facts, primitive, &failures));
        }
    }
    for (id, mut failures) in failures {
        // No repair and no cleanup helps against these.
        failures.retain(|failure| !list.has(Cause::Engine(failure.resource())));
        if !failures.is_empty() {
            list.add(Cause::Failure(id), failed(facts, id, &failures));
        }
    }
    if config.settings.stop_all {
        let problem = Kind::ResourceDown
            .says("The property stop-all-resources is set")
            .next("rhapsody property config");
        let advice =
            Advice::after("Once they may run again, run", "rhapsody property set stop-all-resources=false");
        list.add(Cause::StopAll, problem.advice(advice));
    }
    if config.settings.maintenance {
        let text = "The cluster is in maintenance mode: nothing is monitored or recovered";
        let advice =
            Advice::after("Once the work is done, run", "rhapsody property set maintenance-mode=false");
        return list.add(Cause::Maintenance, Kind::Maintenance.says(text).advice(advice));
    }
    for owner in config.units().filter_map(|primitive| unmanaged_by(config, primitive)) {
        let id = config[owner].name.as_str();
        if !list.has(Cause::Unmanaged(id)) {
            list.add(Cause::Unmanaged(id), unmanaged(id, config[owner].maintenance));
        }
    }
}

/// Makes the engine the cause for each primitive that it cannot start.
fn add_unsupported<'a>(list: &mut List<'a>, facts: Facts<'a>) {
    for stranded in rhapsody_status::needs_pacemaker::all(facts.cib, facts.cluster) {
        let Some(problem) = list.take(|it| it.id() == stranded.condition.id()) else { continue };
        for primitive in stranded.primitives {
            let cause = Cause::Engine(facts.cluster.config[primitive].name.as_str());
            list.positions.insert(cause, list.problems.len());
        }
        list.problems.push(problem);
    }
}

/// The outermost resource whose settings make the cluster leave the primitive alone.
pub(super) fn unmanaged_by(config: &Config, primitive: ResourceIdx) -> Option<ResourceIdx> {
    let is_left_alone =
        |it: &ResourceIdx| !config[*it].is_removed() && (config[*it].maintenance || !config[*it].managed);
    config.lineage(primitive).take_while(is_left_alone).last()
}

fn unmanaged(id: &str, is_maintenance: bool) -> Condition {
    let (kind, state, line) = match is_maintenance {
        true => (Kind::Maintenance, "in maintenance", format!("rhapsody resource meta {id} maintenance=")),
        false => (Kind::ResourceUnmanaged, "unmanaged", format!("rhapsody resource manage {id}")),
    };
    let problem = kind.says(format!("Resource {id} is {state} and is not recovered")).of(id);
    problem
        .next(format!("rhapsody resource why {id}"))
        .advice(Advice::after("Once the work on it is done, run", line))
}

fn blocked(facts: Facts, primitive: ResourceIdx, failures: &[&Failure]) -> Condition {
    let cluster = facts.cluster;
    let (id, state) = (cluster.config[primitive].name.as_str(), &cluster.observed[primitive]);
    let nodes: Vec<String> = state.active.iter().map(|&node| cluster.config[node].name.to_string()).collect();
    let names = text::list(&nodes);
    let reason =
        if state.failed { "after a failure".to_owned() } else { format!("because it is active on {names}") };
    let (precondition, verb) = match state.failed {
        true => ("Repair the cause, and stop it manually; once nothing of it runs, run", "cleanup"),
        false => ("Stop it manually on all nodes but one, and run", "refresh"),
    };
    let mut problem =
        Kind::ResourceBlocked.says(format!("Resource {id} is blocked {reason}")).of(id).on_all(nodes);
    problem.evidence = evidence(facts, failures, None);
    if state.failed {
        problem = problem.next(format!("rhapsody resource diagnose {id}"));
    }
    problem.advice(Advice::after(precondition, format!("rhapsody resource {verb} {id}")))
}

fn action(failure: &Failure) -> String {
    let is_probe = failure.task == "monitor" && failure.interval_ms == 0;
    format!("{} of {}", if is_probe { "probe" } else { failure.task.as_str() }, failure.resource())
}

fn failed(facts: Facts, id: &str, failures: &[&Failure]) -> Condition {
    // A failed start or stop says more than the monitor that led to it.
    let worst = failures.iter().max_by_key(|it| (it.interval_ms == 0, it.last_rc_change));
    let worst = worst.map(|failure| action(failure)).unwrap_or_default();
    let nodes: BTreeSet<&String> =
        failures.iter().filter(|it| action(it) == worst).map(|it| &it.node).collect();
    let mut problem = Kind::ResourceFails.says(format!("The {worst} failed on {}", text::list(nodes))).of(id);
    problem.evidence = evidence(facts, failures, Some(&worst));
    // These have no clients.
    let config = &facts.cluster.config;
    if config.resource_or_instance(id).is_none_or(|it| config[it].is_fence_device())
        || config.node(id).is_some()
    {
        problem = problem.next(format!("rhapsody resource why {id}"));
    }
    problem.nodes = Vec::from_iter(failures.iter().map(|it| it.node.clone()).collect::<BTreeSet<_>>());
    let ids: BTreeSet<&str> = failures.iter().map(|failure| failure.resource()).collect();
    problem.resources.extend(ids.iter().filter(|it| **it != id).map(|it| (*it).to_owned()));
    let cleanup = |advice: Advice, (number, id)| {
        let separator = if number + 1 == ids.len() { " and" } else { "," };
        let words = if number == 0 { "" } else { separator };
        advice.and(words, format!("rhapsody resource cleanup {id}"))
    };
    problem.advice(ids.iter().enumerate().fold("Repair the cause, and run".into(), cleanup))
}

/// One line for each distinct result, with its nodes. It names the action, unless the heading has done so.
pub(super) fn evidence(facts: Facts, failures: &[&Failure], named: Option<&str>) -> Vec<String> {
    let mut nodes: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for failure in failures {
        let (action, mut result) = (action(failure), failure_result(failure));
        // Many agents give their reason only on standard error, but the last line there may also be noise.
        if let Some(words) =
            AgentStderr::last_line(facts.cib, failure).filter(|_| failure.exit_reason.is_empty())
        {
            result = format!("{result} (last output: {words})");
        }
        let line =
            if named == Some(action.as_str()) { result } else { format!("the {action} failed: {result}") };
        nodes.entry(line).or_default().insert(&failure.node);
    }
    nodes.into_iter().map(|(line, nodes)| format!("{}: {line}", text::list(nodes))).collect()
}

/// How an action has failed, with its agent's reason.
pub fn failure_result(failure: &Failure) -> String {
    let result =
        if failure.status_code == STATUS_DONE { failure.rc_text } else { failure.status }.to_lowercase();
    if failure.exit_reason.is_empty() { result } else { format!("{result} ({})", failure.exit_reason) }
}

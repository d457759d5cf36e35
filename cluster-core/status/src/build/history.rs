//! Builds each node's operation history and the list of failed operations.

use super::resources::printed_id;
use crate::types::{Failure, NodeHistory, OperationHistory, ResourceHistory, Status};
use crate::words;
use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{ResourceIdx, Task};
use rhapsody_scheduler::observe::{History, Record, Verdict, rc, records_of};
use std::collections::HashMap;

/// The `op-status` of an operation that ran to its end.
const EXECUTION_DONE: i32 = 0;

/// The `<lrm_resource>` elements, each with the name of its node. Offline nodes are included only if fencing is
/// enabled.
pub fn histories<'a>(cib: &'a Cib, status: &Status) -> Vec<(&'a str, Element)> {
    let is_included = |name: &&str| {
        status.nodes.iter().any(|node| node.name == *name && (node.online || status.summary.stonith_enabled))
    };
    let named =
        node_states(cib).filter_map(|state| Some((cib.attr(state, "uname").filter(is_included)?, state)));
    named.flat_map(|(name, state)| histories_in(cib, state).map(move |history| (name, history))).collect()
}

/// The operations of a history, oldest first. With `only_active`, only those since the resource was started,
/// and none if it has been stopped since.
pub fn operations_since(cib: &Cib, history: Element, only_active: bool) -> Vec<Element> {
    let records = records_of(cib, history);
    let first = if only_active { start_of_activity(cib, &records) } else { 0 };
    records[first..].iter().map(|record| record.element).collect()
}

/// The index of the record with which the resource last became active; `records.len()` if it has stopped since.
fn start_of_activity(cib: &Cib, records: &[Record]) -> usize {
    let last = |tasks: &[Task]| records.iter().rposition(|record| tasks.contains(&record.task));
    let stop = records
        .iter()
        .rposition(|record| record.task == Task::Stop && record.execution(cib) == EXECUTION_DONE);
    // Fall back to a successful monitor: the start may be missing from the history, or a probe found the resource
    // running.
    let first_running_monitor = || {
        let is_running =
            |record: &Record| record.task == Task::Monitor && matches!(record.rc, rc::OK | rc::PROMOTED);
        (stop.unwrap_or(0)..records.len()).find(|&index| is_running(&records[index]))
    };
    let start = last(&[Task::Start, Task::MigrateFrom])
        .or_else(|| last(&[Task::Promote, Task::Demote]))
        .or_else(first_running_monitor)
        .unwrap_or(0);
    if stop >= Some(start) { records.len() } else { start }
}

fn node_states(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"))
}

fn histories_in(cib: &Cib, node_state: Element) -> impl Iterator<Item = Element> {
    let list = cib.child(node_state, "lrm").and_then(|lrm| cib.child(lrm, "lrm_resources"));
    list.into_iter().flat_map(|list| cib.children_named(list, "lrm_resource"))
}

/// For each node that is online, in the order of the status section: its name and its histories.
fn by_node<'a>(cib: &Cib, cluster: &'a Cluster) -> Vec<(&'a str, Vec<(ResourceIdx, &'a History)>)> {
    let Cluster { config, observed, .. } = cluster;
    let all_histories = config
        .units()
        .flat_map(|primitive| observed[primitive].histories.iter().map(move |history| (primitive, history)));
    let by_element: HashMap<Element, _> = all_histories.map(|entry| (entry.1.element, entry)).collect();
    let node_entry = |state: Element| {
        let node = config.node_indices().find(|&node| observed[node].element == Some(state))?;
        let histories = histories_in(cib, state).filter_map(|element| by_element.get(&element).copied());
        observed[node].online.then(|| (config[node].name.as_str(), histories.collect()))
    };
    node_states(cib).filter_map(node_entry).collect()
}

/// The operations and fail counts on each online node, without notifications and probes that found nothing.
pub fn node_history(cib: &Cib, cluster: &Cluster) -> Vec<NodeHistory> {
    let Cluster { config, observed, .. } = cluster;
    let resource = |(primitive, history): (ResourceIdx, &History)| {
        let count = observed[primitive].fail_count(history.node);
        let records = observed.records(history).iter();
        let shown = records.filter(|r| r.task != Task::Notify && !(r.is_probe() && r.rc == rc::NOT_RUNNING));
        ResourceHistory {
            id: printed_id(&config[primitive]).to_owned(),
            orphan: false,
            migration_threshold: config[primitive].migration_threshold,
            fail_count: count.map_or(0, |count| count.recorded),
            last_failure: count.and_then(|count| count.last_failure),
            operations: shown.map(|record| operation(cib, record)).collect(),
        }
    };
    let nodes = by_node(cib, cluster).into_iter().map(|(node, histories)| NodeHistory {
        node: node.to_owned(),
        resources: histories.into_iter().map(resource).collect(),
    });
    nodes.collect()
}

/// The exit code as the agent returned it. `record.rc` differs, because the scheduler maps "degraded" to success.
fn exit_code(cib: &Cib, record: &Record) -> i32 {
    cib.attr(record.element, "rc-code").and_then(|text| text.parse().ok()).unwrap_or(record.rc)
}

fn operation(cib: &Cib, record: &Record) -> OperationHistory {
    let attr = |name| cib.attr(record.element, name).map(str::to_owned);
    let rc = exit_code(cib, record);
    OperationHistory {
        call: attr("call-id").unwrap_or_default(),
        task: if record.is_probe() { "probe" } else { record.name(cib) }.to_owned(),
        rc,
        rc_text: words::exit(rc),
        interval_ms: record.interval_ms.into(),
        last_rc_change: (record.time > 0).then_some(record.time),
        exec_time: attr("exec-time"),
        queue_time: attr("queue-time"),
    }
}

/// The entries of "Failed Resource Actions": the failed and degraded operations on online nodes.
pub fn failures(cib: &Cib, cluster: &Cluster) -> Vec<Failure> {
    let mut failures = Vec::new();
    for (node, histories) in by_node(cib, cluster) {
        for (_, history) in histories {
            let first = failures.len();
            for record in cluster.observed.records(history) {
                let is_degraded = record.result == Verdict::Done && exit_code(cib, record) != record.rc;
                let is_failure = record.result == Verdict::Failed && !record.finds_agent_unusable(cib);
                if record.task == Task::Notify || !(is_failure || is_degraded) {
                    continue;
                }
                // The last failure is recorded twice.
                let failure = failure(cib, node, record);
                let key = |failure: &Failure| failure.op_key.clone().unwrap_or_else(|| failure.id.clone());
                if failures[first..].iter().all(|earlier| key(earlier) != key(&failure)) {
                    failures.push(failure);
                }
            }
        }
    }
    failures
}

fn failure(cib: &Cib, node: &str, record: &Record) -> Failure {
    let attr = |name| cib.attr(record.element, name).map(str::to_owned);
    let (rc, status_code) = (exit_code(cib, record), record.execution(cib));
    Failure {
        op_key: attr("operation_key"),
        id: attr("id").unwrap_or_default(),
        node: node.to_owned(),
        rc,
        rc_text: words::exit(rc),
        exit_reason: attr("exit-reason").unwrap_or_default(),
        has_reason: cib.has_attr(record.element, "exit-reason"),
        call: attr("call-id").unwrap_or_default(),
        status: words::execution(status_code),
        status_code,
        last_rc_change: (record.time > 0).then_some(record.time),
        queued: attr("queue-time").unwrap_or_default(),
        exec: attr("exec-time").unwrap_or_default(),
        interval_ms: record.interval_ms.into(),
        task: record.name(cib).to_owned(),
    }
}

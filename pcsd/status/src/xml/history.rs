//! Writes operation histories and failures as XML.

use super::{add, bool_text, set_attributes};
use crate::types::{Failure, NodeHistory, OperationHistory, ResourceHistory};
use crate::words;
use rhapsody_xml::{Document, Element};

/// How much of the histories is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HistoryDetail {
    /// The resources that have operations, with those operations and their fail counts.
    Operations,
    /// The resources that have a fail count, without operations.
    FailCounts,
}

impl HistoryDetail {
    fn includes(self, resource: &ResourceHistory) -> bool {
        match self {
            HistoryDetail::Operations => !resource.operations.is_empty(),
            HistoryDetail::FailCounts => resource.fail_count > 0,
        }
    }
}

/// Appends `<node_history>`, unless `nodes` is empty. A node without a resource to show is left out.
pub(crate) fn histories_xml(
    doc: &mut Document,
    parent: Element,
    nodes: &[NodeHistory],
    detail: HistoryDetail,
) {
    if nodes.is_empty() {
        return;
    }
    let list = doc.append(parent, "node_history");
    for node in nodes {
        let mut resources = node.resources.iter().filter(|resource| detail.includes(resource)).peekable();
        if resources.peek().is_none() {
            continue;
        }
        let node_element = add(doc, list, "node", &[("name", &node.node)]);
        for resource in resources {
            resource_history_xml(doc, node_element, resource, detail);
        }
    }
}

fn resource_history_xml(
    doc: &mut Document,
    parent: Element,
    resource: &ResourceHistory,
    detail: HistoryDetail,
) {
    let attributes = [
        ("id", resource.id.as_str()),
        // `orphan` is the former name of `removed`.
        ("orphan", bool_text(resource.orphan)),
        ("removed", bool_text(resource.orphan)),
        ("migration-threshold", &resource.migration_threshold.to_string()),
    ];
    let element = add(doc, parent, "resource_history", &attributes);
    if resource.fail_count > 0 {
        doc.set_attr(element, "fail-count", &resource.fail_count.to_string());
        if let Some(time) = resource.last_failure {
            doc.set_attr(element, "last-failure", &words::date(time));
        }
    }
    if detail == HistoryDetail::Operations {
        for op in &resource.operations {
            operation_xml(doc, element, op);
        }
    }
}

fn operation_xml(doc: &mut Document, parent: Element, op: &OperationHistory) {
    let attributes =
        [("call", op.call.as_str()), ("task", &op.task), ("rc", &op.rc.to_string()), ("rc_text", op.rc_text)];
    let element = add(doc, parent, "operation_history", &attributes);
    if op.interval_ms > 0 {
        doc.set_attr(element, "interval", &format!("{}ms", op.interval_ms));
    }
    if let Some(time) = op.last_rc_change {
        doc.set_attr(element, "last-rc-change", &words::date(time));
    }
    if let Some(ms) = &op.exec_time {
        doc.set_attr(element, "exec-time", &format!("{ms}ms"));
    }
    if let Some(ms) = &op.queue_time {
        doc.set_attr(element, "queue-time", &format!("{ms}ms"));
    }
}

/// Appends `<failures>`, unless it would be empty.
pub(crate) fn failures_xml(doc: &mut Document, parent: Element, failures: &[Failure]) {
    if failures.is_empty() {
        return;
    }
    let list = doc.append(parent, "failures");
    for failure in failures {
        failure_xml(doc, list, failure);
    }
}

fn failure_xml(doc: &mut Document, parent: Element, failure: &Failure) {
    let element = doc.append(parent, "failure");
    match &failure.op_key {
        Some(key) => doc.set_attr(element, "op_key", key),
        None => doc.set_attr(element, "id", &failure.id),
    }
    let reason = if failure.has_reason { &failure.exit_reason } else { "none" };
    let attributes = [
        ("node", failure.node.as_str()),
        ("exitstatus", failure.rc_text),
        ("exitreason", reason),
        ("exitcode", &failure.rc.to_string()),
        ("call", &failure.call),
        ("status", failure.status),
    ];
    set_attributes(doc, element, &attributes);
    // The remaining attributes are written only together with the time.
    let Some(time) = failure.last_rc_change else { return };
    doc.set_attr(element, "last-rc-change", &words::iso_date(time));
    if !failure.queued.is_empty() {
        doc.set_attr(element, "queued", &failure.queued);
    }
    if !failure.exec.is_empty() {
        doc.set_attr(element, "exec", &failure.exec);
    }
    doc.set_attr(element, "interval", &failure.interval_ms.to_string());
    doc.set_attr(element, "task", &failure.task);
}

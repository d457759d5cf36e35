//! Writes operation histories and failures as XML.

use super::{add, bool_text};
use crate::types::{Failure, NodeHistory};
use crate::words;
use rhapsody_xml::{Document, Element};

pub(crate) fn history_xml(doc: &mut Document, parent: Element, node: &NodeHistory) {
    let node_element = add(doc, parent, "node", &[("name", &node.node)]);
    for resource in &node.resources {
        let orphan = bool_text(resource.orphan);
        let element = add(doc, node_element, "resource_history", &[("id", &resource.id), ("orphan", orphan)]);
        doc.set_attr(element, "removed", orphan);
        doc.set_attr(element, "migration-threshold", &resource.migration_threshold.to_string());
        if resource.fail_count > 0 {
            doc.set_attr(element, "fail-count", &resource.fail_count.to_string());
            if let Some(time) = resource.last_failure {
                doc.set_attr(element, "last-failure", &words::date(time));
            }
        }
        for op in &resource.operations {
            let element = add(
                doc,
                element,
                "operation_history",
                &[
                    ("call", &op.call),
                    ("task", &op.task),
                    ("rc", &op.rc.to_string()),
                    ("rc_text", op.rc_text),
                ],
            );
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
    }
}

pub(crate) fn failure_xml(doc: &mut Document, parent: Element, failure: &Failure) {
    let element = doc.append(parent, "failure");
    match &failure.op_key {
        Some(key) => doc.set_attr(element, "op_key", key),
        None => doc.set_attr(element, "id", &failure.id),
    }
    let reason = if failure.has_reason { &failure.exit_reason } else { "none" };
    for (name, value) in [
        ("node", failure.node.as_str()),
        ("exitstatus", failure.rc_text),
        ("exitreason", reason),
        ("exitcode", &failure.rc.to_string()),
        ("call", &failure.call),
        ("status", failure.status),
    ] {
        doc.set_attr(element, name, value);
    }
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

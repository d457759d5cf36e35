//! Reads, classifies and sorts the entries of a history (Pacemaker Explained, "Operation History"; Pacemaker
//! Administration, "OCF Return Codes").

use super::{Record, Verdict};
use crate::config::Task;
use rhapsody_xml::{Document, Element};

/// Exit codes of agents.
pub mod rc {
    pub const OK: i32 = 0;
    pub const INVALID_PARAMETER: i32 = 2;
    pub const UNIMPLEMENTED: i32 = 3;
    pub const NO_PERMISSION: i32 = 4;
    pub const NOT_INSTALLED: i32 = 5;
    pub const NOT_CONFIGURED: i32 = 6;
    pub const NOT_RUNNING: i32 = 7;
    pub const PROMOTED: i32 = 8;
    pub const FAILED_PROMOTED: i32 = 9;
    pub const DEGRADED: i32 = 190;
    pub const DEGRADED_PROMOTED: i32 = 191;
}

/// Values of `op-status`: the status of the execution.
pub(super) mod execution {
    pub const PENDING: i32 = -1;
    pub const DONE: i32 = 0;
    pub const CANCELLED: i32 = 1;
    pub const ERROR: i32 = 4;
    pub const HARD_ERROR: i32 = 5;
    pub const FATAL_ERROR: i32 = 6;
    pub const NOT_INSTALLED: i32 = 7;
    pub const NOT_CONNECTED: i32 = 8;
    pub const NO_FENCE_DEVICE: i32 = 10;
    pub const NO_SECRETS: i32 = 11;
}

/// The entries of an `<lrm_resource>`, oldest first.
pub fn records_of(doc: &Document, history: Element) -> Vec<Record> {
    let mut records = Vec::new();
    append(doc, history, &mut records);
    records
}

pub(super) fn append(doc: &Document, history: Element, records: &mut Vec<Record>) {
    let first = records.len();
    records.extend(doc.children_named(history, "lrm_rsc_op").filter_map(|element| read(doc, element)));
    let records = &mut records[first..];
    records.sort_by_key(|record| (record.call_id < 0, record.call_id, record.time));
    // An entry has no call id while it is pending. It is newer than all but those that were planned later.
    for at in records.partition_point(|record| record.call_id >= 0)..records.len() {
        let pending = records[at];
        if let Some(later) = records[..at].iter().position(|record| is_planned_after(doc, record, &pending)) {
            records[later..=at].rotate_right(1);
        }
    }
}

fn read(doc: &Document, element: Element) -> Option<Record> {
    let (mut task, mut status, mut rc, mut expected) = (None, None, None, None);
    let (mut interval_ms, mut call_id, mut time, mut is_last_failure) = (0, -1, 0, false);
    for (name, value) in doc.attrs(element) {
        match name {
            "id" => is_last_failure = value.ends_with("_last_failure_0"),
            "operation" => task = Some(Task::parse(value)),
            "op-status" => status = value.parse().ok(),
            "rc-code" => rc = value.parse().ok(),
            "transition-key" => expected = value.split(':').nth(2).and_then(|rc| rc.parse().ok()),
            "interval" => interval_ms = value.parse().unwrap_or(0),
            "call-id" => call_id = value.parse().unwrap_or(-1),
            "last-rc-change" => time = value.parse().unwrap_or(0),
            _ => {}
        }
    }
    let task = task?;
    let rc = match rc? {
        rc::DEGRADED if task == Task::Monitor => rc::OK,
        rc::DEGRADED_PROMOTED if task == Task::Monitor => rc::PROMOTED,
        rc => rc,
    };
    let result = verdict(task == Task::Monitor && interval_ms == 0, status?, rc, expected);
    Some(Record { element, task, interval_ms, call_id, time, result, rc, is_last_failure })
}

/// Classifies a result by its `op-status`, its exit code, and the exit code that the transition expected.
fn verdict(is_probe: bool, status: i32, rc: i32, expected: Option<i32>) -> Verdict {
    match (status, rc) {
        (execution::PENDING, _) => Verdict::Pending,
        (execution::CANCELLED, _) => Verdict::Cancelled,
        (execution::NOT_INSTALLED, _) | (_, rc::NOT_INSTALLED | rc::INVALID_PARAMETER) if is_probe => {
            Verdict::Unavailable
        }
        (execution::DONE | execution::ERROR, _) => match rc {
            rc::OK | rc::NOT_RUNNING | rc::PROMOTED if Some(rc) == expected => Verdict::Done,
            rc::OK | rc::NOT_RUNNING | rc::PROMOTED if is_probe => Verdict::Done,
            rc::OK if expected.is_none() => Verdict::Done,
            _ => Verdict::Failed,
        },
        _ => Verdict::Failed,
    }
}

/// Whether the record is from a later transition of the same DC, or is the result of the pending action itself.
fn is_planned_after(doc: &Document, record: &Record, pending: &Record) -> bool {
    let key = |record: &Record| doc.attr(record.element, "transition-key");
    match (transition(doc, record), transition(doc, pending)) {
        (Some((number, dc)), Some((pending_number @ 0.., pending_dc)))
            if dc == pending_dc && record.call_id >= 0 =>
        {
            let is_same_operation = (record.task, record.interval_ms) == (pending.task, pending.interval_ms);
            number > pending_number || (is_same_operation && key(record) == key(pending))
        }
        _ => false,
    }
}

/// The number of the transition and the DC's id, from `ACTION:TRANSITION:RC:DC`.
fn transition<'a>(doc: &'a Document, record: &Record) -> Option<(i64, &'a str)> {
    let mut parts = doc.attr(record.element, "transition-key")?.split(':');
    Some((parts.nth(1)?.parse().ok()?, parts.nth(1)?))
}

impl Record {
    /// The name of the operation.
    pub fn name<'a>(&self, doc: &'a Document) -> &'a str {
        doc.attr(self.element, "operation").unwrap_or_default()
    }

    /// Its `op-status`.
    pub fn execution(&self, doc: &Document) -> i32 {
        doc.attr(self.element, "op-status").and_then(|text| text.parse().ok()).unwrap_or(execution::DONE)
    }

    /// Whether this is a probe which shows that the resource cannot run on the node.
    pub fn finds_agent_unusable(&self, doc: &Document) -> bool {
        verdict(self.is_probe(), self.execution(doc), self.rc, None) == Verdict::Unavailable
    }

    /// Whether the agent ran to completion, so that the exit code is its own.
    pub(super) fn has_exited(&self, doc: &Document) -> bool {
        matches!(self.execution(doc), execution::DONE | execution::ERROR)
    }
}

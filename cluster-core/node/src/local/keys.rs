//! The keys under which the executor keeps the state of the local operations for the next node process.

use super::recurring::RecurringKey;
use crate::OperationId;

/// The last `call-id` that was assigned.
pub(super) const CALL_ID: &str = "call-id";
pub(crate) const ATTRIBUTE_PREFIX: &str = "attribute/";
pub(super) const HISTORY_PREFIX: &str = "history/";
pub(crate) const JOB_PREFIX: &str = "job/";
pub(super) const RECURRING_PREFIX: &str = "recurring/";

/// The key of a transient attribute. Unlike the others, its value is plain text.
pub(crate) fn attribute(name: &str) -> String {
    format!("{ATTRIBUTE_PREFIX}{name}")
}

pub(super) fn history(resource: &str) -> String {
    format!("{HISTORY_PREFIX}{resource}")
}

pub(super) fn job(id: OperationId) -> String {
    format!("{JOB_PREFIX}{id}")
}

pub(super) fn recurring(key: &RecurringKey) -> String {
    format!("{RECURRING_PREFIX}{}/{}", key.resource, key.operation)
}

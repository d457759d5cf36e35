//! Prepares the scheduler's graph for execution, and tracks its progress.

pub(crate) mod basis;
mod deleted;
mod graph;
mod instance_names;
pub(crate) mod last_promoted;
pub(crate) mod ordering;
pub(crate) mod primaries;
pub(crate) mod runner;
pub(crate) mod slots;

use crate::ocf::Task;

/// The key under which an action is tracked. A cancellation gets its own, to distinguish it from the operation that it
/// ends.
pub(crate) fn op_key(task: &Task, key: &str) -> String {
    if *task == Task::Cancel { format!("cancel {key}") } else { key.to_owned() }
}

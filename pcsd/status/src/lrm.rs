//! Finds operation histories as elements of the CIB, for tools that print or inspect the entries themselves.

use crate::node_state::node_states;
use crate::types::Status;
use crate::words::EXECUTION_DONE;
use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::config::Task;
use rhapsody_scheduler::observe::{Record, rc, records_of};

/// The `<lrm_resource>` elements, each with the name of its node. Offline nodes are included only if fencing is
/// enabled.
pub fn histories<'a>(cib: &'a Cib, status: &Status) -> Vec<(&'a str, Element)> {
    let includes_offline = status.summary.stonith_enabled;
    let mut histories = Vec::new();
    for state in node_states(cib) {
        let Some(name) = cib.attr(state, "uname") else { continue };
        if status.nodes.iter().any(|node| node.name == name && (node.online || includes_offline)) {
            histories.extend(histories_in(cib, state).map(|history| (name, history)));
        }
    }
    histories
}

/// The `<lrm_resource>` elements of one node.
pub(crate) fn histories_in(cib: &Cib, node_state: Element) -> impl Iterator<Item = Element> {
    let list = cib.child(node_state, "lrm").and_then(|lrm| cib.child(lrm, "lrm_resources"));
    list.into_iter().flat_map(|list| cib.children_named(list, "lrm_resource"))
}

/// The operations of a history, oldest first. With `only_active`, only those since the resource was started,
/// and none if it has been stopped since.
pub fn operations_since(cib: &Cib, history: Element, only_active: bool) -> Vec<Element> {
    let records = records_of(cib, history);
    let first = if only_active { start_of_activity(cib, &records) } else { 0 };
    records[first..].iter().map(|record| record.element).collect()
}

/// The index of the record with which the resource last became active; `records.len()` if it has stopped since.
///
/// That record is the last start or incoming migration. A history may have neither, for example if a probe found the
/// resource running. The last promotion or demotion is then used, or else the first successful monitor after the last
/// stop, or else the first record.
fn start_of_activity(cib: &Cib, records: &[Record]) -> usize {
    let last_of = |tasks: &[Task]| records.iter().rposition(|record| tasks.contains(&record.task));
    let last_stop = records
        .iter()
        .rposition(|record| record.task == Task::Stop && record.execution(cib) == EXECUTION_DONE);
    let start = last_of(&[Task::Start, Task::MigrateFrom])
        .or_else(|| last_of(&[Task::Promote, Task::Demote]))
        .or_else(|| (last_stop.unwrap_or(0)..records.len()).find(|&index| finds_running(&records[index])))
        .unwrap_or(0);
    let has_stopped_since = last_stop.is_some_and(|stop| stop >= start);
    if has_stopped_since { records.len() } else { start }
}

/// Whether the record is a monitor or probe that found the resource running.
fn finds_running(record: &Record) -> bool {
    record.task == Task::Monitor && matches!(record.rc, rc::OK | rc::PROMOTED)
}

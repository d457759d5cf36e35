//! Finds the operations that have ended, and runs the program of `--external-agent` for each. ocf:pacemaker:ClusterMon
//! uses this.

use crate::tools::exit::Exit;
use rhapsody_cib::{Cib, Element};
use rhapsody_reports::core::{FenceEvent, FenceState};
use rhapsody_status::words;
use std::collections::BTreeMap;
use std::process::{Command, Stdio};

const OCF_SUCCESS: i32 = Exit::Ok as i32;
const OCF_NOT_RUNNING: i32 = Exit::NotRunning as i32;
/// The `op-status` of an operation whose agent has run to its end. That of a pending operation is negative.
const STATUS_DONE: i32 = 0;

/// The result of an operation or a fence action. Each field becomes a `CRM_notify_*` variable.
#[derive(Debug, PartialEq, Eq)]
pub struct EndedOperation {
    node: String,
    resource: String,
    task: String,
    /// The agent's exit code.
    rc: i32,
    /// The exit code that the cluster expected.
    target_rc: i32,
    /// The execution status (`op-status`), which records timeouts, for example.
    status: i32,
}

/// Identifies an entry of the operation history across versions of the CIB.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EntryKey {
    node: String,
    /// The entry's `operation_key` and `id`.
    operation: String,
}

/// Returns all `lrm_rsc_op` elements.
fn history_entries(cib: &Cib) -> BTreeMap<EntryKey, Element> {
    let mut entries = BTreeMap::new();
    for state in cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state")) {
        let node = cib.attr(state, "uname").unwrap_or_default();
        for entry in cib.descendants(state).filter(|e| cib.name(*e) == "lrm_rsc_op") {
            let text = |name| cib.attr(entry, name).unwrap_or_default();
            let operation = format!("{}/{}", text("operation_key"), text("id"));
            entries.insert(EntryKey { node: node.to_owned(), operation }, entry);
        }
    }
    entries
}

/// Returns the attributes that identify one execution of an operation and its result.
fn execution(cib: &Cib, entry: Element) -> [&str; 2] {
    ["call-id", "transition-magic"].map(|name| cib.attr(entry, name).unwrap_or_default())
}

/// Returns the operations that have a result in `new` which they did not have in `old`.
pub fn ended_operations(old: &Cib, new: &Cib) -> Vec<EndedOperation> {
    let old_entries = history_entries(old);
    let mut changed: Vec<(EntryKey, Element)> = history_entries(new).into_iter().collect();
    changed.retain(|(key, entry)| {
        old_entries.get(key).is_none_or(|old_entry| execution(old, *old_entry) != execution(new, *entry))
    });
    // Sort by call id, which is the order in which each node received the operations.
    changed.sort_by_key(|(_, entry)| new.attr(*entry, "call-id").and_then(|id| id.parse::<i64>().ok()));
    changed.into_iter().filter_map(|(key, entry)| read_result(new, &key.node, entry)).collect()
}

/// Returns the fence actions that have ended since `old`, under the task name that external agents expect.
pub fn ended_fence_actions(old: &[FenceEvent], new: &[FenceEvent]) -> Vec<EndedOperation> {
    let ended = new.iter().rev().filter(|event| event.state != FenceState::Pending && !old.contains(event));
    let to_ended = |event: &FenceEvent| EndedOperation {
        node: event.target.clone(),
        resource: String::new(),
        task: "st_notify_fence".to_owned(),
        rc: i32::from(event.state == FenceState::Failed),
        target_rc: OCF_SUCCESS,
        status: STATUS_DONE,
    };
    ended.map(to_ended).collect()
}

/// Returns `None` for a pending operation, and for a probe that found the resource stopped as expected.
fn read_result(cib: &Cib, node: &str, operation: Element) -> Option<EndedOperation> {
    let number = |name| cib.attr(operation, name).and_then(|text| text.parse::<i32>().ok());
    let (rc, status) = (number("rc-code")?, number("op-status")?);
    // The format of transition-key is `action:transition:expected exit code:UUID`.
    let expected = cib.attr(operation, "transition-key")?.split(':').nth(2)?.parse().ok()?;
    let is_pending = status < STATUS_DONE;
    if is_pending || (status == STATUS_DONE && rc == OCF_NOT_RUNNING && expected == OCF_NOT_RUNNING) {
        return None;
    }
    let task = cib.attr(operation, "operation")?;
    let (resource, _) = cib.attr(operation, "operation_key")?.rsplit_once(&format!("_{task}_"))?;
    Some(EndedOperation {
        node: node.to_owned(),
        resource: resource.to_owned(),
        task: task.to_owned(),
        rc,
        target_rc: expected,
        status,
    })
}

impl EndedOperation {
    fn description(&self) -> &'static str {
        match self.status {
            STATUS_DONE if self.rc == self.target_rc => words::exit(OCF_SUCCESS),
            STATUS_DONE => words::exit(self.rc),
            status => words::execution(status),
        }
    }

    /// Starts the external agent without waiting for it.
    pub fn notify(&self, agent: &str, recipient: &str) {
        let started = Command::new(agent)
            .env("CRM_notify_recipient", recipient)
            .env("CRM_notify_node", &self.node)
            .env("CRM_notify_rsc", &self.resource)
            .env("CRM_notify_task", &self.task)
            .env("CRM_notify_desc", self.description())
            .env("CRM_notify_rc", self.rc.to_string())
            .env("CRM_notify_target_rc", self.target_rc.to_string())
            .env("CRM_notify_status", self.status.to_string())
            .stdin(Stdio::null())
            .spawn();
        match started {
            // A thread reaps the child.
            Ok(mut child) => drop(std::thread::spawn(move || child.wait())),
            Err(error) => eprintln!("crm_mon: cannot run {agent}: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATUS_PENDING: i32 = -1;
    /// The `rc-code` of an operation that has no result yet.
    const RC_UNKNOWN: i32 = 193;

    /// The only history entry of the resource `a_b`.
    struct Entry {
        task: &'static str,
        call_id: i32,
        rc: i32,
        status: i32,
        expected: i32,
    }

    const STARTED: Entry =
        Entry { task: "start", call_id: 3, rc: OCF_SUCCESS, status: STATUS_DONE, expected: OCF_SUCCESS };
    const FOUND_STOPPED: Entry = Entry { task: "monitor", call_id: 4, rc: OCF_NOT_RUNNING, ..STARTED };

    fn cib(Entry { task, call_id, rc, status, expected }: Entry) -> Cib {
        Cib::parse(&format!(
            r#"<cib><configuration/><status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
                 <lrm_resource id="a_b">
                   <lrm_rsc_op id="a_b_last_0" operation_key="a_b_{task}_0" operation="{task}"
                     call-id="{call_id}" rc-code="{rc}" op-status="{status}"
                     transition-key="1:2:{expected}:x" transition-magic="{status}:{rc};1:2:{expected}:x"/>
                 </lrm_resource>
               </lrm_resources></lrm></node_state></status></cib>"#
        ))
        .unwrap()
    }

    fn ended_after_start(entry: Entry) -> Vec<EndedOperation> {
        ended_operations(&cib(STARTED), &cib(entry))
    }

    #[test]
    fn unchanged_and_pending_operations_are_not_reported() {
        let pending = Entry { task: "stop", call_id: -1, rc: RC_UNKNOWN, status: STATUS_PENDING, ..STARTED };
        assert!(ended_after_start(STARTED).is_empty());
        assert!(ended_after_start(pending).is_empty());
    }

    #[test]
    fn a_probe_of_a_stopped_resource_is_not_reported() {
        assert!(ended_after_start(Entry { expected: OCF_NOT_RUNNING, ..FOUND_STOPPED }).is_empty());
    }

    #[test]
    fn a_failed_monitor_is_reported() {
        let ended = ended_after_start(FOUND_STOPPED);
        let [failure] = ended.as_slice() else { panic!("expected one result: {ended:?}") };
        assert_eq!(failure.resource, "a_b");
        assert_eq!(failure.task, "monitor");
        assert_eq!(failure.description(), "Not running");
    }

    #[test]
    fn a_fence_action_is_reported_once_when_it_ends() {
        let history = |state| [FenceEvent { target: "n2".into(), state, ..FenceEvent::default() }];
        let (pending, failed) = (history(FenceState::Pending), history(FenceState::Failed));
        assert!(ended_fence_actions(&[], &pending).is_empty());
        assert!(ended_fence_actions(&failed, &failed).is_empty());
        let ended = ended_fence_actions(&pending, &failed);
        assert!(matches!(&ended[..], [EndedOperation { node, rc: 1, .. }] if node == "n2"));
    }
}

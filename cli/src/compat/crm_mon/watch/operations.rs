//! Finds the operations that have ended, and runs the program of `--external-agent` for each. ocf:pacemaker:ClusterMon
//! uses this.

use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_cib::{Cib, Element};
use rhapsody_status::words;
use std::collections::BTreeMap;
use std::process::{Command, Stdio};

const OCF_NOT_RUNNING: i32 = 7;

/// The result of an operation or a fence action. Each field becomes a `CRM_notify_*` variable.
#[derive(Debug, PartialEq, Eq)]
pub struct EndedOperation {
    node: String,
    resource: String,
    task: String,
    rc: i32,
    target_rc: i32,
    status: i32,
}

/// Maps each operation's node and id to its element, and to a string that identifies the call and its result.
fn operations(cib: &Cib) -> BTreeMap<(String, String), (String, Element)> {
    let mut by_key = BTreeMap::new();
    for state in cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state")) {
        let node = cib.attr(state, "uname").unwrap_or_default();
        for operation in cib.descendants(state).filter(|e| cib.name(*e) == "lrm_rsc_op") {
            let text = |name| cib.attr(operation, name).unwrap_or_default();
            let key = (node.to_owned(), format!("{}/{}", text("operation_key"), text("id")));
            by_key.insert(key, (format!("{} {}", text("call-id"), text("transition-magic")), operation));
        }
    }
    by_key
}

/// Returns the operations that have a result in `new` which they did not have in `old`.
pub fn ended(old: &Cib, new: &Cib) -> Vec<EndedOperation> {
    let before = operations(old);
    let is_new = |(key, (signature, _)): &(&_, &(String, Element))| {
        before.get(key).is_none_or(|(earlier, _)| earlier != signature)
    };
    let after = operations(new);
    let mut new_results: Vec<(&str, Element)> =
        after.iter().filter(is_new).map(|((node, _), (_, operation))| (node.as_str(), *operation)).collect();
    // Sort by call id, which is the order in which each node received the operations.
    new_results.sort_by_key(|(_, operation)| {
        new.attr(*operation, "call-id").and_then(|call| call.parse::<i64>().ok())
    });
    new_results.into_iter().filter_map(|(node, operation)| read(new, node, operation)).collect()
}

/// Returns the fence actions that have ended since `old`, under the task name that external agents expect.
pub fn fenced(old: &[FenceEvent], new: &[FenceEvent]) -> Vec<EndedOperation> {
    let ended = new.iter().rev().filter(|event| event.state != FenceState::Pending && !old.contains(event));
    let to_ended = |event: &FenceEvent| EndedOperation {
        node: event.target.clone(),
        resource: String::new(),
        task: "st_notify_fence".to_owned(),
        rc: i32::from(event.state == FenceState::Failed),
        target_rc: 0,
        status: 0,
    };
    ended.map(to_ended).collect()
}

/// Returns `None` for a pending operation, and for a probe that found the resource stopped as expected.
fn read(cib: &Cib, node: &str, operation: Element) -> Option<EndedOperation> {
    let number = |name| cib.attr(operation, name).and_then(|text| text.parse::<i32>().ok());
    let (rc, status) = (number("rc-code")?, number("op-status")?);
    // The format of transition-key is `action:transition:expected exit code:UUID`.
    let expected = cib.attr(operation, "transition-key")?.split(':').nth(2)?.parse().ok()?;
    let is_pending = status < 0;
    if is_pending || (status == 0 && rc == OCF_NOT_RUNNING && expected == OCF_NOT_RUNNING) {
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
            0 if self.rc == self.target_rc => words::exit(0),
            0 => words::exit(self.rc),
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

    fn cib(operations: &str) -> Cib {
        Cib::parse(&format!(
            r#"<cib><configuration/><status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
               <lrm_resource id="a_b">{operations}</lrm_resource></lrm_resources></lrm></node_state></status></cib>"#
        ))
        .unwrap()
    }

    fn operation(task: &str, call: i32, rc: i32, status: i32, expected: i32) -> String {
        format!(
            r#"<lrm_rsc_op id="a_b_last_0" operation_key="a_b_{task}_0" operation="{task}" call-id="{call}" rc-code="{rc}"
               op-status="{status}" transition-key="1:2:{expected}:x" transition-magic="{status}:{rc};1:2:{expected}:x"/>"#
        )
    }

    #[test]
    fn only_newly_ended_operations_are_reported() {
        let old = cib(&operation("start", 3, 0, 0, 0));
        assert!(ended(&old, &old).is_empty());
        assert!(ended(&old, &cib(&operation("stop", -1, 193, -1, 0))).is_empty(), "it has only begun");
        assert!(
            ended(&old, &cib(&operation("monitor", 4, 7, 0, 7))).is_empty(),
            "nothing is there, as expected"
        );
        let found = ended(&old, &cib(&operation("monitor", 4, 7, 0, 0)));
        let Some(one) = found.first() else { panic!("the failure was not reported") };
        assert_eq!(
            (one.resource.as_str(), one.task.as_str(), one.description()),
            ("a_b", "monitor", "Not running")
        );
    }

    #[test]
    fn a_fence_action_is_reported_once_when_it_ends() {
        let history = |state| [FenceEvent { target: "n2".into(), state, ..FenceEvent::default() }];
        let (pending, failed) = (history(FenceState::Pending), history(FenceState::Failed));
        assert!(fenced(&[], &pending).is_empty() && fenced(&failed, &failed).is_empty());
        assert!(
            matches!(&fenced(&pending, &failed)[..], [EndedOperation { node, rc: 1, .. }] if node == "n2")
        );
    }
}

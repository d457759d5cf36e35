//! Translates the events of the journal into alerts, with the `CRM_alert_*` variables that Pacemaker sets.

use rhapsody_agents_run::alerts::Kind;
use rhapsody_event_log::notice::ALERT_FAILED;
use rhapsody_protocol::{Event, EventData};
use std::collections::{BTreeMap, BTreeSet};

/// One alert, before it is matched with its recipients.
pub(super) struct Alert {
    pub kind: Kind,
    /// The name of the attribute that has changed, in an alert of [`Kind::Attribute`].
    pub attribute: Option<String>,
    /// The `CRM_alert_*` variables, without that prefix.
    pub variables: Vec<(&'static str, String)>,
}

/// The action that an alert names for a fencing that another node has started. [`EventData::Fenced`] has no action.
const DEFAULT_FENCE_ACTION: &str = "reboot";
/// The `op-status` of an operation whose agent has run to its end.
const STATUS_DONE: i32 = 0;

/// Turns events into alerts, and remembers the facts from earlier events that this needs.
#[derive(Default)]
pub(super) struct Translator {
    /// The members of the last view.
    members: Option<BTreeSet<String>>,
    /// The action of each fencing that was started on this node, by target.
    fence_actions: BTreeMap<String, String>,
}

impl Translator {
    /// Returns the alerts that an event causes. `node_id_of` maps the name of a node to its id.
    pub fn translate(&mut self, event: &Event, node_id_of: impl Fn(&str) -> Option<u32>) -> Vec<Alert> {
        // The journal also has events of other members. Each of them sends the alerts for its own events.
        if event.is_elsewhere() {
            return Vec::new();
        }
        match event.data() {
            EventData::ViewInstalled { members, anew, .. } => {
                self.membership_alerts(BTreeSet::from_iter(members), &anew.unwrap_or_default(), node_id_of)
            }
            data @ EventData::OperationDone { .. } => Vec::from_iter(operation_alert(data)),
            EventData::FenceStarted { node, action, .. } => {
                self.fence_actions.insert(node, action);
                Vec::new()
            }
            EventData::FenceFailed { node, action, reason, .. } => {
                vec![fencing_alert(&node, &or_empty(action), Err(or_empty(reason)))]
            }
            // This event names no action, so the description of the alert has none.
            EventData::FenceDeviceFailed { node, reason, .. } => vec![fencing_alert(&node, "", Err(reason))],
            // Only unfencing is reported from this event. A successful `off` or `reboot` also causes `Fenced` on every
            // member, and must not be reported twice.
            EventData::FenceSucceeded { node, action, .. } if action == "on" => {
                vec![fencing_alert(&node, &action, Ok(()))]
            }
            EventData::Fenced { node } => {
                let action =
                    self.fence_actions.remove(&node).unwrap_or_else(|| DEFAULT_FENCE_ACTION.to_owned());
                vec![fencing_alert(&node, &action, Ok(()))]
            }
            // An alert about the failure of an alert could repeat for ever.
            EventData::Attribute { node, name, value, .. } if !name.starts_with(ALERT_FAILED) => {
                let variables = vec![
                    ("nodeid", or_empty(node_id_of(&node))),
                    ("node", node),
                    ("attribute_name", name.clone()),
                    ("attribute_value", or_empty(value)),
                ];
                vec![Alert { kind: Kind::Attribute, attribute: Some(name), variables }]
            }
            _ => Vec::new(),
        }
    }

    /// Compares a new view with the last one. A node that has `restarted` between them is lost and joins again.
    fn membership_alerts(
        &mut self,
        members: BTreeSet<String>,
        restarted: &[String],
        node_id_of: impl Fn(&str) -> Option<u32>,
    ) -> Vec<Alert> {
        // The first view causes no alerts, because its members were there before this node.
        let Some(before) = self.members.replace(members.clone()) else { return Vec::new() };
        let alert = |node: &str, state: &str| Alert {
            kind: Kind::Node,
            attribute: None,
            variables: vec![
                ("node", node.to_owned()),
                ("nodeid", or_empty(node_id_of(node))),
                ("desc", state.to_owned()),
            ],
        };
        let lost = before.iter().filter(|node| restarted.contains(*node) || !members.contains(*node));
        let joined = members.iter().filter(|node| restarted.contains(*node) || !before.contains(*node));
        lost.map(|node| alert(node, "lost")).chain(joined.map(|node| alert(node, "member"))).collect()
    }
}

/// The alert for an [`EventData::OperationDone`]. A probe with the expected result causes none.
fn operation_alert(data: EventData) -> Option<Alert> {
    let EventData::OperationDone {
        node,
        resource,
        operation,
        interval_ms,
        rc,
        target_rc,
        status,
        exec_ms,
        ..
    } = data
    else {
        return None;
    };
    let is_probe = operation == "monitor" && interval_ms == Some(0);
    if is_probe && Some(rc) == target_rc {
        return None;
    }
    let variables = vec![
        ("node", node),
        ("rsc", resource),
        ("task", operation),
        ("interval", or_empty(interval_ms)),
        ("desc", result_text(status.unwrap_or(STATUS_DONE), rc).to_owned()),
        ("status", or_empty(status)),
        ("target_rc", or_empty(target_rc)),
        ("rc", rc.to_string()),
        ("exec_time", or_empty(exec_ms)),
    ];
    Some(Alert { kind: Kind::Resource, attribute: None, variables })
}

/// The alert for the end of a fencing. The error in `result` is the reason of its failure.
fn fencing_alert(node: &str, action: &str, result: Result<(), String>) -> Alert {
    let (rc, outcome) = match result {
        Ok(()) => ("0", "OK".to_owned()),
        Err(reason) => ("1", format!("Error occurred ({reason})")),
    };
    let variables = vec![
        ("node", node.to_owned()),
        ("task", "st_notify_fence".to_owned()),
        ("rc", rc.to_owned()),
        ("desc", format!("Operation {action} of {node} by the cluster for rhapsody: {outcome}")),
    ];
    Alert { kind: Kind::Fencing, attribute: None, variables }
}

/// Pacemaker's description of an operation's result. `status` is the `op-status`. The OCF exit code `rc` is meaningful
/// only with [`STATUS_DONE`].
fn result_text(status: i32, rc: i32) -> &'static str {
    match status {
        STATUS_DONE => exit_code_text(rc),
        1 => "Cancelled",
        2 => "Timed Out",
        3 => "Not Supported",
        7 => "Not installed",
        _ => "Error",
    }
}

/// Pacemaker's description of an OCF exit code.
fn exit_code_text(rc: i32) -> &'static str {
    match rc {
        0 => "ok",
        1 => "error",
        2 => "invalid parameter",
        3 => "unimplemented feature",
        4 => "insufficient privileges",
        5 => "not installed",
        6 => "not configured",
        7 => "not running",
        8 => "promoted",
        9 => "promoted (failed)",
        _ => "unknown",
    }
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

//! Translates the events of the journal into alerts, with the `CRM_alert_*` variables that Pacemaker sets.

use rhapsody_agents_run::alerts::Kind;
use rhapsody_protocol::{Event, EventData};
use rhapsody_story::notice::ALERT_FAILED;
use std::collections::{BTreeMap, BTreeSet};

/// One alert, before it is matched with its recipients.
pub(super) struct Alert {
    pub kind: Kind,
    /// The name of the attribute that has changed, in an alert of [`Kind::Attribute`].
    pub attribute: Option<String>,
    /// The `CRM_alert_*` variables, without that prefix.
    pub variables: Vec<(&'static str, String)>,
}

/// Remembers the facts from earlier events that an alert needs.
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
        // The member on which it happened sends the alert.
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
            EventData::FenceDeviceFailed { node, reason, .. } => vec![fencing_alert(&node, "", Err(reason))],
            // All members receive any other success as `Fenced`.
            EventData::FenceSucceeded { node, action, .. } if action == "on" => {
                vec![fencing_alert(&node, &action, Ok(()))]
            }
            EventData::Fenced { node } => {
                let action = self.fence_actions.remove(&node).unwrap_or_else(|| "reboot".to_owned());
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
        ("desc", result_text(status.unwrap_or(0), rc).to_owned()),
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

/// Pacemaker's description of an operation's result. `status` is the `op-status`. Only if that is 0 (done), the OCF
/// exit code `rc` is meaningful.
fn result_text(status: i32, rc: i32) -> &'static str {
    match (status, rc) {
        (0, 0) => "ok",
        (0, 1) => "error",
        (0, 2) => "invalid parameter",
        (0, 3) => "unimplemented feature",
        (0, 4) => "insufficient privileges",
        (0, 5) => "not installed",
        (0, 6) => "not configured",
        (0, 7) => "not running",
        (0, 8) => "promoted",
        (0, 9) => "promoted (failed)",
        (0, _) => "unknown",
        (1, _) => "Cancelled",
        (2, _) => "Timed Out",
        (3, _) => "Not Supported",
        (7, _) => "Not installed",
        _ => "Error",
    }
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

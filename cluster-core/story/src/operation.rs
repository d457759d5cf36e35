//! Formats operation events as log lines. A monitor with the expected result is not logged.

use crate::{Line, Priority, line, seconds};
use rhapsody_protocol::EventData;

const OCF_SUCCESS: i32 = 0;
const OCF_NOT_RUNNING: i32 = 7;

/// The infinitive and the past tense that describe an operation; `None` for monitors and notifications.
fn verbs(operation: &str) -> Option<(&'static str, &'static str)> {
    Some(match operation {
        "start" => ("start", "started"),
        "stop" => ("stop", "stopped"),
        "promote" => ("be promoted", "was promoted"),
        "demote" => ("be demoted", "was demoted"),
        "migrate_to" => ("migrate away", "migrated away"),
        "migrate_from" => ("migrate here", "migrated here"),
        "reload" | "reload-agent" => ("reload", "reloaded"),
        _ => return None,
    })
}

/// The line for the start or the result of an operation; `None` if it is not worth logging.
pub fn summary(data: &EventData) -> Option<Line> {
    if let EventData::OperationStarted { node, resource, operation, .. } = data {
        let (infinitive, _) = verbs(operation)?;
        return Some(line(Priority::Info, format!("Resource {resource} tries to {infinitive} on {node}.")));
    }
    let EventData::OperationDone {
        node,
        resource,
        operation,
        interval_ms,
        rc,
        target_rc,
        exec_ms,
        failed,
        reason,
        ..
    } = data
    else {
        return None;
    };
    let is_probe = operation == "monitor" && *interval_ms == Some(0);
    Some(match (verbs(operation), failed) {
        (None, true) if data.is_degraded() => line(
            Priority::Warning,
            format!("Resource {resource} runs degraded on {node}. ({operation}, rc={rc})"),
        ),
        (verbs, true) => {
            let outcome = match verbs {
                Some((infinitive, _)) => format!("could not {infinitive} on {node}"),
                None if operation == "notify" => format!("failed a notification on {node}"),
                None if *interval_ms == Some(0) => format!("could not be probed on {node}"),
                None => format!("has failed on {node}"),
            };
            let reason = match reason.as_deref() {
                None | Some("") => String::new(),
                Some(reason) => format!(": {}", reason.trim_end_matches('.')),
            };
            line(Priority::Error, format!("Resource {resource} {outcome}{reason}. ({operation}, rc={rc})"))
        }
        (Some((_, past)), false) => {
            let duration = seconds(exec_ms.unwrap_or(0));
            line(Priority::Info, format!("Resource {resource} {past} on {node}. (rc={rc}, {duration})"))
        }
        // This line explains why the cluster stops a service that systemd has started.
        (None, false) if is_probe && (*rc, *target_rc) == (OCF_SUCCESS, Some(OCF_NOT_RUNNING)) => line(
            Priority::Notice,
            format!("Resource {resource} was found running on {node}. (monitor, rc={rc})"),
        ),
        (None, false) => return None,
    })
}

/// One log line for each line that a failed agent wrote to stderr.
pub fn stderr(data: &EventData) -> Vec<Line> {
    let EventData::OperationDone { node, resource, operation, stderr: Some(stderr), .. } = data else {
        return Vec::new();
    };
    let format =
        |text| line(Priority::Warning, format!("Resource {resource} {operation} on {node}, stderr: {text}"));
    stderr.lines().map(format).collect()
}

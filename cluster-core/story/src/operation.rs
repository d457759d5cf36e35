//! Formats operation events as log lines. A monitor with the expected result is not logged.

use crate::{Line, Priority, line, seconds};
use rhapsody_protocol::EventData;

/// The infinitive and the past tense.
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
            let what = match verbs {
                Some((infinitive, _)) => format!("could not {infinitive} on {node}"),
                None if operation == "notify" => format!("failed a notification on {node}"),
                None if *interval_ms == Some(0) => format!("could not be probed on {node}"),
                None => format!("has failed on {node}"),
            };
            let reason = match reason.as_deref() {
                None | Some("") => String::new(),
                Some(reason) => format!(": {}", reason.trim_end_matches('.')),
            };
            line(Priority::Error, format!("Resource {resource} {what}{reason}. ({operation}, rc={rc})"))
        }
        (Some((_, past)), false) => {
            let took = seconds(exec_ms.unwrap_or(0));
            line(Priority::Info, format!("Resource {resource} {past} on {node}. (rc={rc}, {took})"))
        }
        // This line explains why the cluster stops a service that systemd has started.
        (None, false) if is_probe && (*rc, *target_rc) == (0, Some(7)) => line(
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

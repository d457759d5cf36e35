//! Formats operation events as log lines. A monitor with the expected result is not logged.

use crate::log_line::{Line, Priority, line, seconds};
use rhapsody_protocol::EventData;

const OCF_SUCCESS: i32 = 0;
const OCF_NOT_RUNNING: i32 = 7;

/// The words that describe an operation after "Resource X".
struct Verb {
    infinitive: &'static str,
    past: &'static str,
}

/// Returns `None` for monitors, notifications and unknown operations.
fn verb(operation: &str) -> Option<Verb> {
    let (infinitive, past) = match operation {
        "start" => ("start", "started"),
        "stop" => ("stop", "stopped"),
        "promote" => ("be promoted", "was promoted"),
        "demote" => ("be demoted", "was demoted"),
        "migrate_to" => ("migrate away", "migrated away"),
        "migrate_from" => ("migrate here", "migrated here"),
        "reload" | "reload-agent" => ("reload", "reloaded"),
        _ => return None,
    };
    Some(Verb { infinitive, past })
}

/// The line for the start or the result of an operation; `None` if it is not worth logging.
pub fn summary(data: &EventData) -> Option<Line> {
    match data {
        EventData::OperationStarted { node, resource, operation, .. } => {
            let infinitive = verb(operation)?.infinitive;
            Some(line(Priority::Info, format!("Resource {resource} tries to {infinitive} on {node}.")))
        }
        EventData::OperationDone { failed: false, .. } => success_line(data),
        EventData::OperationDone { node, resource, operation, rc, .. }
            if data.is_degraded() && verb(operation).is_none() =>
        {
            let text = format!("Resource {resource} runs degraded on {node}. ({operation}, rc={rc})");
            Some(line(Priority::Warning, text))
        }
        EventData::OperationDone { node, resource, operation, rc, .. } if data.is_restarted_in_place() => {
            let text = format!(
                "The crash of {resource} on {node} is counted; it was restarted in place. ({operation}, rc={rc})"
            );
            Some(line(Priority::Warning, text))
        }
        EventData::OperationDone { node, resource, operation, interval_ms, rc, reason, .. } => {
            let outcome = failure_phrase(operation, *interval_ms);
            let reason = match reason.as_deref() {
                None | Some("") => String::new(),
                Some(reason) => format!(": {}", reason.trim_end_matches('.')),
            };
            let text = format!("Resource {resource} {outcome} on {node}{reason}. ({operation}, rc={rc})");
            Some(line(Priority::Error, text))
        }
        _ => None,
    }
}

/// The line for an operation that has not failed. Of the monitors, only a probe that finds a resource unexpectedly
/// running has one: it explains why the cluster stops a service that systemd has started.
fn success_line(data: &EventData) -> Option<Line> {
    let EventData::OperationDone { node, resource, operation, interval_ms, rc, target_rc, exec_ms, .. } =
        data
    else {
        return None;
    };
    if let Some(Verb { past, .. }) = verb(operation) {
        let duration = seconds(exec_ms.unwrap_or(0));
        return Some(line(
            Priority::Info,
            format!("Resource {resource} {past} on {node}. (rc={rc}, {duration})"),
        ));
    }
    let is_probe = operation == "monitor" && *interval_ms == Some(0);
    let is_unexpectedly_running = *rc == OCF_SUCCESS && *target_rc == Some(OCF_NOT_RUNNING);
    (is_probe && is_unexpectedly_running).then(|| {
        line(Priority::Notice, format!("Resource {resource} was found running on {node}. (monitor, rc={rc})"))
    })
}

/// The outcome for the resource, such as "could not start".
fn failure_phrase(operation: &str, interval_ms: Option<u64>) -> String {
    match verb(operation) {
        Some(Verb { infinitive, .. }) => format!("could not {infinitive}"),
        None if operation == "notify" => "failed a notification".to_owned(),
        None if interval_ms == Some(0) => "could not be probed".to_owned(),
        None => "has failed".to_owned(),
    }
}

/// The line for a stop that has succeeded, but not smoothly.
pub fn remark(data: &EventData) -> Option<Line> {
    let EventData::OperationDone { node, resource, operation, failed: false, reason, .. } = data else {
        return None;
    };
    let reason = reason.as_deref().filter(|reason| operation == "stop" && !reason.is_empty())?;
    let text = format!("The stop of {resource} on {node} has reported: {}.", reason.trim_end_matches('.'));
    Some(line(Priority::Warning, text))
}

/// One log line for each line that a failed agent wrote to stderr.
pub fn stderr(data: &EventData) -> Vec<Line> {
    let EventData::OperationDone { node, resource, operation, stderr: Some(stderr), .. } = data else {
        return Vec::new();
    };
    let stderr_line =
        |text| line(Priority::Warning, format!("Resource {resource} {operation} on {node}, stderr: {text}"));
    stderr.lines().map(stderr_line).collect()
}

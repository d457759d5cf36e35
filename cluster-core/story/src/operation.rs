//! What happens to a resource. Looks that find what was expected are not told.

use crate::{Line, Priority, line, number, seconds, sentence, text};
use rhapsody_protocol::Event;
use serde_json::Value;

/// What it tries, and what it has done.
fn words(task: &str) -> Option<(&'static str, &'static str)> {
    Some(match task {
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

pub fn concerns(event: &Event) -> bool {
    let failed = event.fields.get("failed").and_then(Value::as_bool) == Some(true);
    failed || words(text(event, "operation")).is_some() || text(event, "phase") == "lost" || is_found(event)
}

/// The first look at a node finds running what should not be there: whoever enabled a unit of systemd will
/// wonder why it is stopped.
fn is_found(event: &Event) -> bool {
    let looked = text(event, "operation") == "monitor" && text(event, "phase") == "done";
    looked
        && number(event, "interval_ms") == Some(0)
        && number(event, "rc") == Some(0)
        && number(event, "target_rc") == Some(7)
}

/// OCF's codes for what runs, in the role that it should have, and may fail soon.
pub fn is_degraded(event: &Event) -> bool {
    matches!(
        (number(event, "rc"), number(event, "target_rc")),
        (Some(190), Some(0)) | (Some(191), Some(0 | 8))
    )
}

pub fn tell(event: &Event) -> Option<Line> {
    let (node, resource, task) = (text(event, "node"), text(event, "resource"), text(event, "operation"));
    let failed = event.fields.get("failed").and_then(Value::as_bool) == Some(true);
    let rc = event.fields.get("rc").and_then(Value::as_i64).unwrap_or_default();
    match (text(event, "phase"), words(task)) {
        ("start", Some((tries, _))) => {
            Some(line(Priority::Info, format!("Resource {resource} tries to {tries} on {node}.")))
        }
        ("done", None) if failed && is_degraded(event) => Some(line(
            Priority::Warning,
            format!("Resource {resource} runs degraded on {node}. ({task}, rc={rc})"),
        )),
        ("done", _) if failed => {
            let what = match (words(task), event.fields.get("interval_ms").and_then(Value::as_u64)) {
                (Some((tries, _)), _) => format!("could not {tries} on {node}"),
                (None, _) if task == "notify" => format!("failed a notification on {node}"),
                (None, Some(0)) => format!("could not be probed on {node}"),
                (None, _) => format!("has failed on {node}"),
            };
            let reason = match text(event, "reason") {
                "" => String::new(),
                reason => format!(": {}", reason.trim_end_matches('.')),
            };
            Some(line(Priority::Error, format!("Resource {resource} {what}{reason}. ({task}, rc={rc})")))
        }
        ("done", Some((_, done))) => {
            let took = seconds(number(event, "exec_ms").unwrap_or(0));
            Some(line(Priority::Info, format!("Resource {resource} {done} on {node}. (rc={rc}, {took})")))
        }
        ("done", None) if is_found(event) => {
            let text = format!("Resource {resource} was found running on {node}. (monitor, rc={rc})");
            Some(line(Priority::Notice, text))
        }
        ("lost", _) => Some(line(Priority::Warning, sentence(&event.text))),
        _ => None,
    }
}

/// What a failed agent wrote to stderr, one log line for each of its lines.
pub fn stderr(event: &Event) -> impl Iterator<Item = Line> + '_ {
    let (node, resource, task) = (text(event, "node"), text(event, "resource"), text(event, "operation"));
    let lines = text(event, "stderr").lines();
    lines.map(move |said| {
        line(Priority::Warning, format!("Resource {resource} {task} on {node}, stderr: {said}"))
    })
}

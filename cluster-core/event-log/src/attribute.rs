//! Formats changes of node attributes as log lines.

use crate::log_line::{Line, Priority, line, sentence};
use crate::notice::Notice;
use rhapsody_protocol::EventData;

/// The line for an `Attribute` event; `None` for any other event, and for the cluster's own attributes.
pub fn summary(data: &EventData) -> Option<Line> {
    let EventData::Attribute { node, name, value, threshold } = data else { return None };
    if let Some(notice) = Notice::read(node, name, value.as_deref()) {
        let priority = if value.is_some() { Priority::Warning } else { Priority::Info };
        return Some(line(priority, sentence(&notice.text)));
    }
    if is_internal(name) {
        return None;
    }
    let state = format!("Attribute {name} of node {node} is {}", value.as_deref().unwrap_or("gone"));
    Some(match threshold {
        Some(threshold) => {
            line(Priority::Warning, format!("{state}, which bans resources from it. ({threshold})"))
        }
        None => line(Priority::Info, format!("{state}.")),
    })
}

/// Whether the cluster maintains the attribute itself. Its changes follow from events that are logged already.
fn is_internal(name: &str) -> bool {
    const NAMES: &[&str] = &["shutdown", "probe_complete"];
    const PREFIXES: &[&str] = &["fail-count-", "last-failure-", "#"];
    NAMES.contains(&name) || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

//! The part of `resource why` and `status --full` that shows what systemd knows of failed units.

use crate::context::Context;
use crate::output::advice;
use rhapsody_requests::services::{UnitFailure, UnitFailuresOf};
use rhapsody_text::printable;

/// Returns the section about the failed units of one resource, or of all. It is empty if no unit has failed.
pub fn lines(context: &mut Context, resource: Option<&str>) -> Vec<String> {
    let failures = query(context, resource).unwrap_or_default();
    if failures.is_empty() {
        return Vec::new();
    }
    let has_units = failures.iter().any(|failure| !failure.unit.is_empty());
    let mut lines =
        vec![String::new(), if has_units { "Failed Units:" } else { "Failed Agents:" }.to_owned()];
    for failure in &failures {
        lines.push(format!("  * {}", failure.summary));
        lines.extend(failure.log.iter().map(|line| format!("    log: {line}")));
        lines.extend(
            failure
                .next_commands
                .iter()
                .map(|command| format!("    next: {}", advice::in_text(context, command))),
        );
    }
    lines.iter().map(|line| printable::line(line).into_owned()).collect()
}

/// Returns `None` for a file target, and if the request fails.
fn query(context: &mut Context, resource: Option<&str>) -> Option<Vec<UnitFailure>> {
    if context.target().ok()?.is_file() {
        return None;
    }
    let response = context.run_raw(rhapsody_requests::UNIT_FAILURES, &UnitFailuresOf::new(resource)).ok()?;
    serde_json::from_value(response.result).ok()
}

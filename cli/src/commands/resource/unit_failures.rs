//! The part of `resource why` and `status --full` that shows what systemd knows of failed units.

use crate::context::Context;
use rhapsody_rest::services::{UnitFailure, UnitFailuresOf};

/// Returns the lines about failed units. There are none for a file target, or if an older pcsd lacks the command.
pub fn lines(context: &mut Context, resource: Option<&str>) -> Vec<String> {
    if context.target().map_or(true, |target| target.is_file()) {
        return Vec::new();
    }
    let response = context.run_raw(rhapsody_rest::UNIT_FAILURES, &UnitFailuresOf::new(resource));
    let failures =
        response.ok().and_then(|response| serde_json::from_value::<Vec<UnitFailure>>(response.result).ok());
    let failure_lines = |failure: &UnitFailure| {
        let log = failure.log.iter().map(|line| format!("    log: {line}"));
        let next = failure.next_commands.iter().map(|command| format!("    next: {command}"));
        [format!("  * {}", failure.summary)].into_iter().chain(log).chain(next).collect::<Vec<_>>()
    };
    let lines: Vec<String> = failures.iter().flatten().flat_map(failure_lines).collect();
    let heading = if lines.is_empty() { &[][..] } else { &["", "Failed Units:"] };
    let lines = lines.iter().map(|line| rhapsody_text::printable::line(line).into_owned());
    heading.iter().map(|line| (*line).to_owned()).chain(lines).collect()
}

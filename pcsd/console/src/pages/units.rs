//! The failed systemd units of a resource, with their last log lines.

use crate::Context;
use maud::{Markup, html};
use rhapsody_rest::services::UnitFailuresOf;
use rhapsody_status::Status;

/// Renders the failed units of the resource `id`. The query is skipped if the cluster has no failed action.
pub fn failures(context: &Context, status: &Status, id: &str) -> Markup {
    let query =
        || context.query(rhapsody_rest::UNIT_FAILURES, &UnitFailuresOf::new(Some(id))).unwrap_or_default();
    let failures = if status.failures.is_empty() { Vec::new() } else { query() };
    html! {
        @if !failures.is_empty() {
            section.card id="units" {
                h2 { "Failed units" }
                @for failure in &failures {
                    p.mark.bad { (failure.summary) }
                    @if !failure.log.is_empty() { pre { (failure.log.join("\n")) } }
                    @for command in &failure.next_commands { p { "Next: " code { (command) } } }
                }
            }
        }
    }
}

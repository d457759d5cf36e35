//! The failed systemd units of a resource, with their last log lines.

use crate::{Cluster, Context};
use maud::{Html, html};
use rhapsody_requests::services::UnitFailuresOf;
use rhapsody_status::retried;

/// Renders the failed units of the resource `id`. The query is skipped if the cluster has no failed action.
///
/// If the query fails, the section is left out. It only adds details to the failed actions that the page already shows.
pub fn failures(context: &Context, cluster: Cluster, id: &str) -> Html {
    if cluster.status.failures.is_empty() && retried::records(cluster.cib).is_empty() {
        return html! {};
    }
    let request = UnitFailuresOf::new(Some(id));
    let failures = context.query(rhapsody_requests::UNIT_FAILURES, &request).unwrap_or_default();
    html! {
        @if !failures.is_empty() {
            section.card id="units" {
                h2 { @if failures.iter().all(|it| it.unit.is_empty()) { "Failed agents" } @else { "Failed units" } }
                @for failure in &failures {
                    p.mark.bad { (failure.summary) }
                    @if !failure.log.is_empty() { pre { (failure.log.join("\n")) } }
                    @for command in &failure.next_commands { p { "Next: " code { (command) } } }
                }
            }
        }
    }
}

/// The newest failure of the resource `id` with its log lines, which the card of its problem includes.
pub fn reason(context: &Context, id: &str) -> Html {
    let failures = context.query(rhapsody_requests::UNIT_FAILURES, &UnitFailuresOf::new(Some(id)));
    html! {
        @if let Some(failure) = failures.unwrap_or_default().last() {
            p.detail { "Last failure: " (failure.summary.trim_end_matches('.')) "." }
            @if !failure.log.is_empty() { pre.detail { (failure.log.join("\n")) } }
        }
    }
}

//! Failovers as timelines of their phases.

use super::{Page, history_page};
use crate::widgets::{base_id, commas, duration, resource_link, time};
use crate::{Cluster, Context, Error, Failover};
use maud::{Markup, html};
use rhapsody_ops::resource::tree;
use rhapsody_story::failover::STAY_UP_MS;

/// The number of recovered resources that are named. Further ones are only counted.
const RECOVERED_SHOWN: usize = 12;

pub fn page(context: &Context) -> Result<Page, Error> {
    let failovers = context.backend.failovers_with_detection()?;
    let content = html! {
        @for (failover, detected_by) in &failovers {
            article.card data-key=(failover.started_ms) { (timeline(context, failover, detected_by.as_deref())) }
        }
        @if failovers.is_empty() { p.card.empty { "This node has seen no failover." } }
    };
    Ok(history_page("Failovers", content))
}

/// Whether the failover started a systemd unit so recently that the unit may still turn out to have failed.
fn is_unproven(context: &Context, failover: &Failover, duration_ms: u64) -> bool {
    let Ok(Cluster { cib, .. }) = context.cluster() else { return false };
    let is_systemd_unit = |id: &String| {
        tree::find(cib, base_id(id)).is_some_and(|primitive| cib.attr(primitive, "class") == Some("systemd"))
    };
    context.now * 1000 < failover.started_ms + duration_ms + STAY_UP_MS
        && failover.recovered.keys().any(is_systemd_unit)
}

/// Renders one failover. `detected_by` is as in [`crate::Backend::failovers_with_detection`].
pub fn timeline(context: &Context, failover: &Failover, detected_by: Option<&str>) -> Markup {
    let not_recovered = context.backend.not_recovered(failover.started_ms);
    let total_ms = failover.phases.last().map_or(0, |phase| phase.start_ms + phase.duration_ms).max(1);
    // Scale to 99%, so that a very short last phase still has room for a visible bar.
    let percent =
        |ms: u64, minimum: f64| format!("{:.1}%", (ms as f64 * 99.0 / total_ms as f64).max(minimum));
    let recovered = failover.recovered.iter().map(|(id, node)| html! { (resource_link(id)) " on " (node) });
    html! {
        div.heading {
            b {
                @if let Some(resource) = &failover.resource { (resource) " failed on " (failover.node) }
                @else if detected_by == Some("threshold") { "An attribute banned resources from " (failover.node) }
                @else { "Node " (failover.node) " was lost" }
            }
            @match failover.duration_ms {
                None => { span.badge.busy { "In progress" } }
                Some(_) if !not_recovered.is_empty() => { span.badge.bad { "Not recovered: " (not_recovered.join(", ")) } }
                Some(ms) if is_unproven(context, failover, ms) => { span.badge.busy { "Started in " (duration(ms)) } }
                Some(ms) if failover.recovered.is_empty() => { span.badge.idle { "Ended after " (duration(ms)) ", nothing started" } }
                Some(ms) => { span.badge.good { "Recovered in " (duration(ms)) } }
            }
            span.more { (time(failover.started_ms / 1000)) }
        }
        ol.timeline aria-label="Phases" {
            @for phase in &failover.phases {
                li.(phase.name) {
                    span { (phase.name) }
                    svg aria-hidden="true" {
                        rect x=(percent(phase.start_ms, 0.0)) width=(percent(phase.duration_ms, 1.0)) height="100%" rx="3" {}
                    }
                    span { (duration(phase.duration_ms)) }
                }
            }
        }
        @match detected_by {
            Some("power_off") => { p.muted { "Its fence device reported it as off." } }
            Some("new_boot") => { p.muted { "It was heard from a new boot." } }
            Some("timeout") => { p.muted { "It was silent until the timeout." } }
            _ => {}
        }
        @if !failover.recovered.is_empty() {
            p.muted {
                "Recovered " (commas(recovered.take(RECOVERED_SHOWN)))
                @if failover.recovered.len() > RECOVERED_SHOWN { " and " (failover.recovered.len() - RECOVERED_SHOWN) " more" }
            }
        }
    }
}

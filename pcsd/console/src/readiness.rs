//! Renders the result of `cluster check`, on the overview and on a node's page.

use crate::state::Tone;
use crate::widgets::{commas, count, node_link, resource_link, table};
use crate::{Cluster, Context};
use maud::{Markup, html};
use rhapsody_readiness::{FailureKind, PredictedFailure, Readiness, Verdict, assumptions, text};
use rhapsody_rest::readiness::Check;
use rhapsody_status::Entry;
use std::collections::BTreeSet;

/// Fetches the cached result. Returns `None` if the query fails, as it does for a user whom ACLs restrict.
pub fn get(context: &Context) -> Option<Readiness> {
    context.query(rhapsody_rest::CLUSTER_CHECK, &Check { cached: true, ..Check::default() }).ok()
}

/// Renders the predicted outcome of a failure. Losses that have all been acknowledged are shown as neutral.
fn outcome(failure: &PredictedFailure) -> Markup {
    let tone = match (text::unacknowledged(failure).is_empty(), failure.lost.is_empty()) {
        (false, _) => Tone::Bad,
        (true, false) => Tone::Idle,
        (true, true) => Tone::Good,
    };
    html! {
        @for (index, line) in text::outcome(failure).iter().enumerate() {
            @if index == 0 { p.mark.(tone) { (line) } }
            @else if let Some(fix) = line.strip_prefix("fix: ") { p.muted { "Fix: " code { (fix) } } }
            @else { p { (line) } }
        }
    }
}

/// Renders the overview's card. It omits resource failures that lose no service, and failures equivalent to another.
pub fn card(readiness: &Readiness) -> Markup {
    let is_shown = |failure: &&PredictedFailure| match failure.kind {
        FailureKind::Resource => !failure.lost.is_empty(),
        _ => text::same_as(readiness, failure).is_none(),
    };
    let rows = html! {
        @for failure in readiness.failures.iter().filter(is_shown) {
            tr {
                td {
                    @if failure.kind == FailureKind::Node { "If " (node_link(&failure.name)) " fails" }
                    @else { (failure.title) }
                }
                td { (outcome(failure)) }
            }
        }
    };
    html! {
        section.card id="readiness" {
            div.heading {
                h2 { "If something fails" }
                @match Verdict::of(readiness) {
                    Verdict::Ready => { span.badge.good { "Ready" } }
                    Verdict::NotProven => { span.badge.warn { "Not proven" } }
                    _ => { span.badge.bad { "Not ready" } }
                }
            }
            (table("Predicted failures", &["Failure", "Outcome"], rows))
            @for finding in readiness.findings.iter().filter(|finding| finding.acknowledged.is_none()) {
                p.mark.(if finding.error { Tone::Bad } else { Tone::Warn }) {
                    (finding.text) "." @if let Some(fix) = &finding.fix { " Fix: " code { (fix) } }
                }
            }
            @for what in assumptions(readiness) { p.muted { "Unknown: " (what) "." } }
            @for what in &readiness.unchecked { p.muted { "Not checked: " (what) "." } }
        }
    }
}

/// The overview's indicators for the witness and the watchdogs, if the cluster has them.
pub fn vitals(readiness: &Readiness) -> Vec<(&'static str, (Tone, String))> {
    let witness = readiness.witness.iter().map(|witness| match witness.problems.len() {
        0 => ("Witness", (Tone::Good, format!("{} votes", witness.host))),
        nodes => ("Witness", (Tone::Warn, format!("No vote for {}", count(nodes, "node")))),
    });
    let watchdogs = &readiness.watchdogs;
    let armed = watchdogs.iter().filter(|watchdog| watchdog.timeout_s.is_some()).count();
    let disks_are_readable = watchdogs.iter().all(|watchdog| watchdog.readable_disks == watchdog.disks);
    let tone = if armed == watchdogs.len() && disks_are_readable { Tone::Good } else { Tone::Warn };
    let text = format!(
        "{armed} of {} armed{}",
        watchdogs.len(),
        if disks_are_readable { "" } else { ", a disk is lost" }
    );
    witness.chain((!watchdogs.is_empty()).then_some(("Watchdogs", (tone, text)))).collect()
}

/// Renders the predicted placement after the loss of this node.
pub fn without_node(context: &Context, cluster: Cluster, name: &str) -> Markup {
    let mut failures = get(context).into_iter().flat_map(|readiness| readiness.failures);
    let Some(failure) = failures.find(|failure| failure.kind == FailureKind::Node && failure.name == name)
    else {
        return html! {};
    };
    // The services that would run on a node: its current ones that are not placed anew, and those placed on it.
    let services = |node: &str| -> BTreeSet<String> {
        let instances = cluster.status.resources.iter().flat_map(Entry::primitives);
        let on_node = instances.filter(|instance| {
            !instance.agent.starts_with("stonith:")
                && instance.nodes.iter().any(|location| location.name == node)
        });
        let staying = on_node
            .map(|instance| crate::widgets::base_id(&instance.id).to_owned())
            .filter(|id| !failure.placement.contains_key(id));
        let placed = failure.placement.iter().filter(|(_, nodes)| nodes.iter().any(|target| target == node));
        staying.chain(placed.map(|(id, _)| id.clone())).collect()
    };
    let rows = html! {
        @for node in cluster.status.nodes.iter().filter(|node| node.online && node.name != name) {
            @let ids = services(&node.name);
            tr {
                td { (node_link(&node.name)) }
                td {
                    @if failure.down.contains(&node.name) { span.badge.bad { "Reset" } }
                    @else if ids.is_empty() { span.muted { "Nothing" } }
                    @else { (commas(ids.iter().map(|id| resource_link(id)))) }
                }
            }
        }
    };
    html! {
        section.card id="without" {
            h2 { "The cluster without " (name) }
            (outcome(&failure))
            (table("Remaining nodes", &["Node", "Would run"], rows))
        }
    }
}

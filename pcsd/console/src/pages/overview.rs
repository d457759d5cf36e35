//! The overview page: problems, key indicators, the placement of resources, and recent events.

use super::{Page, board, failovers};
use crate::state::{State, Tone};
use crate::widgets::{button, count, filter};
use crate::{Cluster, Context, Error, problems, readiness};
use maud::{Markup, html};
use rhapsody_ops::objects::Kind;
use rhapsody_readiness::Readiness;

/// Further problems are folded, so that the nodes stay in view.
const PROBLEMS_SHOWN: usize = 4;

pub fn page(context: &Context) -> Result<Page, Error> {
    let cluster = context.cluster()?;
    let readiness = readiness::get(context);
    let problems = problems::all(context, cluster, readiness.as_ref());
    let failover = context.backend.failovers_with_detection().unwrap_or_default().into_iter().next();
    let is_failing_over = failover.as_ref().is_some_and(|(failover, _)| failover.duration_ms.is_none());
    let (tone, title) = match problems.iter().filter(|problem| problem.tone != Tone::Idle).count() {
        0 => (Tone::Good, "No problems".to_owned()),
        number => (problems[0].tone, count(number, "problem")),
    };
    let (first, rest) = problems.split_at(problems.len().min(PROBLEMS_SHOWN));
    let content = html! {
        div.heading {
            h1.mark.(tone) aria-live="polite" { (title) }
            @if is_failing_over { a.badge.busy href="#failover" { "Failover in progress" } }
            (vitals(cluster, readiness.as_ref()))
        }
        @if !first.is_empty() {
            section id="problems" aria-label="Problems" {
                ul { @for problem in first { (problem) } }
                @if !rest.is_empty() {
                    details { summary { (rest.len()) " more" } ul { @for problem in rest { (problem) } } }
                }
            }
        }
        div.heading id="board-heading" {
            h2 { "What runs where" }
            @if context.session.may_write {
                span.hint { "To move a resource, drag it, or focus it and press " kbd { "M" } }
            }
            div.buttons {
                (filter("Find a resource"))
                @if !cluster.status.summary.maintenance_mode {
                    (button(context, "Maintenance mode", "cluster-maintenance", &[]))
                }
                (button(context, "Add resource", "resource", &[]))
            }
        }
        (board::render(context, cluster))
        @if let Some(readiness) = &readiness { (readiness::card(readiness)) }
        div.columns id="latest" {
            section.card id="failover" {
                div.heading { h2 { "Latest failover" } a.more href="/ui/failovers" { "All failovers" } }
                @if let Some((failover, detected_by)) = &failover { (failovers::timeline(context, failover, detected_by.as_deref())) }
                @else { p.empty { "No failover to show." } }
            }
            section.card {
                div.heading { h2 { "Recent events" } a.more href="/ui/log" { "Whole log" } }
                // Fetched separately, because reading the journal must not delay the state.
                div id="recent" data-include="/ui/recent" {}
            }
        }
    };
    Ok(Page { title, content })
}

/// Renders the key indicators: quorum, nodes, resources, fencing and links.
fn vitals(cluster: Cluster, readiness: Option<&Readiness>) -> Markup {
    let Cluster { status, quorum, members, .. } = cluster;
    let votes =
        format!("{} of {} votes, {} needed", quorum.total_votes, quorum.expected_votes, quorum.quorum);
    let states = status
        .resources
        .iter()
        .map(|entry| State::of_all(&entry.primitives()))
        .filter(|state| state.tone != Tone::Idle);
    let peers = members.members.iter().filter(|member| member.name != members.local);
    let indicators = [
        ("Quorum", if quorum.quorate { (Tone::Good, votes) } else { (Tone::Bad, format!("Lost: {votes}")) }),
        ("Nodes", share(status.nodes.iter().map(|node| node.online).collect(), "online")),
        ("Resources", share(states.map(|state| state.tone == Tone::Good).collect(), "healthy")),
        ("Fencing", fencing_vital(cluster, readiness)),
        (
            "Links to peers",
            share(peers.flat_map(|peer| peer.links.iter().map(|up| *up && peer.online)).collect(), "up"),
        ),
    ];
    let indicators = indicators.into_iter().chain(readiness.into_iter().flat_map(readiness::vitals));
    html! { dl.vitals { @for (name, (tone, text)) in indicators { div { dt { (name) } dd.mark.(tone) { (text) } } } } }
}

/// Summarizes one flag for each item as `2 of 3 ADJECTIVE`.
fn share(flags: Vec<bool>, adjective: &str) -> (Tone, String) {
    if flags.is_empty() {
        return (Tone::Idle, "None".to_owned());
    }
    let (good, total) = (flags.iter().filter(|flag| **flag).count(), flags.len());
    (if good == total { Tone::Good } else { Tone::Warn }, format!("{good} of {total} {adjective}"))
}

fn fencing_vital(Cluster { cib, status, .. }: Cluster, readiness: Option<&Readiness>) -> (Tone, String) {
    // ACLs hide a part of the CIB from this user, possibly including the devices.
    if status.warnings.iter().any(|warning| warning.code == "SEEN_IN_PART") {
        return (Tone::Idle, "Hidden".to_owned());
    }
    if !status.summary.stonith_enabled {
        return (Tone::Warn, "Off".to_owned());
    }
    let has_unfenceable_node = readiness.is_some_and(|readiness| {
        readiness.findings.iter().any(|finding| finding.id.starts_with("unfenceable@"))
    });
    match Kind::FenceDevice.elements(cib).len() {
        0 if cib.property("have-watchdog") == Some("true") => (Tone::Good, "Watchdog".to_owned()),
        0 => (Tone::Bad, "No device".to_owned()),
        _ if has_unfenceable_node => (Tone::Bad, "Not for every node".to_owned()),
        devices => (Tone::Good, format!("On, {}", count(devices, "device"))),
    }
}

//! The overview page: problems, key indicators, the placement of resources, and recent events.

use super::{Page, board, failovers, vitals};
use crate::problems::{self, Problem};
use crate::state::Tone;
use crate::widgets::{button, count, filter};
use crate::{Cluster, Context, Error, readiness};
use maud::{Markup, html};

/// Further problems are folded, so that the nodes stay in view.
const PROBLEMS_SHOWN: usize = 4;

pub fn page(context: &Context) -> Result<Page, Error> {
    let cluster = context.cluster()?;
    let readiness = readiness::fetch(context);
    let problems = problems::collect(context, cluster, readiness.as_deref());
    // The cluster's state must be shown even if the failovers cannot be read. The page of all failovers has the error.
    let latest_failover = context.backend.failovers_with_detection().unwrap_or_default().into_iter().next();
    let is_failing_over =
        latest_failover.as_ref().is_some_and(|(failover, _)| failover.duration_ms.is_none());
    // An entry with the tone `Idle` is only a notice. The first entry is the most urgent.
    let (tone, title) = match problems.iter().filter(|problem| problem.tone != Tone::Idle).count() {
        0 => (Tone::Good, "No problems".to_owned()),
        number => (problems[0].tone, count(number, "problem")),
    };
    let content = html! {
        div.heading {
            h1.mark.(tone) aria-live="polite" { (title) }
            @if is_failing_over { a.badge.busy href="#failover" { "Failover in progress" } }
            (vitals::render(cluster, readiness.as_deref()))
        }
        @if !problems.is_empty() { (problem_list(&problems)) }
        (board_heading(context, cluster))
        (board::render(context, cluster))
        @if let Some(readiness) = &readiness { (readiness::card(readiness)) }
        div.columns id="latest" {
            section.card id="failover" {
                div.heading { h2 { "Latest failover" } a.more href="/ui/failovers" { "All failovers" } }
                @if let Some((failover, detected_by)) = &latest_failover {
                    (failovers::timeline(context, failover, detected_by.as_deref()))
                } @else {
                    p.empty { "No failover to show." }
                }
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

fn problem_list(problems: &[Problem]) -> Markup {
    let (shown, folded) = problems.split_at(problems.len().min(PROBLEMS_SHOWN));
    html! {
        section id="problems" aria-label="Problems" {
            ul { @for problem in shown { (problem) } }
            @if !folded.is_empty() {
                details { summary { (folded.len()) " more" } ul { @for problem in folded { (problem) } } }
            }
        }
    }
}

fn board_heading(context: &Context, cluster: Cluster) -> Markup {
    html! {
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
                (button(context, "Add service", "service", &[]))
                (button(context, "Add resource", "resource", &[]))
            }
        }
    }
}

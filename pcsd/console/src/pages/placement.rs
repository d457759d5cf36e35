//! The scheduler's reasons for where a resource runs.

use crate::widgets::{node_link, table};
use maud::{Markup, html};
use rhapsody_cib::Score;
use rhapsody_scheduler::explain::{NodeReasons, Part, Reasons};
use std::cmp::Reverse;

/// One explanation for each member or instance; all but the first are folded.
pub fn render(explanations: &[Reasons]) -> Markup {
    html! {
        @for (index, reasons) in explanations.iter().enumerate() {
            details open[index == 0] data-key=(reasons.id) {
                summary { b { (reasons.id) } " " (verdict(reasons)) }
                @for condition in &reasons.conditions { p.notice.warn { (condition) } }
                @if let Some(change) = &reasons.change {
                    p.notice.busy {
                        @if change.is_blocked { "Blocked: " } @else { "Next: " }
                        (change.change.to_lowercase())
                        @if let Some(reason) = &change.reason { ", due to " (reason) }
                    }
                }
                @if let Some(score) = reasons.promotion_score { p.muted { "Promotion score: " (Score(score)) } }
                (scores(reasons))
            }
        }
    }
}

/// Completes a sentence about the resource: where it is assigned and why, or why it is stopped.
fn verdict(reasons: &Reasons) -> String {
    let Some(chosen) = reasons.nodes.iter().find(|node| node.is_chosen) else {
        return match &reasons.role_reason {
            Some(option) if !reasons.lacks_node => format!("is kept stopped by {option}."),
            _ => "has no node that may run it.".to_owned(),
        };
    };
    let rivals = reasons.nodes.iter().filter(|node| !node.is_chosen && node.obstacles.is_empty());
    let cause = match rivals.filter_map(|node| node.score).filter(|score| *score >= 0).max() {
        None => ", the only node that is open to it",
        best if best < chosen.score => ", which has the highest score",
        best if best == chosen.score => {
            ". Other nodes have the same score, so load and current placement decide"
        }
        _ => "",
    };
    format!("is assigned to {}{cause}.", chosen.node)
}

fn scores(reasons: &Reasons) -> Markup {
    let mut nodes: Vec<&NodeReasons> = reasons.nodes.iter().collect();
    nodes.sort_by_key(|node| Reverse((node.is_chosen, node.obstacles.is_empty(), node.score)));
    let rows = html! {
        @for node in nodes {
            tr {
                td.nowrap { (node_link(&node.node)) @if node.is_chosen { " " span.badge.good { "Chosen" } } }
                td.nowrap { @if let Some(score) = node.score { (Score(score)) } @else { "none" } }
                td {
                    @for obstacle in &node.obstacles { p { (obstacle) } }
                    // On an unavailable node, omit the scores inherited from other resources, which only repeat that it
                    // is unavailable.
                    @for part in node.parts.iter().filter(|part| node.obstacles.is_empty() || part.other.is_none()) { (contribution(part)) }
                    @if node.obstacles.is_empty() && node.parts.is_empty() { span.muted { "no preference" } }
                }
            }
        }
    };
    table("Scores", &["Node", "Score", "Because"], rows)
}

/// Renders one term of a node's score, with its cause.
fn contribution(part: &Part) -> Markup {
    html! {
        p { code.tag { @if part.score >= 0 { "+" } (Score(part.score)) } " " (part.text) }
        @for origin in &part.origins { small { (origin.resource) " cannot run here: " (origin.part.text) } }
    }
}

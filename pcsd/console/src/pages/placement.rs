//! The scheduler's reasons for where a resource runs.

use crate::widgets::{node_link, table};
use maud::{Html, html};
use rhapsody_cib::Score;
use rhapsody_scheduler::explain::{NodeReasons, Part, Reasons};
use std::cmp::Reverse;

/// Renders one explanation for each member or instance. All but the first are folded.
pub fn render(explanations: &[Reasons]) -> Html {
    html! {
        @for (index, reasons) in explanations.iter().enumerate() {
            details open[index == 0] data-key=(reasons.id) {
                summary { b { (reasons.id) } " " (verdict(reasons)) }
                @for (position, condition) in reasons.conditions.iter().enumerate() {
                    // Being a member of a group or clone is no problem.
                    @if position == 0 && reasons.has_parent { p.muted { (condition) } }
                    @else { p.notice.warn { (condition) } }
                }
                @if let Some(change) = &reasons.change {
                    p.notice.busy {
                        @if change.is_blocked { "Blocked: " } @else { "Next: " }
                        (change.change.to_lowercase())
                        @if let Some(reason) = &change.reason { ", due to " (reason) }
                    }
                }
                @if let Some(score) = reasons.promotion_score {
                    p.muted { "Promotion score: " (Score(score)) }
                }
                (score_table(reasons))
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
    // A negative score bans the resource from a node.
    let best_rival_score = rivals.filter_map(|node| node.score).filter(|score| *score >= 0).max();
    let cause = match best_rival_score {
        None => ", the only node that is open to it",
        best if best < chosen.score => ", which has the highest score",
        best if best == chosen.score => {
            ". Other nodes have the same score, so load and current placement decide"
        }
        // The scores alone do not explain the choice.
        _ => "",
    };
    format!("is assigned to {}{cause}.", chosen.node)
}

/// Renders the score of each node: the chosen node first, and unavailable nodes last.
fn score_table(reasons: &Reasons) -> Html {
    let mut nodes: Vec<&NodeReasons> = reasons.nodes.iter().collect();
    nodes.sort_by_key(|node| Reverse((node.is_chosen, node.obstacles.is_empty(), node.score)));
    table("Scores", &["Node", "Score", "Because"], html! { @for node in nodes { (score_row(node)) } })
}

fn score_row(node: &NodeReasons) -> Html {
    let is_available = node.obstacles.is_empty();
    // On an unavailable node, the scores inherited from other resources only repeat that it is unavailable.
    let terms = node.parts.iter().filter(|term| is_available || term.other.is_none());
    html! {
        tr {
            td.nowrap { (node_link(&node.node)) @if node.is_chosen { " " span.badge.good { "Chosen" } } }
            td.nowrap { @if let Some(score) = node.score { (Score(score)) } @else { "none" } }
            td {
                @for obstacle in &node.obstacles { p { (obstacle) } }
                @for term in terms { (score_term(term)) }
                @if is_available && node.parts.is_empty() { span.muted { "no preference" } }
            }
        }
    }
}

/// Renders one term of a node's score, with its cause.
fn score_term(term: &Part) -> Html {
    html! {
        p { code.tag { @if term.score >= 0 { "+" } (Score(term.score)) } " " (term.text) }
        @for origin in &term.origins { small { (origin.resource) " cannot run here: " (origin.part.text) } }
    }
}

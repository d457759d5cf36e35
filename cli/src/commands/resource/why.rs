//! `resource why`: runs the scheduler, and prints every score, ban and obstacle that determines a resource's placement.

use crate::Done;
use crate::commands::status::model;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_cib::Score;
use rhapsody_scheduler::config::Role;
use rhapsody_scheduler::explain::{NodeReasons, Part, Reasons, explain};
use rhapsody_scheduler::summary::ResourceChange;
use rhapsody_status::why::explanations;
use serde_json::json;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let (id, node) = match words {
        [id] => (id, None),
        [id, node] => (id, Some(node)),
        _ => return Err(usage()),
    };
    let format = context.format(&["text", "json"])?;
    let cib = model::cib(context)?;
    let mut instances = explain(&cib, model::now(), id).map_err(Failure::Message)?;
    if let Some(node) = node {
        if !instances.iter().flat_map(|instance| &instance.nodes).any(|candidate| candidate.node == node) {
            return Err(Failure::Message(format!("there is no node '{node}'")));
        }
        instances.iter_mut().for_each(|instance| instance.nodes.retain(|candidate| candidate.node == node));
    }
    if format == "json" {
        context.line(json::line(&json!(explanations(&instances, &cib, node.map(String::as_str)))));
        return Ok(());
    }
    for (index, reasons) in instances.iter().enumerate() {
        if index > 0 {
            context.line("");
        }
        for line in lines(reasons) {
            context.line(rhapsody_text::printable::line(&line));
        }
    }
    super::unit_failures::lines(context, Some(id)).into_iter().for_each(|line| context.line(line));
    Ok(())
}

fn score_text(score: i32) -> String {
    Score(score).to_string()
}

fn signed_score_text(score: i32) -> String {
    if score < 0 { score_text(score) } else { format!("+{}", score_text(score)) }
}

fn lines(reasons: &Reasons) -> Vec<String> {
    let current = match reasons.active_on.as_slice() {
        [] => "runs nowhere".to_owned(),
        nodes => format!("{} on {}", reasons.role, nodes.join(", ")),
    };
    let next = match &reasons.assigned {
        Some(node) => format!("{} on {node}", reasons.next_role),
        None => "nowhere".to_owned(),
    };
    let mut lines = vec![format!("{} ({}): {current}; wanted: {next}", reasons.id, reasons.agent)];
    lines.extend(reasons.conditions.iter().map(|condition| format!("  {condition}")));
    // The conditions above already cover a disabled resource and `stop-all-resources`.
    match reasons.role_reason.as_deref() {
        Some("stop-all-resources") => {}
        Some("target-role") if reasons.next_role == Role::Stopped => {}
        Some(option @ ("target-role" | "on-fail" | "no-quorum-policy")) => {
            lines.push(format!("  {option} limits it to the role {}", reasons.next_role));
        }
        _ if reasons.lacks_node => lines.push("  no node can run it".to_owned()),
        _ => {}
    }
    lines.extend(super::why_stderr::failure_lines(&reasons.nodes));
    if let Some(score) = reasons.promotion_score {
        lines.push(format!("  promotion score: {}", score_text(score)));
    }
    lines.push(match &reasons.change {
        None => "  the transition changes nothing".to_owned(),
        Some(change) => format!("  the transition: {}", change_text(change)),
    });
    reasons.nodes.iter().for_each(|node| node_lines(node, &mut lines));
    lines
}

fn change_text(change: &ResourceChange) -> String {
    let action = change.change.to_ascii_lowercase();
    let blocked = if change.is_blocked { " is blocked" } else { "" };
    let Some(reason) = &change.reason else { return format!("{action}{blocked}") };
    match reason.split(' ').collect::<Vec<_>>()[..] {
        ["unrunnable", other, task] => {
            // A collective resource, such as a group, calls the end of its start "running".
            let task = if task == "running" { "start" } else { task };
            format!("{action}{blocked}, because it needs the {task} of '{other}', which is not possible")
        }
        _ => format!("{action}{blocked} due to {reason}"),
    }
}

fn node_lines(node: &NodeReasons, lines: &mut Vec<String>) {
    let score = node.score.map_or("not considered".to_owned(), score_text);
    let chosen = if node.is_chosen { " (chosen)" } else { "" };
    lines.push(format!("  * {}: {score}{chosen}", node.node));
    lines.extend(node.obstacles.iter().map(|obstacle| format!("      {obstacle}")));
    // On an unavailable node, a negative score that only comes from another resource's absence adds no information.
    let is_implied = |part: &Part| {
        !node.obstacles.is_empty() && part.other.is_some() && part.score < 0 && part.origins.is_empty()
    };
    let mut score_lines = Vec::new();
    for part in node.parts.iter().filter(|part| !is_implied(part)) {
        let origins = part.origins.iter().map(|origin| {
            format!("      {:<10} '{}' cannot run here: {}", "", origin.resource, origin.part.text)
        });
        // One failed start can ban twice: by its exit status and by the fail count.
        for line in
            [format!("      {:<10} {}", signed_score_text(part.score), part.text)].into_iter().chain(origins)
        {
            if !score_lines.contains(&line) {
                score_lines.push(line);
            }
        }
    }
    lines.extend(score_lines);
}

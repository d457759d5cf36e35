//! `resource why`: every score, ban and obstacle behind where a resource is, from the scheduler's own run.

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
use serde_json::{Value, json};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let (id, node) = match words {
        [id] => (id, None),
        [id, node] => (id, Some(node)),
        _ => return Err(usage()),
    };
    let format = context.format(&["text", "json"])?;
    let cib = model::cib(context)?;
    let mut all = explain(&cib, model::now(), id).map_err(Failure::Message)?;
    if let Some(node) = node {
        if !all.iter().flat_map(|r| &r.nodes).any(|n| n.node == node) {
            return Err(Failure::Message(format!("there is no node '{node}'")));
        }
        all.iter_mut().for_each(|r| r.nodes.retain(|n| n.node == node));
    }
    if format == "json" {
        let value = Value::Array(all.iter().map(as_json).collect());
        context.line(json::line(&super::why_stderr::with_json(value, &cib, node)));
        return Ok(());
    }
    for (i, reasons) in all.iter().enumerate() {
        if i > 0 {
            context.line("");
        }
        for line in lines(reasons) {
            context.line(rhapsody_text::printable::line(&line));
        }
    }
    Ok(())
}

fn score_text(score: i32) -> String {
    Score(score).to_string()
}

fn part_text(score: i32) -> String {
    if score < 0 { score_text(score) } else { format!("+{}", score_text(score)) }
}

fn lines(r: &Reasons) -> Vec<String> {
    let now = match r.active_on.as_slice() {
        [] => "runs nowhere".to_owned(),
        nodes => format!("{} on {}", r.role, nodes.join(", ")),
    };
    let next = match &r.assigned {
        Some(node) => format!("{} on {node}", r.next_role),
        None => "nowhere".to_owned(),
    };
    let mut lines = vec![format!("{} ({}): {now}; wanted: {next}", r.id, r.agent)];
    lines.extend(r.conditions.iter().map(|c| format!("  {c}")));
    // The conditions have said already why it is disabled or everything is stopped.
    match r.role_reason.as_deref() {
        Some("stop-all-resources") => {}
        Some("target-role") if r.next_role == Role::Stopped => {}
        Some(option @ ("target-role" | "on-fail" | "no-quorum-policy")) => {
            lines.push(format!("  {option} limits it to the role {}", r.next_role));
        }
        _ if r.lacks_node => lines.push("  no node can run it".to_owned()),
        _ => {}
    }
    lines.extend(super::why_stderr::failure_lines(&r.nodes));
    if let Some(score) = r.promotion_score {
        lines.push(format!("  promotion score: {}", score_text(score)));
    }
    lines.push(match &r.change {
        None => "  the transition changes nothing".to_owned(),
        Some(change) => format!("  the transition: {}", change_text(change)),
    });
    r.nodes.iter().for_each(|node| node_lines(node, &mut lines));
    lines
}

fn change_text(change: &ResourceChange) -> String {
    let action = change.change.to_ascii_lowercase();
    let blocked = if change.is_blocked { " is blocked" } else { "" };
    let Some(reason) = &change.reason else { return format!("{action}{blocked}") };
    match reason.split(' ').collect::<Vec<_>>()[..] {
        ["unrunnable", other, task] => {
            // A collection reports the end of its start as "running".
            let task = if task == "running" { "start" } else { task };
            format!("{action}{blocked}, because it needs the {task} of '{other}', which is not possible")
        }
        _ => format!("{action}{blocked} due to {reason}"),
    }
}

fn node_lines(n: &NodeReasons, lines: &mut Vec<String>) {
    let score = n.score.map_or("not considered".to_owned(), score_text);
    let chosen = if n.is_chosen { " (chosen)" } else { "" };
    lines.push(format!("  * {}: {score}{chosen}", n.node));
    lines.extend(n.obstacles.iter().map(|o| format!("      {o}")));
    // That another resource is not on an unavailable node explains nothing.
    let is_implied = |part: &Part| {
        !n.obstacles.is_empty() && part.other.is_some() && part.score < 0 && part.origins.is_empty()
    };
    let mut told = Vec::new();
    for part in n.parts.iter().filter(|part| !is_implied(part)) {
        let origins = part.origins.iter().map(|origin| {
            format!("      {:<10} '{}' cannot run here: {}", "", origin.resource, origin.part.text)
        });
        // One failed start can ban twice: by its exit status and by the fail count.
        for line in [format!("      {:<10} {}", part_text(part.score), part.text)].into_iter().chain(origins)
        {
            if !told.contains(&line) {
                told.push(line);
            }
        }
    }
    lines.extend(told);
}

fn part_json(part: &Part) -> Value {
    let mut value = json!({
        "score": score_text(part.score),
        "kind": part.cause.kind(),
        "id": part.cause.id(),
        "text": part.text,
    });
    if let Some(other) = &part.other {
        let origins = part.origins.iter().map(
            |origin| json!({"resource": origin.resource.as_str(), "contribution": part_json(&origin.part)}),
        );
        value["other_resource"] = json!(other.as_str());
        value["origins"] = origins.collect();
    }
    value
}

fn as_json(r: &Reasons) -> Value {
    let node = |n: &NodeReasons| {
        json!({
            "node": n.node.as_str(),
            "score": n.score.map(score_text),
            "chosen": n.is_chosen,
            "contributions": n.parts.iter().map(part_json).collect::<Vec<_>>(),
            "obstacles": n.obstacles,
            "failures": n.failures.iter().map(super::why_stderr::failure_json).collect::<Vec<_>>(),
        })
    };
    let change = r.change.as_ref().map(|c| {
        json!({
            "action": c.change,
            "from": c.from.as_deref(),
            "to": c.to.as_deref(),
            "reason": c.reason,
            "blocked": c.is_blocked,
        })
    });
    json!({
        "id": r.id.as_str(),
        "agent": r.agent,
        "active_on": r.active_on.iter().map(|n| n.as_str()).collect::<Vec<_>>(),
        "role": r.role.as_str(),
        "next_role": r.next_role.as_str(),
        "assigned": r.assigned.as_deref(),
        "promotion_score": r.promotion_score.map(score_text),
        "conditions": r.conditions,
        "role_reason": r.role_reason,
        "change": change,
        "nodes": r.nodes.iter().map(node).collect::<Vec<_>>(),
    })
}

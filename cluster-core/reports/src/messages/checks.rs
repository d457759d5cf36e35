//! Messages about the health checks of resources.

use crate::Message;
use crate::code;
use crate::conditions::Condition;

/// `id` is the resource to which the check was to be added.
pub fn check_not_possible(id: &str, reason: &str) -> Message {
    Message::new(code::CHECK_NOT_POSSIBLE, format!("'{id}' cannot have this check: {reason}"))
        .with("resource_id", id)
        .with("reason", reason)
}

/// Each entry of `results` names a node and the reason why the check failed there.
pub fn check_fails_now(id: &str, results: &[String]) -> Message {
    let text = format!(
        "the check '{id}' would interrupt a running resource, because it fails now ({})",
        results.join("; ")
    );
    Message::new(code::CHECK_FAILS_NOW, text).with("resource_id", id).with("results", results.to_vec())
}

pub fn check_agent_missing(id: &str, node: &str, reason: &str) -> Message {
    Message::new(code::CHECK_AGENT_MISSING, format!("{node} cannot run the check '{id}': {reason}"))
        .with("resource_id", id)
        .with("node", node)
        .with("reason", reason)
}

pub fn check_not_awaited(id: &str, dependent: &str) -> Message {
    let text = format!(
        "'{dependent}' will not wait for the check '{id}'; to make it wait, run: \
         rhapsody constraint order {id} then {dependent} kind=Optional symmetrical=false"
    );
    Message::new(code::CHECK_NOT_AWAITED, text).with("resource_id", id).with("dependent", dependent)
}

pub fn check_already_exists(id: &str, resource_id: &str) -> Message {
    Message::new(code::CHECK_ALREADY_EXISTS, format!("'{resource_id}' already has this check, as '{id}'"))
        .with("resource_id", resource_id)
        .with("check_id", id)
}

pub fn check_command_has_shell_syntax(character: char) -> Message {
    let text = format!(
        "the check's command has {character:?}, but no shell runs it, so the program gets that as an argument; \
         add shell=true, or quote it"
    );
    Message::new(code::CHECK_COMMAND_HAS_SHELL_SYNTAX, text).with("character", character.to_string())
}

/// `part` is a member of the resource, or a check of one.
pub fn resource_part_is_disabled(id: &str, part: &str) -> Message {
    let text = format!(
        "not all of '{id}' runs, because '{part}' is disabled; see 'rhapsody resource enable {part}'"
    );
    Message::new(code::RESOURCE_PART_IS_IDLE, text).with("resource_id", id).with("part_id", part)
}

/// As [`resource_part_is_disabled`], for a check whose monitor is paused.
pub fn resource_check_is_in_maintenance(id: &str, check: &str) -> Message {
    let text = format!("it is not known whether '{id}' works, because its check '{check}' is in maintenance");
    Message::new(code::RESOURCE_PART_IS_IDLE, text).with("resource_id", id).with("part_id", check)
}

/// A finding about the container of a new resource's unit, which `nodes` have reported.
pub fn unit_container_unsafe(finding: &Condition, nodes: &[String]) -> Message {
    let fix = finding.fix.as_ref().map(|fix| format!("; {fix}")).unwrap_or_default();
    let text = format!("{} (seen on {}){fix} [{}]", finding.text, nodes.join(", "), finding.id());
    Message::new(code::UNIT_CONTAINER_UNSAFE, text)
        .with("resource_id", finding.resource())
        .with("finding", finding.id())
}

pub fn unit_container_not_examined(node: &str, reason: &str) -> Message {
    let text = format!("Unable to tell whether a new unit runs an unsafe container on {node}: {reason}");
    Message::new(code::UNIT_CONTAINER_NOT_EXAMINED, text).with("node", node).with("reason", reason)
}

/// A finding of `cluster check` about the unit of a new service.
pub fn unit_has_finding(finding: &Condition) -> Message {
    let fix = finding.fix.as_ref().map(|fix| format!("; {fix}")).unwrap_or_default();
    Message::new(code::UNIT_HAS_FINDING, format!("{}{fix} [{}]", finding.text, finding.id()))
        .with("resource_id", finding.resource())
        .with("finding", finding.id())
}

//! Messages about the health checks of resources.

use crate::Message;
use crate::code;

/// `id` is the resource to which the check was to be added.
pub fn check_not_possible(id: &str, reason: &str) -> Message {
    Message::new(code::CHECK_NOT_POSSIBLE, format!("'{id}' cannot have this check: {reason}"))
        .with("resource_id", id)
        .with("reason", reason)
}

/// Each entry of `results` names a node and the reason why the check failed there.
pub fn check_fails_now(id: &str, results: &[String]) -> Message {
    let text = format!(
        "the check '{id}' would stop a running resource, because it fails now ({})",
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

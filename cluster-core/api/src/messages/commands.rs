//! Messages about commands that are unknown, malformed, or cannot be completed.

use super::{prefixed_reason, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn command_unknown(command: &str) -> Message {
    Message::new(code::COMMAND_UNKNOWN, format!("Unknown command '{command}'")).with("command", command)
}

pub fn api_unknown_command(command: &str) -> Message {
    Message::new(code::API_UNKNOWN_COMMAND, format!("there is no command '{command}'"))
        .with("command", command)
}

// Invalid parameters.

pub fn command_invalid_payload(reason: impl Display) -> Message {
    prefixed_reason(code::COMMAND_INVALID_PAYLOAD, "Invalid payload of the command: ", reason)
}

pub fn command_invalid_payload_nodes_and_all() -> Message {
    reason_only(code::COMMAND_INVALID_PAYLOAD, "specify either nodes or all, not both")
}

pub fn command_invalid_payload_nodes_to_destroy() -> Message {
    let reason = "'cluster destroy' takes no nodes: it acts on this node or on all";
    reason_only(code::COMMAND_INVALID_PAYLOAD, reason)
}

pub fn command_invalid_payload_report() -> Message {
    let reason = "a report needs a directory name, and a start time before its end time";
    reason_only(code::COMMAND_INVALID_PAYLOAD, reason)
}

pub fn command_invalid_payload_wait() -> Message {
    let reason = "wait is neither true, false nor a number of seconds up to a day";
    reason_only(code::COMMAND_INVALID_PAYLOAD, reason)
}

pub fn api_invalid_parameters(reason: &str) -> Message {
    prefixed_reason(code::API_INVALID_PARAMETERS, "invalid parameters: ", reason)
}

// Failures.

/// `other` describes the running change: its user, its command and its node.
pub fn another_change_in_progress(other: &str) -> Message {
    let text = format!(
        "another command is changing cluster-wide files ({other}); nothing was changed, try again when \
         it has finished"
    );
    Message::new(code::ANOTHER_CHANGE_IN_PROGRESS, text).with("other", other)
}

pub fn command_failed(command: &str) -> Message {
    Message::new(code::COMMAND_FAILED, format!("'{command}' did not succeed")).with("command", command)
}

pub fn api_invalid_result(reason: &str) -> Message {
    prefixed_reason(code::API_INVALID_RESULT, "the result cannot be written: ", reason)
}

pub fn internal_error() -> Message {
    Message::new(code::INTERNAL_ERROR, "internal error; see the log of rhapsody-pcsd")
}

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

/// `reason` is a clause about the other procedure.
pub fn procedure_conflict(reason: &str) -> Message {
    reason_only(code::PROCEDURE_CONFLICT, reason)
}

/// `description` names the procedure, and the commands that end it.
pub fn procedure_unfinished(description: &str) -> Message {
    reason_only(code::PROCEDURE_UNFINISHED, description)
}

pub fn procedure_continued(title: &str) -> Message {
    Message::new(code::PROCEDURE_CONTINUED, format!("Continuing {title}"))
}

pub fn procedure_cancelled(title: &str) -> Message {
    Message::new(code::PROCEDURE_CANCELLED, format!("{title} was cancelled"))
}

pub fn procedure_lost_lock() -> Message {
    let text = "the command could not renew its lock on most of the nodes, so it takes no further step";
    Message::new(code::PROCEDURE_LOST_LOCK, text)
}

pub fn procedure_not_recorded(reason: &str) -> Message {
    prefixed_reason(code::PROCEDURE_NOT_RECORDED, "cannot record the progress of the command: ", reason)
}

pub fn authkey_given_back() -> Message {
    let text = "nothing was changed: the nodes that accepted the new authkey have the old one again";
    Message::new(code::FILE_DISTRIBUTION_ERROR, text)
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

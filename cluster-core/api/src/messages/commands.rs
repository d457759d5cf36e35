//! Messages about unknown, malformed and forbidden commands, and about permissions.

use super::because;
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn command_unknown(command: &str) -> Message {
    Message::new(code::COMMAND_UNKNOWN, format!("Unknown command '{command}'")).with("command", command)
}

pub fn command_invalid_payload(reason: impl Display) -> Message {
    because(code::COMMAND_INVALID_PAYLOAD, "Invalid payload of the command: ", reason)
}

pub fn command_invalid_payload_nodes_and_all() -> Message {
    because(code::COMMAND_INVALID_PAYLOAD, "", "name nodes or take all of them, not both")
}

pub fn command_invalid_payload_nodes_to_destroy() -> Message {
    let reason = "'cluster destroy' takes no nodes: it is this node, or all of them";
    because(code::COMMAND_INVALID_PAYLOAD, "", reason)
}

pub fn command_invalid_payload_report() -> Message {
    let reason = "a report needs a directory name, and a start time before its end time";
    because(code::COMMAND_INVALID_PAYLOAD, "", reason)
}

pub fn command_invalid_payload_wait() -> Message {
    let reason = "wait is neither true, false nor a number of seconds up to a day";
    because(code::COMMAND_INVALID_PAYLOAD, "", reason)
}

/// `other` describes the running change: its user, its command and its node.
pub fn another_change_in_progress(other: &str) -> Message {
    let text = format!(
        "another command is changing cluster-wide files ({other}); nothing was changed, try again when \
         it has finished"
    );
    Message::new(code::ANOTHER_CHANGE_IN_PROGRESS, text).with("other", other)
}

pub fn internal_error() -> Message {
    Message::new(code::INTERNAL_ERROR, "internal error; see the log of rhapsody-pcsd")
}

// Authorization failures.

pub fn not_authorized(user: &str, command: &str) -> Message {
    let text = format!("user '{user}' is not permitted to run '{command}'");
    Message::new(code::NOT_AUTHORIZED, text).with("user", user).with("command", command)
}

/// As [`not_authorized`], for requests that the low-level tools send directly to the cluster.
pub fn not_authorized_to_ask(user: &str) -> Message {
    let text = format!("Permission denied: user '{user}' may not ask the cluster for this");
    Message::new(code::NOT_AUTHORIZED, text).with("user", user)
}

pub fn not_authorized_to_change_all_nodes() -> Message {
    Message::new(code::NOT_AUTHORIZED, "changing cluster-wide files requires the full permission")
}

pub fn not_authorized_to_grant_full() -> Message {
    let text = "granting or revoking the full permission requires the full permission";
    Message::new(code::NOT_AUTHORIZED, text)
}

/// `reason` is the error of the ACL check.
pub fn not_authorized_by_acls(reason: impl Display) -> Message {
    because(code::NOT_AUTHORIZED, "", reason)
}

pub fn not_authorized_to_see(user: &str) -> Message {
    let text = format!("Permission denied: the ACLs let user '{user}' see nothing of this");
    Message::new(code::NOT_AUTHORIZED, text).with("user", user)
}

pub fn not_authorized_to_see_log(user: &str) -> Message {
    let text = format!(
        "Permission denied: the log covers the whole cluster, and the ACLs hide a part of it from '{user}'"
    );
    Message::new(code::NOT_AUTHORIZED, text).with("user", user)
}

// Permissions: `kind` is `user` or `group`.

pub fn permissions_unreadable(reason: impl Display) -> Message {
    because(code::PERMISSIONS_UNREADABLE, "", reason)
}

pub fn permissions_not_saved(reason: impl Display) -> Message {
    because(code::PERMISSIONS_NOT_SAVED, "", reason)
}

/// Sending the permissions to a node failed. `error` is the error of that request.
pub fn permissions_not_sent(mut error: Message) -> Message {
    error.message.push_str("; it keeps the old permissions until it receives the new ones");
    error
}

/// `what` is `permission` or `kind of account`.
pub fn invalid_option_value_of_permission(what: &str, value: &str, allowed: &[&str]) -> Message {
    let text = format!("'{value}' is not a valid {what}, use: {}", allowed.join(", "));
    Message::new(code::INVALID_OPTION_VALUE, text)
        .with("option_name", what)
        .with("option_value", value)
        .with("allowed_values", allowed)
}

pub fn invalid_option_value_account_without_name(kind: &str) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, format!("the {kind} has no name"))
        .with("option_name", "name")
        .with("option_value", "")
        .with("cannot_be_empty", true)
}

pub fn permissions_without_effect_unknown(kind: &str, name: &str) -> Message {
    without_effect(kind, name, format!("there is no {kind} '{name}' on this node"))
}

pub fn permissions_without_effect_superuser(name: &str) -> Message {
    without_effect("user", name, format!("'{name}' may do everything anyway"))
}

/// Only members of `group` can log in.
pub fn permissions_without_effect_no_member(name: &str, group: &str) -> Message {
    without_effect(
        "user",
        name,
        format!(
            "user '{name}' cannot log in: the account is not in the group \
                                          '{group}'"
        ),
    )
    .with("group", group)
}

fn without_effect(kind: &str, name: &str, text: String) -> Message {
    Message::new(code::PERMISSIONS_WITHOUT_EFFECT, text).with("kind", kind).with("name", name)
}

/// The user gets more permissions from a group than from the user's own entry.
pub fn permissions_of_group(user: &str, group: &str, allow: &[String]) -> Message {
    let text = format!("user '{user}' is in the group '{group}', whose members may {}", allow.join(", "));
    Message::new(code::PERMISSIONS_OF_GROUP, text)
        .with("user", user)
        .with("group", group)
        .with("allow", allow)
}

pub fn api_invalid_parameters(reason: &str) -> Message {
    Message::new(code::API_INVALID_PARAMETERS, format!("the parameters do not fit: {reason}"))
        .with("reason", reason)
}

pub fn api_invalid_result(reason: &str) -> Message {
    Message::new(code::API_INVALID_RESULT, format!("the result cannot be written: {reason}"))
        .with("reason", reason)
}

pub fn api_unknown_command(command: &str) -> Message {
    Message::new(code::API_UNKNOWN_COMMAND, format!("there is no command '{command}'"))
        .with("command", command)
}

pub fn command_failed(command: &str) -> Message {
    Message::new(code::COMMAND_FAILED, format!("'{command}' did not succeed")).with("command", command)
}

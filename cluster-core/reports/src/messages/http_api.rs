//! Messages about requests to the `/v1` API, and about its tokens.

use super::{prefixed_reason, quoted, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

// Requests.

/// Reports a fault at the HTTP level, such as a bad path, method, header or size.
pub fn request_refused(reason: impl Display) -> Message {
    reason_only(code::REQUEST_REFUSED, reason)
}

/// `current` is the configuration's version.
pub fn config_version_mismatch(current: &str) -> Message {
    let text = format!(
        "the configuration is at version {current}, which If-Match does not name; nothing was changed"
    );
    Message::new(code::CONFIG_VERSION_MISMATCH, text).with("current", current)
}

pub fn config_apply_failed(reason: impl Display) -> Message {
    prefixed_reason(code::CONFIG_APPLY_FAILED, "the configuration cannot be applied: ", reason)
}

/// The effects of a configuration that its author may not have meant. One of the lists is not empty.
pub fn config_apply_unconfirmed(deleted: &[String], started: &[String]) -> Message {
    let effects = [
        (deleted, "delete what the file does not list"),
        (started, "start what is disabled, although the file does not say target-role = \"Started\""),
    ];
    let effects = effects.iter().filter(|(ids, _)| !ids.is_empty());
    let effects = Vec::from_iter(effects.map(|(ids, effect)| format!("{effect} ({})", ids.join(", "))));
    let text = format!(
        "This would {}. To keep the rest as it is, make your change in a new 'rhapsody config export'",
        effects.join(", and ")
    );
    Message::new(code::CONFIG_APPLY_UNCONFIRMED, text).with("deleted", deleted).with("started", started)
}

/// A problem in the configuration to apply that does not prevent applying it.
pub fn config_apply_warning(reason: &str) -> Message {
    reason_only(code::CONFIG_APPLY_WARNING, reason)
}

/// `kind` is the API's noun for the object.
pub fn id_not_found_of_kind(kind: &str, id: &str) -> Message {
    Message::new(code::ID_NOT_FOUND, format!("{kind} '{id}' does not exist"))
        .with("id", id)
        .with("expected_types", [kind])
}

/// An object cannot be replaced, because its `field` (such as `agent`) has the fixed value `current`.
pub fn id_already_exists_with_other(id: &str, field: &str, current: &str) -> Message {
    let text = format!(
        "'{id}' already exists with the {field} '{current}', which cannot be changed; delete it first"
    );
    Message::new(code::ID_ALREADY_EXISTS, text).with("id", id).with("option_name", field)
}

pub fn spec_would_lose(id: &str, part: &str) -> Message {
    let text = format!("this change of '{id}' would lose {part}, which only the XML of the CIB can express");
    Message::new(code::ID_ALREADY_EXISTS, text).with("id", id)
}

pub fn spec_changes_shared_part(id: &str, part: &str) -> Message {
    let text =
        format!("this change of '{id}' concerns {part}, which it shares with another object by 'id-ref'");
    Message::new(code::ID_ALREADY_EXISTS, text).with("id", id)
}

/// A PUT has left `name=value` of `owner` as it was, because the spec does not name it.
pub fn operator_state_kept(owner: &str, name: &str, value: &str) -> Message {
    let text = format!("{name}={value} of {owner} stays, because the request does not name it");
    Message::new(code::OPERATOR_STATE_KEPT, text).with("option_name", name).with("option_value", value)
}

pub fn put_would_end_drain(node: &str) -> Message {
    let text = format!(
        "this would end or alter the drain of node '{node}'; leave the node's standby and the attribute \
         'rhapsody-drain' out of the request, or return the node first"
    );
    Message::new(code::PROCEDURE_CONFLICT, text).with("node", node)
}

// Repeated requests. `node` is the one that received the first request.

pub fn idempotency_key_reused() -> Message {
    let text = "this Idempotency-Key was used for another request; nothing was changed, use a new key";
    Message::new(code::IDEMPOTENCY_KEY_REUSED, text)
}

pub fn idempotency_key_in_use(node: &str) -> Message {
    let text = format!(
        "the first request with this Idempotency-Key is still running on '{node}'; repeat it later for the answer"
    );
    Message::new(code::IDEMPOTENCY_KEY_IN_USE, text).with("node", node)
}

pub fn idempotency_outcome_unknown(node: &str) -> Message {
    let text = format!(
        "the first request with this Idempotency-Key has left no answer: it was interrupted, or '{node}' cannot be \
         reached; it is not run again, so check the cluster's state, and use a new key if needed"
    );
    Message::new(code::IDEMPOTENCY_OUTCOME_UNKNOWN, text).with("node", node)
}

pub fn idempotency_result_withheld(node: &str) -> Message {
    let text = format!(
        "the first request with this Idempotency-Key has succeeded, but its result is a secret, which only '{node}' \
         keeps, until its pcsd restarts"
    );
    Message::new(code::IDEMPOTENCY_RESULT_WITHHELD, text).with("node", node)
}

// Tokens.

pub fn not_authenticated() -> Message {
    Message::new(code::NOT_AUTHENTICATED, "the token is missing, unknown, expired or revoked")
}

pub fn id_already_exists_for_token(name: &str) -> Message {
    Message::new(
        code::ID_ALREADY_EXISTS,
        format!("token '{name}' already exists; revoke it, or use another name"),
    )
    .with("id", name)
}

/// A node has missed a new or revoked token; `error` is the failure of the request.
pub fn tokens_not_sent(mut error: Message) -> Message {
    error.message.push_str("; it receives the change when it can be reached again");
    error
}

pub fn token_revocation_failed(name: &str, nodes: &[&str]) -> Message {
    let text = format!(
        "token '{name}' is revoked on this node, but may still be valid on {}; 'rhapsody status' warns until \
         the revocation has arrived there",
        quoted(nodes)
    );
    Message::new(code::TOKEN_REVOCATION_FAILED, text).with("id", name).with("node_list", nodes)
}

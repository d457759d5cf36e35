//! Messages about starting, stopping, enabling and disabling the daemons beside the engine, such as sbd.

use super::prefixed_reason;
use crate::Message;
use crate::code;
use std::fmt::Display;

/// `action` is the verb (`start`), and `done` is its participle (`started`).
pub fn service_action_succeeded(service: &str, action: &str, done: &str) -> Message {
    Message::new(code::SERVICE_ACTION_SUCCEEDED, format!("{service} {done}"))
        .with("action", action.to_uppercase())
        .with("service", service)
}

pub fn service_action_failed(service: &str, action: &str, reason: impl Display) -> Message {
    prefixed_reason(code::SERVICE_ACTION_FAILED, &format!("Unable to {action} {service}: "), reason)
        .with("action", action.to_uppercase())
        .with("service", service)
}

pub fn service_action_skipped(service: &str, action: &str, reason: &str) -> Message {
    prefixed_reason(code::SERVICE_ACTION_SKIPPED, &format!("No need to {action} {service}: "), reason)
        .with("action", action.to_uppercase())
        .with("service", service)
}

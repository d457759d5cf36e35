//! Messages about drains, rolling reboots and rehearsals.

use super::{prefixed_reason, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn node_drained(node: &str) -> Message {
    Message::new(code::NODE_DRAINED, format!("{node} is drained")).with("node", node)
}

pub fn node_drain_failed(node: &str, reason: impl Display) -> Message {
    prefixed_reason(code::NODE_DRAIN_FAILED, &format!("cannot drain {node}: "), reason).with("node", node)
}

/// The drain cannot begin yet. `reason` is a clause that follows "because".
pub fn node_drain_waits(node: &str, reason: impl Display) -> Message {
    prefixed_reason(code::NODE_IS_OUT, &format!("The drain of {node} waits, because "), reason)
        .with("node", node)
}

pub fn node_returned(node: &str) -> Message {
    Message::new(code::NODE_RETURNED, format!("{node} has returned")).with("node", node)
}

pub fn node_return_failed(node: &str, reason: impl Display) -> Message {
    prefixed_reason(code::NODE_RETURN_FAILED, &format!("{node} has not returned: "), reason)
        .with("node", node)
}

pub fn node_stays_drained(node: &str) -> Message {
    let text = format!("{node} stays drained; when its command has ended, run 'rhapsody node return {node}'");
    Message::new(code::NODE_IS_OUT, text).with("node", node)
}

/// A command promotes a replica that lacks data. `reason` is a clause.
pub fn replica_behind(reason: &str) -> Message {
    reason_only(code::REPLICA_BEHIND, reason)
}

/// A command promotes a replica that could not be compared with its primary. `reason` is a clause.
pub fn replica_not_compared(reason: &str) -> Message {
    reason_only(code::REPLICA_NOT_COMPARED, reason)
}

pub fn rolling_reboot_refused(reason: impl Display) -> Message {
    reason_only(code::ROLLING_REBOOT_REFUSED, reason)
}

pub fn rehearsal_refused(reason: impl Display) -> Message {
    prefixed_reason(code::REHEARSAL_REFUSED, "cannot rehearse: ", reason)
}

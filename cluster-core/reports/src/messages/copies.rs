//! Messages of `cluster copy`. They name paths, and never have contents.

use super::reason_only;
use crate::Message;
use crate::code;

pub fn copy_refused(reason: &str) -> Message {
    reason_only(code::COPY_REFUSED, reason)
}

pub fn copy_refused_for_open_file(reason: &str) -> Message {
    copy_refused(reason).with("open_for_writing", true)
}

pub fn copy_failed(reason: &str) -> Message {
    reason_only(code::COPY_FAILED, reason)
}

pub fn copy_leaves_difference(reason: &str) -> Message {
    reason_only(code::COPY_LEAVES_DIFFERENCE, reason)
}

/// `description` names the nodes, and the command that finishes the copy.
pub fn copy_unfinished(description: &str) -> Message {
    reason_only(code::COPY_UNFINISHED, description)
}

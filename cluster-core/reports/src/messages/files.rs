//! Messages about sending files to nodes and removing them there.
//!
//! A parameter `file` is a description for users, such as `corosync authkey`.

use super::{as_strs, prefixed_reason, quoted_in_order};
use crate::Message;
use crate::code;

// Sending.

pub fn files_distribution_started(files: &[impl AsRef<str>], nodes: &[impl AsRef<str>]) -> Message {
    Message::new(
        code::FILES_DISTRIBUTION_STARTED,
        format!("Sending {} to {}", quoted_in_order(files), quoted_in_order(nodes)),
    )
    .with("file_list", as_strs(files))
    .with("node_list", as_strs(nodes))
}

pub fn file_distribution_success(file: &str) -> Message {
    let text = format!("successful distribution of the file '{file}'");
    Message::new(code::FILE_DISTRIBUTION_SUCCESS, text).with("file_description", file)
}

/// A node has failed to store or remove `file`.
pub fn file_distribution_error(file: &str, reason: &str) -> Message {
    prefixed_reason(code::FILE_DISTRIBUTION_ERROR, &format!("unable to handle the file '{file}': "), reason)
        .with("file_description", file)
}

/// The local node cannot read the file that it must send.
pub fn file_distribution_error_unreadable(path: &str, reason: &str) -> Message {
    Message::new(code::FILE_DISTRIBUTION_ERROR, format!("Unable to read {path}: {reason}"))
        .with("file_path", path)
        .with("reason", reason)
}

// Removing.

pub fn files_remove_from_nodes_started(files: &[&str], nodes: &[String]) -> Message {
    let text = format!("Requesting remove {} from {}", quoted_in_order(files), quoted_in_order(nodes));
    Message::new(code::FILES_REMOVE_FROM_NODES_STARTED, text)
        .with("file_list", files)
        .with("node_list", nodes)
}

pub fn file_remove_from_node_success(file: &str) -> Message {
    let text = format!("successful removal of the file '{file}'");
    Message::new(code::FILE_REMOVE_FROM_NODE_SUCCESS, text).with("file_description", file)
}

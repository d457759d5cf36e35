//! Messages about adding and removing remote and guest nodes.

use super::{as_strs, quoted};
use crate::Message;
use crate::code;

pub fn use_command_node_add_remote() -> Message {
    let text = "a remote node also needs a key and a service, which 'rhapsody cluster node add-remote' \
                sets up";
    Message::new(code::USE_COMMAND_NODE_ADD_REMOTE, text)
}

pub fn use_command_node_add_guest() -> Message {
    let text = "a guest node also needs a key and a service, which 'rhapsody cluster node add-guest' sets up";
    Message::new(code::USE_COMMAND_NODE_ADD_GUEST, text)
}

pub fn use_command_node_remove_guest() -> Message {
    let text = "the guest node would keep its key and its service; 'rhapsody cluster node remove-guest' \
                removes them too";
    Message::new(code::USE_COMMAND_NODE_REMOVE_GUEST, text)
}

pub fn guest_node_name_already_exists(node: &str) -> Message {
    let text = format!("The guest node cannot be named '{node}': the configuration already uses that id");
    Message::new(code::GUEST_NODE_NAME_ALREADY_EXISTS, text).with("node_name", node)
}

pub fn resource_is_guest_node_already(resource: &str) -> Message {
    let text = format!("the resource '{resource}' is already a guest node");
    Message::new(code::RESOURCE_IS_GUEST_NODE_ALREADY, text).with("resource_id", resource)
}

// Steps that are skipped, and left to the user.

pub fn corosync_node_conflict_check_skipped() -> Message {
    let text = "Without a live cluster, the name and address are not compared with the nodes in \
                corosync.conf";
    Message::new(code::COROSYNC_NODE_CONFLICT_CHECK_SKIPPED, text)
}

/// The reason why no files are sent to a node and no services are started there. `live` is false for a CIB file.
fn skip_reason(live: bool) -> &'static str {
    if live { "only the configuration was changed" } else { "the command works on a file" }
}

/// `live` is true if the step was skipped on a live cluster, and false if the command works on a file.
pub fn files_distribution_skipped(files: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Copy {} to {} yourself: {reason}", quoted(files), quoted(nodes));
    Message::new(code::FILES_DISTRIBUTION_SKIPPED, text)
        .with("reason", reason)
        .with("file_list", files)
        .with("node_list", as_strs(nodes))
}

/// `live`: as for [`files_distribution_skipped`].
pub fn files_remove_from_nodes_skipped(files: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Delete {} from {} yourself: {reason}", quoted(files), quoted(nodes));
    Message::new(code::FILES_REMOVE_FROM_NODES_SKIPPED, text)
        .with("reason", reason)
        .with("file_list", files)
        .with("node_list", as_strs(nodes))
}

/// `live`: as for [`files_distribution_skipped`].
pub fn service_commands_on_nodes_skipped(actions: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Run {} on {} yourself: {reason}", quoted(actions), quoted(nodes));
    Message::new(code::SERVICE_COMMANDS_ON_NODES_SKIPPED, text)
        .with("reason", reason)
        .with("action_list", actions)
        .with("node_list", as_strs(nodes))
}

/// A command does not cover these remote or guest nodes.
pub fn remote_nodes_left_out(nodes: &[String], advice: &str) -> Message {
    let text = format!("Remote and guest nodes are left out: {}; {advice}", nodes.join(", "));
    Message::new(code::REMOTE_NODES_LEFT_OUT, text).with("nodes", nodes)
}

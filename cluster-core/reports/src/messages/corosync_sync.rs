//! Messages about sending a new corosync.conf to the nodes, and about reloading it.

use super::{as_strs, prefixed_reason, quoted, quoted_in_order};
use crate::Message;
use crate::code::{self, Code};

// Checks before the file is sent.

/// `changes` are the settings that running members cannot adopt one after another.
pub fn corosync_not_running_check_finished_running(
    changes: &[impl AsRef<str>],
    running: &[impl AsRef<str>],
) -> Message {
    let text = format!(
        "The cluster must be stopped to change {}, but it runs on: {}; \
         stop it with 'rhapsody cluster stop --all'",
        as_strs(changes).join(", "),
        quoted_in_order(running)
    );
    Message::new(code::COROSYNC_NOT_RUNNING_CHECK_FINISHED_RUNNING, text)
        .with("changes", as_strs(changes))
        .with("node_list", as_strs(running))
}

/// The node has a newer file than `host`, where the change is made.
pub fn corosync_config_differs_newer(host: &str) -> Message {
    let text = format!(
        "this node has a newer corosync.conf than {host}; \
         run 'rhapsody cluster sync corosync' on it, then repeat the command"
    );
    Message::new(code::COROSYNC_CONFIG_DIFFERS, text).with("host", host)
}

/// The node's file differs from that of `host`, and neither is newer.
pub fn corosync_config_differs(host: &str) -> Message {
    let text = format!(
        "corosync.conf differs between this node and {host}; run 'rhapsody cluster sync corosync' on the \
         node that has the right one, then repeat the command"
    );
    Message::new(code::COROSYNC_CONFIG_DIFFERS, text).with("host", host)
}

pub fn corosync_config_leaves_out_members(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "corosync.conf does not list {}, where the cluster runs; stop it there first, or correct the \
         file and use 'rhapsody cluster node remove'",
        quoted(nodes)
    );
    Message::new(code::COROSYNC_CONFIG_LEAVES_OUT_MEMBERS, text).with("node_list", as_strs(nodes))
}

pub fn corosync_members_unknown(running: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "Cannot tell whether corosync.conf lists all running nodes, because the cluster on {} does not answer",
        quoted(running)
    );
    Message::new(code::COROSYNC_MEMBERS_UNKNOWN, text).with("node_list", as_strs(running))
}

pub fn corosync_config_too_few_nodes(reached: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "corosync.conf is not changed: only {} would get it, and the other nodes may have quorum with a \
         different file. Bring more of them up, or remove those that will not return with 'rhapsody \
         cluster node remove'",
        quoted(reached)
    );
    Message::new(code::COROSYNC_CONFIG_TOO_FEW_NODES, text).with("node_list", as_strs(reached))
}

// Sending.

pub fn corosync_config_distribution_started() -> Message {
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_STARTED, "Sending updated corosync.conf to nodes...")
}

pub fn corosync_config_accepted_by_node() -> Message {
    Message::new(code::COROSYNC_CONFIG_ACCEPTED_BY_NODE, "Succeeded")
}

/// The node received another file while this change was being distributed, and keeps that file.
pub fn corosync_config_differs_meanwhile(reason: &str) -> Message {
    not_set_message(code::COROSYNC_CONFIG_DIFFERS, reason)
}

pub fn corosync_config_distribution_node_error(reason: &str) -> Message {
    not_set_message(code::COROSYNC_CONFIG_DISTRIBUTION_NODE_ERROR, reason)
}

fn not_set_message(code: Code, reason: &str) -> Message {
    prefixed_reason(code, "Unable to set corosync config: ", reason)
}

/// As [`corosync_config_distribution_node_error`], for the local node.
pub fn corosync_config_distribution_node_error_here(reason: &str) -> Message {
    let text = format!("Unable to write corosync.conf: {reason}");
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_NODE_ERROR, text).with("reason", reason)
}

pub fn corosync_config_distribution_failed() -> Message {
    let text = "nothing was changed: no node accepted the new corosync.conf";
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_FAILED, text)
}

/// The nodes that accepted the file were rolled back, except those in `not_rolled_back`. `destroyed` lists the nodes on
/// which the command had already destroyed the cluster.
pub fn corosync_config_distribution_failed_given_back(
    destroyed: &[String],
    not_rolled_back: &[String],
) -> Message {
    rollback_message(code::COROSYNC_CONFIG_DISTRIBUTION_FAILED, destroyed, not_rolled_back)
}

// Reloading.

pub fn corosync_config_reloaded() -> Message {
    Message::new(code::COROSYNC_CONFIG_RELOADED, "Corosync configuration reloaded")
}

pub fn corosync_config_reload_error(reason: &str) -> Message {
    let text = format!("Unable to reload corosync configuration: {reason}");
    Message::new(code::COROSYNC_CONFIG_RELOAD_ERROR, text).with("reason", reason)
}

pub fn corosync_config_reload_not_possible() -> Message {
    let text = "the new corosync.conf is on the nodes, but the running cluster has not loaded it; repeat \
                with 'rhapsody cluster reload corosync', otherwise it is taken at the next start of the \
                whole cluster";
    Message::new(code::COROSYNC_CONFIG_RELOAD_NOT_POSSIBLE, text)
}

/// As [`corosync_config_distribution_failed_given_back`], when the running cluster did not reload the file.
pub fn corosync_config_reload_not_possible_given_back(
    destroyed: &[String],
    not_rolled_back: &[String],
) -> Message {
    rollback_message(code::COROSYNC_CONFIG_RELOAD_NOT_POSSIBLE, destroyed, not_rolled_back)
}

/// Reports the state of the nodes after a new corosync.conf was rolled back.
fn rollback_message(code: Code, destroyed: &[String], not_rolled_back: &[String]) -> Message {
    const RESTORED: &str = "the nodes that accepted the new corosync.conf have the old one again";
    let text = if !not_rolled_back.is_empty() {
        format!(
            "these nodes have the new corosync.conf, all others the old one: {}; \
             repeat the command, or run 'rhapsody cluster sync corosync' where the right one is",
            not_rolled_back.join(", ")
        )
    } else if !destroyed.is_empty() {
        format!(
            "the cluster was destroyed on {}, but still counts it as a node, repeat the command: {RESTORED}",
            destroyed.join(", ")
        )
    } else {
        format!("nothing was changed: {RESTORED}")
    };
    Message::new(code, text).with("nodes_destroyed", destroyed).with("nodes_left", not_rolled_back)
}

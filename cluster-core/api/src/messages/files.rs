//! Messages about files: their distribution to nodes, backups, checkpoints, reports and disaster recovery.

use super::{because, listed};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn files_remove_from_nodes_started(files: &[&str], nodes: &[String]) -> Message {
    let text = format!("Requesting remove {} from {}", listed(files), listed(nodes));
    Message::new(code::FILES_REMOVE_FROM_NODES_STARTED, text)
        .with("file_list", files)
        .with("node_list", nodes)
}

pub fn file_distribution_success(file: &str) -> Message {
    let text = format!("successful distribution of the file '{file}'");
    Message::new(code::FILE_DISTRIBUTION_SUCCESS, text).with("file_description", file)
}

pub fn file_remove_from_node_success(file: &str) -> Message {
    let text = format!("successful removal of the file '{file}'");
    Message::new(code::FILE_REMOVE_FROM_NODE_SUCCESS, text).with("file_description", file)
}

pub fn file_distribution_error(file: &str, reason: &str) -> Message {
    because(code::FILE_DISTRIBUTION_ERROR, &format!("failed with the file '{file}': "), reason)
        .with("file_description", file)
}

// Configuration files of a node.

pub fn unable_to_read_corosync_config_no_cluster() -> Message {
    let text = "there is no cluster on this node; make one with 'rhapsody cluster setup'";
    Message::new(code::UNABLE_TO_READ_COROSYNC_CONFIG, text)
}

/// As [`unable_to_read_corosync_config_no_cluster`], where `file` was to be sent to all nodes.
pub fn unable_to_read_corosync_config_to_send(file: &str) -> Message {
    let text = format!("there is no cluster on this node, so there are no nodes to send {file} to");
    Message::new(code::UNABLE_TO_READ_COROSYNC_CONFIG, text).with("file_description", file)
}

/// The corosync.conf of another host lists no nodes.
pub fn unable_to_read_corosync_config_of(host: &str) -> Message {
    let text = format!("the corosync.conf of '{host}' names no nodes");
    Message::new(code::UNABLE_TO_READ_COROSYNC_CONFIG, text).with("host_name", host)
}

pub fn booth_config_accepted_by_node() -> Message {
    Message::new(code::BOOTH_CONFIG_ACCEPTED_BY_NODE, "Booth config saved")
}

pub fn booth_config_write_error(reason: impl Display) -> Message {
    because(code::BOOTH_CONFIG_WRITE_ERROR, "", reason)
}

pub fn booth_config_read_error(reason: impl Display) -> Message {
    because(code::BOOTH_CONFIG_READ_ERROR, "", reason)
}

pub fn booth_config_read_error_none(name: &str) -> Message {
    let text = format!("there is no booth configuration '{name}' on this node");
    Message::new(code::BOOTH_CONFIG_READ_ERROR, text).with("name", name)
}

pub fn unable_to_get_sbd_config(reason: impl Display) -> Message {
    because(code::UNABLE_TO_GET_SBD_CONFIG, "unable to get SBD configuration: ", reason)
}

// The CIB and its history.

pub fn cib_load_error(reason: impl Display) -> Message {
    because(code::CIB_LOAD_ERROR, "the live CIB cannot be read: ", reason)
}

pub fn cib_load_error_scope_missing(scope: &str, allowed: &[&str]) -> Message {
    let text = format!("invalid CIB scope '{scope}', use one of: {}", allowed.join(", "));
    Message::new(code::CIB_LOAD_ERROR_SCOPE_MISSING, text).with("scope", scope).with("allowed", allowed)
}

pub fn cib_cannot_find_mandatory_section(section: &str) -> Message {
    let text = format!("the CIB has no section '{section}'");
    Message::new(code::CIB_CANNOT_FIND_MANDATORY_SECTION, text).with("section", section)
}

pub fn cib_seen_in_part(user: &str) -> Message {
    let text = format!("this is a part of the configuration: the ACLs hide the rest from '{user}'");
    Message::new(code::CIB_SEEN_IN_PART, text).with("user", user)
}

/// `hidden` is the placeholder that replaces a secret.
pub fn secrets_are_hidden(hidden: &str) -> Message {
    let text = format!(
        "'{hidden}' stands in place of passwords and other secrets, which only users with write \
                 permission see"
    );
    Message::new(code::SECRETS_ARE_HIDDEN, text).with("hidden", hidden)
}

pub fn transition_input_not_read(name: &str, reason: impl Display) -> Message {
    let what = format!("the input '{name}' of a transition cannot be read: ");
    because(code::TRANSITION_INPUT_NOT_READ, &what, reason).with("name", name)
}

pub fn checkpoint_not_found(number: u64) -> Message {
    let text = format!("unable to read checkpoint '{number}': this node has none of this number");
    Message::new(code::CHECKPOINT_NOT_FOUND, text).with("number", number)
}

pub fn checkpoint_unreadable(number: u64, reason: impl Display) -> Message {
    because(code::CHECKPOINT_UNREADABLE, &format!("unable to read checkpoint '{number}': "), reason)
        .with("number", number)
}

/// The checkpoints cannot be listed.
pub fn checkpoints_unreadable(reason: impl Display) -> Message {
    because(code::CHECKPOINT_UNREADABLE, "", reason)
}

// Backups and reports.

pub fn config_backup_failed(reason: impl Display) -> Message {
    because(code::CONFIG_BACKUP_FAILED, "unable to create tarball: ", reason)
}

pub fn config_restore_success() -> Message {
    Message::new(code::CONFIG_RESTORE_SUCCESS, "Succeeded")
}

pub fn config_restore_failed(reason: impl Display) -> Message {
    because(code::CONFIG_RESTORE_FAILED, "unable to restore the cluster: ", reason)
}

/// The cluster must be stopped before its files are restored.
pub fn cluster_is_running() -> Message {
    let text = "the cluster is running on this node, stop it in order to restore the configuration";
    Message::new(code::CLUSTER_IS_RUNNING, text)
}

pub fn report_without_node(reason: impl Display) -> Message {
    because(code::REPORT_WITHOUT_NODE, "this node is missing in the report: ", reason)
}

pub fn report_failed(reason: impl Display) -> Message {
    because(code::REPORT_FAILED, "", reason)
}

// Disaster recovery.

pub fn dr_config_unreadable(path: impl Display, reason: impl Display) -> Message {
    let what = format!("unable to read the disaster-recovery configuration '{path}': ");
    because(code::DR_CONFIG_UNREADABLE, &what, reason).with("path", path.to_string())
}

pub fn dr_config_does_not_exist() -> Message {
    Message::new(code::DR_CONFIG_DOES_NOT_EXIST, "Disaster-recovery is not configured")
}

pub fn dr_config_already_exist() -> Message {
    Message::new(code::DR_CONFIG_ALREADY_EXIST, "Disaster-recovery already configured")
}

pub fn node_in_local_cluster(node: &str) -> Message {
    let text = format!("Node '{node}' is already in the local cluster");
    Message::new(code::NODE_IN_LOCAL_CLUSTER, text).with("node", node)
}

pub fn file_distribution_success_dr_sent() -> Message {
    Message::new(code::FILE_DISTRIBUTION_SUCCESS, "The disaster-recovery configuration was sent")
}

pub fn file_distribution_success_dr_removed() -> Message {
    Message::new(code::FILE_DISTRIBUTION_SUCCESS, "The disaster-recovery configuration was removed")
}

pub fn file_distribution_error_dr(reason: &str) -> Message {
    because(code::FILE_DISTRIBUTION_ERROR, "", reason)
}

pub fn secret_error(reason: &str) -> Message {
    Message::new(code::SECRET_ERROR, reason).with("reason", reason)
}

pub fn secret_in_checkpoints() -> Message {
    let text = "Earlier checkpoints, scheduler inputs and backups still have the value that was in the CIB";
    Message::new(code::SECRET_IN_CHECKPOINTS, text)
}

pub fn secrets_not_sent() -> Message {
    Message::new(
        code::SECRETS_NOT_SENT,
        "The node is offline, and gets the secrets when its rhapsody-pcsd is back",
    )
}

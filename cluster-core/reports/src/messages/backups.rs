//! Messages about saved state: checkpoints, scheduler inputs, backups, and the archives of `cluster report`.

use super::{prefixed_reason, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

// Checkpoints and scheduler inputs.

pub fn checkpoint_not_found(number: u64) -> Message {
    let text = format!("unable to read checkpoint '{number}': this node has none of this number");
    Message::new(code::CHECKPOINT_NOT_FOUND, text).with("number", number)
}

pub fn checkpoint_unreadable(number: u64, reason: impl Display) -> Message {
    prefixed_reason(code::CHECKPOINT_UNREADABLE, &format!("unable to read checkpoint '{number}': "), reason)
        .with("number", number)
}

/// The checkpoints cannot be listed.
pub fn checkpoints_unreadable(reason: impl Display) -> Message {
    reason_only(code::CHECKPOINT_UNREADABLE, reason)
}

pub fn transition_input_not_read(name: &str, reason: impl Display) -> Message {
    let prefix = format!("the input '{name}' of a transition cannot be read: ");
    prefixed_reason(code::TRANSITION_INPUT_NOT_READ, &prefix, reason).with("name", name)
}

// Backups.

pub fn config_backup_failed(reason: impl Display) -> Message {
    prefixed_reason(code::CONFIG_BACKUP_FAILED, "unable to create tarball: ", reason)
}

pub fn config_backup_may_be_outdated(doubts: &[String]) -> Message {
    let text = format!(
        "The backup may lack the newest changes, because this node has no quorum, and {}. Make it on a node that \
         has quorum, or when pcsd answers on all nodes",
        doubts.join("; ")
    );
    Message::new(code::CONFIG_BACKUP_MAY_BE_OUTDATED, text).with("reasons", doubts)
}

pub fn config_backup_of_other_node(node: &str) -> Message {
    let text = format!("This node has no quorum, so the backup is that of {node}");
    Message::new(code::CONFIG_BACKUP_OF_OTHER_NODE, text).with("node", node)
}

/// `path` is the node's `cib.xml`.
pub fn cib_file_edited(path: &str) -> Message {
    let text = format!(
        "{path} was changed, and the cluster would start without that change. To apply it, run 'rhapsody config \
         restore {path}' on that node while all nodes are stopped. To discard it, force the start"
    );
    Message::new(code::CIB_FILE_EDITED, text).with("path", path)
}

pub fn config_restore_success() -> Message {
    Message::new(code::CONFIG_RESTORE_SUCCESS, "Succeeded")
}

pub fn config_restore_failed(reason: impl Display) -> Message {
    prefixed_reason(code::CONFIG_RESTORE_FAILED, "unable to restore the cluster: ", reason)
}

/// The cluster must be stopped before its files are restored.
pub fn cluster_is_running() -> Message {
    let text = "the cluster is running on this node, stop it in order to restore the configuration";
    Message::new(code::CLUSTER_IS_RUNNING, text)
}

// Reports.

pub fn report_without_node(reason: impl Display) -> Message {
    prefixed_reason(code::REPORT_WITHOUT_NODE, "this node is missing in the report: ", reason)
}

pub fn report_may_contain_secrets(file: &str) -> Message {
    let text = format!("this node's logs may still contain passwords or tokens; see {file} in the report");
    Message::new(code::REPORT_MAY_CONTAIN_SECRETS, text)
}

pub fn log_incomplete(reason: &str) -> Message {
    Message::new(code::LOG_INCOMPLETE, format!("events are missing: {reason}")).with("reason", reason)
}

pub fn report_failed(reason: impl Display) -> Message {
    reason_only(code::REPORT_FAILED, reason)
}

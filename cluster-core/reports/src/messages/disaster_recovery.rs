//! Messages about the disaster-recovery configuration, which links a cluster to its recovery site.

use super::{prefixed_reason, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn dr_config_unreadable(path: impl Display, reason: impl Display) -> Message {
    let prefix = format!("unable to read the disaster-recovery configuration '{path}': ");
    prefixed_reason(code::DR_CONFIG_UNREADABLE, &prefix, reason).with("path", path.to_string())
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

/// A node has failed to store or remove the disaster-recovery configuration.
pub fn file_distribution_error_dr(reason: &str) -> Message {
    reason_only(code::FILE_DISTRIBUTION_ERROR, reason)
}

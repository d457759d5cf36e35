//! Messages about the quorum device: its section in corosync.conf, and its server.

use super::{as_strs, prefixed_reason, quoted};
use crate::Message;
use crate::code;
use std::fmt::Display;

/// The only supported model of quorum device.
const MODEL: &str = "net";

// The section in corosync.conf.

pub fn qdevice_already_defined() -> Message {
    Message::new(code::QDEVICE_ALREADY_DEFINED, "quorum device is already defined")
}

pub fn qdevice_not_defined() -> Message {
    Message::new(code::QDEVICE_NOT_DEFINED, "no quorum device is defined in this cluster")
}

pub fn corosync_options_incompatible_with_qdevice(options: &[impl AsRef<str>]) -> Message {
    let text =
        format!("These options cannot be set when the cluster uses a quorum device: {}", quoted(options));
    Message::new(code::COROSYNC_OPTIONS_INCOMPATIBLE_WITH_QDEVICE, text).with("options", as_strs(options))
}

pub fn corosync_quorum_heuristics_enabled_with_no_exec() -> Message {
    let text = "The heuristics have no effect without an exec_NAME option";
    Message::new(code::COROSYNC_QUORUM_HEURISTICS_ENABLED_WITH_NO_EXEC, text)
}

// The server and its certificates.

/// The Ansible role ha_cluster matches this text.
pub fn qdevice_already_initialized() -> Message {
    Message::new(code::QDEVICE_ALREADY_INITIALIZED, "Quorum device 'net' has been already initialized")
        .with("model", MODEL)
}

/// `command` is the command that sets up the quorum device.
pub fn qdevice_not_initialized(command: &str) -> Message {
    let text = format!("The quorum device is not set up on this host; run 'rhapsody {command}'");
    Message::new(code::QDEVICE_NOT_INITIALIZED, text).with("model", MODEL)
}

pub fn qdevice_initialization_success() -> Message {
    Message::new(code::QDEVICE_INITIALIZATION_SUCCESS, "Created the certificates of the quorum device")
        .with("model", MODEL)
}

pub fn qdevice_destroy_success() -> Message {
    Message::new(code::QDEVICE_DESTROY_SUCCESS, "Removed the certificates of the quorum device")
        .with("model", MODEL)
}

/// `step` is a verb with its object: `sign the certificate`.
pub fn qdevice_certificate_error(step: &str, reason: impl Display) -> Message {
    prefixed_reason(code::QDEVICE_CERTIFICATE_ERROR, &format!("Unable to {step}: "), reason)
}

pub fn qdevice_certificate_accepted_by_node() -> Message {
    Message::new(code::QDEVICE_CERTIFICATE_ACCEPTED_BY_NODE, "quorum device certificate installed")
}

pub fn qdevice_get_status_error(reason: impl Display) -> Message {
    prefixed_reason(code::QDEVICE_GET_STATUS_ERROR, "Unable to get the status of the quorum device: ", reason)
}

pub fn qdevice_used_by_clusters(clusters: &[String]) -> Message {
    let text = format!("These clusters would lose the vote of the quorum device: {}", quoted(clusters));
    Message::new(code::QDEVICE_USED_BY_CLUSTERS, text).with("clusters", clusters)
}

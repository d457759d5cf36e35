//! Messages about the daemons beside the engine: the quorum device and its server, sbd, and pacemaker-remote.

use super::because;
use crate::Message;
use crate::code;
use std::fmt::Display;

/// `action` is the verb (`start`), `done` its participle.
pub fn service_action_succeeded(service: &str, action: &str, done: &str) -> Message {
    Message::new(code::SERVICE_ACTION_SUCCEEDED, format!("{service} {done}"))
        .with("action", action.to_uppercase())
        .with("service", service)
}

pub fn service_action_succeeded_sbd_disabled() -> Message {
    service_action_succeeded("sbd", "disable", "disabled")
}

pub fn service_action_failed(service: &str, action: &str, reason: impl Display) -> Message {
    because(code::SERVICE_ACTION_FAILED, &format!("Unable to {action} {service}: "), reason)
        .with("action", action.to_uppercase())
        .with("service", service)
}

pub fn service_action_skipped(service: &str, action: &str, reason: &str) -> Message {
    because(code::SERVICE_ACTION_SKIPPED, &format!("No need to {action} {service}: "), reason)
        .with("action", action.to_uppercase())
        .with("service", service)
}

pub fn cluster_restart_required_to_apply_changes() -> Message {
    let text = "The change takes effect at the next start of the cluster";
    Message::new(code::CLUSTER_RESTART_REQUIRED_TO_APPLY_CHANGES, text)
}

pub fn none_host_found() -> Message {
    Message::new(code::NONE_HOST_FOUND, "None of the hosts is authenticated")
}

// The quorum device.

/// The Ansible role ha_cluster matches this text.
pub fn qdevice_already_initialized() -> Message {
    Message::new(code::QDEVICE_ALREADY_INITIALIZED, "Quorum device 'net' has been already initialized")
        .with("model", "net")
}

/// `command` is the command that sets up the quorum device.
pub fn qdevice_not_initialized(command: &str) -> Message {
    let text = format!("The quorum device is not set up on this host; run 'rhapsody {command}'");
    Message::new(code::QDEVICE_NOT_INITIALIZED, text).with("model", "net")
}

pub fn qdevice_initialization_success() -> Message {
    Message::new(code::QDEVICE_INITIALIZATION_SUCCESS, "Created the certificates of the quorum device")
        .with("model", "net")
}

pub fn qdevice_destroy_success() -> Message {
    Message::new(code::QDEVICE_DESTROY_SUCCESS, "Removed the certificates of the quorum device")
        .with("model", "net")
}

/// `step` is a verb with its object: `sign the certificate`.
pub fn qdevice_certificate_error(step: &str, reason: impl Display) -> Message {
    because(code::QDEVICE_CERTIFICATE_ERROR, &format!("Unable to {step}: "), reason)
}

pub fn qdevice_certificate_accepted_by_node() -> Message {
    Message::new(code::QDEVICE_CERTIFICATE_ACCEPTED_BY_NODE, "quorum device certificate installed")
}

pub fn qdevice_get_status_error(reason: impl Display) -> Message {
    because(code::QDEVICE_GET_STATUS_ERROR, "Unable to get the status of the quorum device: ", reason)
}

pub fn qdevice_used_by_clusters(clusters: &[String]) -> Message {
    let text =
        format!("These clusters would lose the vote of the quorum device: {}", super::quoted(clusters));
    Message::new(code::QDEVICE_USED_BY_CLUSTERS, text).with("clusters", clusters)
}

// sbd.

pub fn sbd_config_accepted_by_node() -> Message {
    Message::new(code::SBD_CONFIG_ACCEPTED_BY_NODE, "sbd configuration saved")
}

pub fn watchdog_not_found(path: &str) -> Message {
    Message::new(code::WATCHDOG_NOT_FOUND, format!("The watchdog '{path}' does not exist"))
        .with("watchdog", path)
}

pub fn sbd_watchdog_not_supported(path: &str) -> Message {
    let text = format!("'{path}' is not a watchdog device; --no-watchdog-validation skips this check");
    Message::new(code::SBD_WATCHDOG_NOT_SUPPORTED, text).with("watchdog", path)
}

pub fn sbd_device_does_not_exist(path: &str) -> Message {
    Message::new(code::SBD_DEVICE_DOES_NOT_EXIST, format!("The device '{path}' does not exist"))
        .with("device", path)
}

pub fn sbd_device_is_not_block_device(path: &str) -> Message {
    Message::new(code::SBD_DEVICE_IS_NOT_BLOCK_DEVICE, format!("'{path}' is not a block device"))
        .with("device", path)
}

pub fn sbd_no_device_for_node(node: &str) -> Message {
    let text = format!("Node '{node}' needs a device, because sbd uses one on other nodes");
    Message::new(code::SBD_NO_DEVICE_FOR_NODE, text).with("node", node)
}

pub fn sbd_too_many_devices_for_node(node: &str, max: usize) -> Message {
    let text = format!("Node '{node}' has too many devices; sbd uses at most {max}");
    Message::new(code::SBD_TOO_MANY_DEVICES_FOR_NODE, text).with("node", node).with("max_devices", max)
}

pub fn sbd_not_used_cannot_set_sbd_options(node: &str, option: &str) -> Message {
    let text = format!("Node '{node}' cannot have a {option}, because the other nodes use none for sbd");
    Message::new(code::SBD_NOT_USED_CANNOT_SET_SBD_OPTIONS, text)
        .with("node", node)
        .with("options", vec![option])
}

pub fn corosync_quorum_atb_will_be_enabled_due_to_sbd() -> Message {
    let text = "auto_tie_breaker is turned on, so that exactly one half survives an even split with sbd";
    Message::new(code::COROSYNC_QUORUM_ATB_WILL_BE_ENABLED_DUE_TO_SBD, text)
}

/// With `two_node` both halves of a split keep quorum; otherwise neither does.
pub fn sbd_requires_tie_breaker(two_node: bool) -> Message {
    let outcome = if two_node { "leave both nodes running the resources" } else { "reset all nodes" };
    let text = format!(
        "With sbd and no disk, an even split would {outcome}. That needs a quorum device, or auto_tie_breaker, \
         which can only be turned on while the cluster is stopped"
    );
    Message::new(code::SBD_REQUIRES_TIE_BREAKER, text)
}

pub fn sbd_would_reset_node(node: &str, resource: &str) -> Message {
    let text = format!(
        "The watchdog would reset '{node}', because the unmanaged resource '{resource}' would keep running there"
    );
    Message::new(code::SBD_WOULD_RESET_NODE, text).with("node", node).with("resource_id", resource)
}

pub fn sbd_would_reset_peer(peer: &str) -> Message {
    let text = format!(
        "The watchdog would reset '{peer}', because it cannot read its sbd disks and depends on the other node"
    );
    Message::new(code::SBD_WOULD_RESET_NODE, text).with("node", peer)
}

pub fn sbd_settings_unsafe(reason: &str) -> Message {
    Message::new(code::SBD_SETTINGS_UNSAFE, format!("The watchdog cannot be used: {reason}"))
        .with("reason", reason)
}

pub fn stonith_watchdog_timeout_cannot_be_set(property: &str) -> Message {
    let text =
        format!("{property} needs a running sbd; run 'rhapsody stonith sbd enable' and restart the cluster");
    Message::new(code::STONITH_WATCHDOG_TIMEOUT_CANNOT_BE_SET, text).with("reason", "sbd_not_set_up")
}

pub fn stonith_watchdog_timeout_too_small(property: &str, value: &str, watchdog_s: u64) -> Message {
    let text = format!(
        "{property}={value} must be longer than the watchdog's timeout of {watchdog_s}s; use {}s",
        watchdog_s.saturating_mul(2)
    );
    Message::new(code::STONITH_WATCHDOG_TIMEOUT_TOO_SMALL, text)
        .with("cluster_sbd_watchdog_timeout", watchdog_s)
        .with("entered_watchdog_timeout", value)
}

// SCSI reservations.

pub fn stonith_unfencing_failed(reason: impl Display) -> Message {
    because(code::STONITH_UNFENCING_FAILED, "Unable to register this node with the devices: ", reason)
}

pub fn stonith_unfencing_skipped_devices_fenced(devices: &[String]) -> Message {
    let text =
        format!("This node is fenced from {}, so it gets no access to new devices", super::quoted(devices));
    Message::new(code::STONITH_UNFENCING_SKIPPED_DEVICES_FENCED, text).with("devices", devices)
}

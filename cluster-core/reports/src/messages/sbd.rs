//! Messages about sbd: its watchdog, its disks, and their effect on quorum and fencing.

use super::prefixed_reason;
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn unable_to_get_sbd_config(reason: impl Display) -> Message {
    prefixed_reason(code::UNABLE_TO_GET_SBD_CONFIG, "unable to get SBD configuration: ", reason)
}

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

/// `option` is the sbd setting that was given for `node`.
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
        "With sbd and no disk, an even split would {outcome}. That needs a quorum device, or \
         auto_tie_breaker, which can only be turned on while the cluster is stopped"
    );
    Message::new(code::SBD_REQUIRES_TIE_BREAKER, text)
}

pub fn sbd_would_reset_node(node: &str, resource: &str) -> Message {
    let text = format!(
        "The watchdog would reset '{node}', because the unmanaged resource '{resource}' would keep \
         running there"
    );
    Message::new(code::SBD_WOULD_RESET_NODE, text).with("node", node).with("resource_id", resource)
}

pub fn sbd_would_reset_peer(peer: &str) -> Message {
    let text = format!(
        "The watchdog would reset '{peer}', because it cannot read its sbd disks and depends on the other \
         node"
    );
    Message::new(code::SBD_WOULD_RESET_NODE, text).with("node", peer)
}

pub fn sbd_settings_unsafe(reason: &str) -> Message {
    prefixed_reason(code::SBD_SETTINGS_UNSAFE, "The watchdog cannot be used: ", reason)
}

pub fn stonith_watchdog_timeout_cannot_be_set(property: &str) -> Message {
    let text =
        format!("{property} needs a running sbd; run 'rhapsody stonith sbd enable' and restart the cluster");
    Message::new(code::STONITH_WATCHDOG_TIMEOUT_CANNOT_BE_SET, text).with("reason", "sbd_not_set_up")
}

/// `watchdog_s` is the watchdog's own timeout. The text recommends twice that, as a safety margin.
pub fn stonith_watchdog_timeout_too_small(property: &str, value: &str, watchdog_s: u64) -> Message {
    let text = format!(
        "{property}={value} must be longer than the watchdog's timeout of {watchdog_s}s; use {}s",
        watchdog_s.saturating_mul(2)
    );
    Message::new(code::STONITH_WATCHDOG_TIMEOUT_TOO_SMALL, text)
        .with("cluster_sbd_watchdog_timeout", watchdog_s)
        .with("entered_watchdog_timeout", value)
}

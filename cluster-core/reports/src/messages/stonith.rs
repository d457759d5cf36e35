//! Messages about fencing: its devices, its results, its tests and its levels.

use super::{deprecated_option, prefixed_reason, quoted, quoted_in_order};
use crate::Message;
use crate::code::{self, Code};
use std::fmt::Display;

// Fence devices.

pub fn no_stonith_means_would_be_left() -> Message {
    let text = "No enabled fence device would be left, so the cluster could not recover from a lost node \
                or a failed stop";
    Message::new(code::NO_STONITH_MEANS_WOULD_BE_LEFT, text)
}

pub fn fencing_enabled_without_device() -> Message {
    let text = "Fencing is on, but there is no usable fence device, so the cluster cannot recover from a lost \
                node or a failed stop";
    Message::new(code::NO_STONITH_MEANS_WOULD_BE_LEFT, text)
}

pub fn nodes_cannot_be_fenced(nodes: &[&str]) -> Message {
    let text = format!(
        "{} cannot be fenced after this change, for lack of a usable fence device or fencing level; the \
         resources of such a node are not recovered",
        quoted(nodes)
    );
    Message::new(code::NODES_CANNOT_BE_FENCED, text).with("node_list", nodes)
}

/// `fact` says what is known about the device's machine, and has the command that repairs it.
pub fn machine_of_several_nodes(device: &str, nodes: &[String], fact: &str) -> Message {
    let text = format!("Fencing could switch the wrong machine, and a service would then run twice: {fact}");
    Message::new(code::FENCE_DEVICE_FOR_SEVERAL_NODES, text)
        .with("stonith_id", device)
        .with("node_list", nodes)
}

pub fn third_node_needs_host_list(device: &str, fact: &str) -> Message {
    let text = format!("With more than two nodes, a fence device without a host list fences no node: {fact}");
    Message::new(code::FENCE_DEVICE_NEEDS_HOST_LIST, text).with("stonith_id", device)
}

pub fn device_fences_nobody(device: &str, fact: &str) -> Message {
    let text = format!("The fence device does not count for any node yet: {fact}");
    Message::new(code::FENCE_DEVICE_WITHOUT_NODE, text).with("stonith_id", device)
}

pub fn levels_name_missing_devices(ids: &[&str]) -> Message {
    let text = format!("A fencing level fails if its devices do not exist: {}", quoted(ids));
    Message::new(code::STONITH_RESOURCES_DO_NOT_EXIST, text).with("stonith_ids", ids)
}

/// The device has the parameter `action`, which would replace every fence action with the same one.
pub fn stonith_deprecated_action() -> Message {
    let message = deprecated_option("stonith", "action", &["pcmk_off_action", "pcmk_reboot_action"]);
    Message { code: code::STONITH_DEPRECATED_ACTION.as_str().to_owned(), ..message }
}

pub fn stonith_resources_do_not_exist(ids: &[String]) -> Message {
    let text = format!("Stonith resource(s) {} do not exist", quoted_in_order(ids));
    Message::new(code::STONITH_RESOURCES_DO_NOT_EXIST, text).with("stonith_ids", ids)
}

// Fencing and its history.

pub fn node_fenced(node: &str) -> Message {
    Message::new(code::NODE_FENCED, format!("Node: {node} fenced")).with("node", node)
}

pub fn node_confirmed_fenced(node: &str) -> Message {
    Message::new(code::NODE_CONFIRMED_FENCED, format!("Node: {node} confirmed fenced")).with("node", node)
}

pub fn fencing_failed(reason: &str) -> Message {
    prefixed_reason(code::FENCING_FAILED, "fencing failed: ", reason)
}

/// `None` stands for all nodes.
pub fn fence_history_cleaned_up(node: Option<&str>) -> Message {
    let text = format!("cleaning up fencing-history for node {}", node.unwrap_or("*"));
    Message::new(code::FENCE_HISTORY_CLEANED_UP, text).with("node", node)
}

// Unfencing with SCSI reservations.

pub fn stonith_unfencing_failed(reason: impl Display) -> Message {
    prefixed_reason(code::STONITH_UNFENCING_FAILED, "Unable to register this node with the devices: ", reason)
}

pub fn stonith_unfencing_skipped_devices_fenced(devices: &[String]) -> Message {
    let text = format!("This node is fenced from {}, so it gets no access to new devices", quoted(devices));
    Message::new(code::STONITH_UNFENCING_SKIPPED_DEVICES_FENCED, text).with("devices", devices)
}

// Tests and predictions.

pub fn fencing_test_failed(node: &str, reason: &str) -> Message {
    let text = format!("Fencing test of node '{node}' failed: {reason}");
    Message::new(code::FENCING_TEST_FAILED, text).with("node", node).with("reason", reason)
}

pub fn fencing_test_refused(reason: &str) -> Message {
    Message::new(code::FENCING_TEST_REFUSED, format!("No node was fenced: {reason}")).with("reason", reason)
}

/// Fencing may fail for the reason in `text`. `kind` classifies it: `race`, `timeout`, `device` or `quorum`.
pub fn fencing_at_risk(kind: &str, text: String) -> Message {
    Message::new(code::FENCING_AT_RISK, text).with("kind", kind)
}

/// `text` is a prediction of `cluster check` that a service would be lost. It is shown in a dry run or before a stop.
pub fn service_at_risk(text: String) -> Message {
    Message::new(code::SERVICE_AT_RISK, text)
}

// Fencing levels.

/// `target` is the type (`node`, `pattern` or `attribute`) and the value of the level's target.
pub fn cib_fencing_level_already_exists(level: &str, target: (&str, &str), devices: &[String]) -> Message {
    fencing_level_message(
        code::CIB_FENCING_LEVEL_ALREADY_EXISTS,
        Some(level),
        Some(target),
        devices,
        "already exists",
    )
}

/// The text repeats the search criteria that were given.
pub fn cib_fencing_level_does_not_exist(
    level: Option<&str>,
    target: Option<(&str, &str)>,
    devices: &[String],
) -> Message {
    fencing_level_message(code::CIB_FENCING_LEVEL_DOES_NOT_EXIST, level, target, devices, "does not exist")
}

/// Builds "Fencing level for TARGET at level LEVEL with device(s) DEVICES", followed by `predicate`.
fn fencing_level_message(
    code: Code,
    level: Option<&str>,
    target: Option<(&str, &str)>,
    devices: &[String],
    predicate: &str,
) -> Message {
    let (target_type, target_value) = target.unzip();
    let mut text = String::from("Fencing level");
    if let Some(value) = target_value {
        text += &format!(" for '{value}'");
    }
    if let Some(level) = level {
        text += &format!(" at level '{level}'");
    }
    if !devices.is_empty() {
        text += &format!(" with device(s) {}", quoted_in_order(devices));
    }
    Message::new(code, format!("{text} {predicate}"))
        .with("level", level)
        .with("target_type", target_type)
        .with("target_value", target_value)
        .with("devices", devices)
}

//! Messages about creating, updating, enabling and moving resources and fence devices, and about their operations.
//!
//! Types are named as in `ids.rs`, with `stonith` for a fence device.

use super::{listed, plural, quoted, words};
use crate::Message;
use crate::code;
use serde::Serialize;
use std::collections::BTreeMap;

/// `instead` is the equivalent command for fence devices, if it has another name.
pub fn resource_does_not_accept_stonith(instead: Option<&str>) -> Message {
    let text = match instead {
        None => "This command does not accept stonith resources.".to_owned(),
        Some(command) => {
            format!(
                "This command does not accept stonith resource. Use 'rhapsody {command}' command instead."
            )
        }
    };
    Message::new(code::RESOURCE_DOES_NOT_ACCEPT_STONITH, text).with("command_to_use_instead", instead)
}

/// `resources` have the same values for `options`, whose combination the agent declares unique.
pub fn resource_instance_attr_value_not_unique(
    options: &[(String, String)],
    agent: &str,
    resources: &[String],
) -> Message {
    let message = |text: String| {
        Message::new(code::RESOURCE_INSTANCE_ATTR_VALUE_NOT_UNIQUE, text + &quoted(resources))
            .with("agent_name", agent)
            .with("resource_id_list", resources)
    };
    if let [(name, value)] = options {
        return message(format!(
            "Each '{agent}' resource needs its own value of '{name}', but '{value}' is already used by: "
        ))
        .with("instance_attr_name", name)
        .with("instance_attr_value", value);
    }
    message(format!(
        "The values {} of options {} must be unique among '{agent}' resources, but are already used by: ",
        listed(options.iter().map(|(_, value)| value)),
        listed(options.iter().map(|(name, _)| name))
    ))
    .with("instance_attrs_map", options.iter().cloned().collect::<BTreeMap<_, _>>())
}

/// There is no list of valid meta attributes for resources of these types.
pub fn meta_attrs_not_validated_unsupported_type(types: &[&str]) -> Message {
    let text = format!("Meta attributes of {} are not validated", words(types));
    Message::new(code::META_ATTRS_NOT_VALIDATED_UNSUPPORTED_TYPE, text).with("types", types)
}

/// `noun` is `resource` or `stonith`, and selects the command that does check them.
pub fn meta_attrs_not_validated_by_command(noun: &str) -> Message {
    let text = format!("This command does not check meta attributes; 'rhapsody {noun} meta' does");
    Message::new(code::META_ATTRS_NOT_VALIDATED_BY_COMMAND, text).with("command", format!("{noun} meta"))
}

/// Pacemaker accepts the `unknown` meta attributes but ignores them.
pub fn meta_attrs_unknown_to_pcmk(
    types: &[&str],
    unknown: &[impl AsRef<str> + Serialize],
    known: &[impl AsRef<str> + Serialize],
) -> Message {
    let mut type_names = words(types);
    if let Some(first) = type_names.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    let text = format!(
        "{type_names} meta {} {} {} no effect; the cluster knows these: {}",
        plural(unknown.len(), "attribute", "attributes"),
        quoted(unknown),
        plural(unknown.len(), "has", "have"),
        quoted(known)
    );
    Message::new(code::META_ATTRS_UNKNOWN_TO_PCMK, text)
        .with("types", types)
        .with("unknown_meta_attributes", unknown)
        .with("known_meta_attributes", known)
}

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
    let text = "the guest node would keep its key and its service; 'rhapsody cluster node remove-guest' removes \
         them too";
    Message::new(code::USE_COMMAND_NODE_REMOVE_GUEST, text)
}

pub fn guest_node_name_already_exists(node: &str) -> Message {
    let text = format!("The guest node cannot be named '{node}': the configuration already uses that id");
    Message::new(code::GUEST_NODE_NAME_ALREADY_EXISTS, text).with("node_name", node)
}

// Operations.

/// The attributes of an operation, including its id.
pub type OpAttributes<'a> = BTreeMap<&'a str, &'a str>;

/// Formats one line for each operation: "monitor interval=10s timeout=20s (r-monitor-interval-10s)".
fn operation_lines(all: &[OpAttributes<'_>]) -> String {
    let lines = all.iter().map(|operation| {
        let get = |name: &str| operation.get(name).copied().unwrap_or_default();
        let others = operation.iter().filter(|(name, _)| !matches!(**name, "id" | "name"));
        let mut options: Vec<String> = others.map(|(name, value)| format!("{name}={value}")).collect();
        options.sort();
        format!("{} {} ({})", get("name"), options.join(" "), get("id"))
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// `existing` are the operations of that name that the resource has.
pub fn operation_already_exists(resource: &str, name: &str, existing: &[OpAttributes<'_>]) -> Message {
    let text = format!(
        "operation {name} already specified for {resource}, use --force to override:\n{}",
        operation_lines(existing)
    );
    Message::new(code::OPERATION_ALREADY_EXISTS, text)
        .with("resource_id", resource)
        .with("operation_name", name)
        .with("operations", existing)
}

/// As [`operation_already_exists`], when the interval is the same too. This cannot be forced.
pub fn operation_already_exists_with_interval(
    resource: &str,
    name: &str,
    seconds: u64,
    existing: &[OpAttributes<'_>],
) -> Message {
    let text = format!(
        "operation {name} with interval {seconds}s already specified for {resource}:\n{}",
        operation_lines(existing)
    );
    Message { message: text, ..operation_already_exists(resource, name, existing) }.with("interval", seconds)
}

/// `options` are the attributes that were searched for, besides the name.
pub fn operation_not_found(resource: &str, name: &str, options: &[(&str, &str)]) -> Message {
    let pairs = options.iter().map(|(name, value)| format!(" {name}={value}"));
    let text = format!("Unable to find operation matching: {name}{}", pairs.collect::<String>());
    Message::new(code::OPERATION_NOT_FOUND, text)
        .with("resource_id", resource)
        .with("operation_name", name)
        .with("options", options.iter().copied().collect::<BTreeMap<_, _>>())
}

/// `repeated` has each operation name with the spellings of its duplicated interval.
pub fn resource_operation_interval_duplication(repeated: &[(String, Vec<String>)]) -> Message {
    let mut duplications: BTreeMap<&str, Vec<&[String]>> = BTreeMap::new();
    let mut text = String::from("multiple specification of the same operation with the same interval:");
    for (name, intervals) in repeated {
        text += &format!("\n{name} with intervals {}", intervals.join(", "));
        duplications.entry(name).or_default().push(intervals);
    }
    Message::new(code::RESOURCE_OPERATION_INTERVAL_DUPLICATION, text).with("duplications", duplications)
}

pub fn resource_operation_interval_adapted(operation: &str, original: &str, adapted: &str) -> Message {
    let text = format!(
        "changing a {operation} operation interval from {original} to {adapted} to make the operation unique"
    );
    Message::new(code::RESOURCE_OPERATION_INTERVAL_ADAPTED, text)
        .with("operation_name", operation)
        .with("original_interval", original)
        .with("adapted_interval", adapted)
}

// Enabling, managing and moving.

pub fn resource_is_unmanaged(id: &str) -> Message {
    Message::new(code::RESOURCE_IS_UNMANAGED, format!("'{id}' is unmanaged")).with("resource_id", id)
}

pub fn resource_managed_no_monitor_enabled(id: &str) -> Message {
    let text = format!("All monitors of resource '{id}' are disabled; add '--monitor' to enable them");
    Message::new(code::RESOURCE_MANAGED_NO_MONITOR_ENABLED, text).with("resource_id", id)
}

pub fn cannot_move_resource_stopped_no_node_specified(id: &str) -> Message {
    let text = "You must specify a node when moving/banning a stopped resource";
    Message::new(code::CANNOT_MOVE_RESOURCE_STOPPED_NO_NODE_SPECIFIED, text).with("resource_id", id)
}

/// `action` is `ban` or `move`.
pub fn cannot_ban_resource_master_resource_not_promotable(id: &str, action: &str) -> Message {
    let text = format!("when specifying promoted you must use the promotable clone id, to {action} '{id}'");
    Message::new(code::CANNOT_BAN_RESOURCE_MASTER_RESOURCE_NOT_PROMOTABLE, text)
        .with("resource_id", id)
        .with("action", action)
}

pub fn resource_constraint_lifetime(end: &str) -> Message {
    Message::new(code::RESOURCE_CONSTRAINT_LIFETIME, format!("Migration will take effect until: {end}"))
        .with("end", end)
}

/// With `promoted`, the resource may still run on the node, but not in the promoted role.
pub fn resource_ban_constraint_created(id: &str, node: &str, constraint: &str, promoted: bool) -> Message {
    let what = if promoted { "being promoted" } else { "running" };
    let text = format!(
        "Constraint '{constraint}' (score -INFINITY) now keeps {id} from {what} on {node}, even if no \
         other node is left.\n\tRemove it with: rhapsody resource clear {id} {node}"
    );
    Message::new(code::RESOURCE_BAN_CONSTRAINT_CREATED, text)
        .with("resource_id", id)
        .with("node", node)
        .with("constraint_id", constraint)
        .with("promoted", promoted)
}

pub fn resource_move_constraint_created(id: &str) -> Message {
    let text =
        format!("Resource '{id}' now has a move constraint; other constraints may still keep it in place");
    Message::new(code::RESOURCE_MOVE_CONSTRAINT_CREATED, text).with("resource_id", id)
}

pub fn resource_unmove_unban_pcmk_success(id: &str, constraint: &str) -> Message {
    Message::new(code::RESOURCE_UNMOVE_UNBAN_PCMK_SUCCESS, format!("Removing constraint: {constraint}"))
        .with("resource_id", id)
        .with("constraint_id", constraint)
}

/// `owner` is the resource, node or section that has the setting.
pub fn setting_misread(owner: &str, name: &str, text: &str) -> Message {
    Message::new(code::SETTING_MISREAD, text)
        .with("owner", owner)
        .with("option_name", name)
        .with("reason", text)
}

pub fn resource_has_node_address(resource: &str, address: &str, node: &str) -> Message {
    let text = format!(
        "{address} of resource '{resource}' is the link address of node '{node}': stopping the resource removes it, \
         and the node is fenced (see 'rhapsody explain RESOURCE_HAS_NODE_ADDRESS')"
    );
    Message::new(code::RESOURCE_HAS_NODE_ADDRESS, text)
        .with("resource_id", resource)
        .with("address", address)
        .with("node", node)
}

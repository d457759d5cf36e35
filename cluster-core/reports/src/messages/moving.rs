//! Messages about moving, banning and relocating resources.
//!
//! A parameter `nodes` lists the nodes on which a resource is active.

use super::live::{node_phrase, resource_message};
use super::quoted;
use crate::Message;
use crate::code;
use std::collections::BTreeSet;

// Moves and bans that leave a constraint.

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

/// `end` is the time at which the constraint of a move or ban expires.
pub fn resource_constraint_lifetime(end: &str) -> Message {
    Message::new(code::RESOURCE_CONSTRAINT_LIFETIME, format!("Migration will take effect until: {end}"))
        .with("end", end)
}

/// With `promoted`, the resource may still run on the node, but not in the promoted role.
pub fn resource_ban_constraint_created(id: &str, node: &str, constraint: &str, promoted: bool) -> Message {
    let activity = if promoted { "being promoted" } else { "running" };
    let text = format!(
        "Constraint '{constraint}' (score -INFINITY) now keeps {id} from {activity} on {node}, even if no \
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

// Moves with a temporary constraint.

/// A move has created the temporary constraint that it removes again when the resource has moved.
pub fn resource_move_constraint_created_for_now(id: &str) -> Message {
    let text = format!("Location constraint to move resource '{id}' has been created");
    resource_message(code::RESOURCE_MOVE_CONSTRAINT_CREATED_FOR_NOW, id, text)
}

pub fn resource_move_constraint_removed(id: &str) -> Message {
    let text = format!("Location constraint created to move resource '{id}' has been removed");
    resource_message(code::RESOURCE_MOVE_CONSTRAINT_REMOVED, id, text)
}

pub fn resource_move_constraint_kept(id: &str, nodes: &BTreeSet<String>, constraint: &str) -> Message {
    let text = format!(
        "Resource '{id}' has moved to {}, but would not stay there with the promotion scores that its agent has \
         set. The constraint '{constraint}' is kept to hold it. When it may move again, run 'rhapsody \
         resource clear {id}'",
        node_phrase(nodes)
    );
    resource_message(code::RESOURCE_MOVE_CONSTRAINT_KEPT, id, text)
        .with("nodes", nodes)
        .with("constraint_id", constraint)
}

/// The address `id` names its interface by `nic`, which is only another name for `name`.
pub fn address_on_alternative_name(id: &str, nic: &str, name: &str) -> Message {
    let text = format!(
        "'{id}' would stay on every node that it leaves, because its agent does not find its address under the \
         alternative name {nic}; give it nic={name}, or use the agent ocf:rhapsody:IPaddr2"
    );
    resource_message(code::ADDRESS_ON_ALTERNATIVE_NAME, id, text).with("nic", nic).with("name", name)
}

/// A move promotes a replica of the primitive `id` that lacks data. `reason` is a clause.
pub fn resource_move_loses_data(id: &str, node: &str, reason: &str) -> Message {
    let text = format!(
        "{reason}; repair the replication, and move when 'rhapsody cluster check' no longer reports it"
    );
    resource_message(code::RESOURCE_MOVE_LOSES_DATA, id, text).with("node", node).with("reason", reason)
}

pub fn resource_move_did_not_succeed(id: &str, nodes: &BTreeSet<String>) -> Message {
    let whereabouts = match nodes.len() {
        0 => "not running".to_owned(),
        _ => format!("running on {}", node_phrase(nodes)),
    };
    let text = format!("resource '{id}' is {whereabouts}; it did not stay where it was to go");
    resource_message(code::RESOURCE_MOVE_DID_NOT_SUCCEED, id, text).with("nodes", nodes)
}

pub fn cannot_move_resource_not_running(id: &str) -> Message {
    let text = format!("It is not possible to move resource '{id}' as it is not running on any node");
    resource_message(code::CANNOT_MOVE_RESOURCE_NOT_RUNNING, id, text)
}

pub fn resource_already_running_on_node(id: &str, nodes: &BTreeSet<String>) -> Message {
    let text = format!("resource '{id}' is already running on {}, nothing was changed", node_phrase(nodes));
    resource_message(code::RESOURCE_ALREADY_RUNNING_ON_NODE, id, text).with("nodes", nodes)
}

pub fn resource_move_not_affecting_resource(id: &str) -> Message {
    let text = format!(
        "A location constraint would not move resource '{id}': another constraint probably keeps it in \
         place"
    );
    resource_message(code::RESOURCE_MOVE_NOT_AFFECTING_RESOURCE, id, text)
}

/// As [`resource_move_not_affecting_resource`], when the fail counts of the `failed` resources keep it off `nodes`.
pub fn resource_move_blocked_by_failures(
    id: &str,
    nodes: &BTreeSet<String>,
    failed: &BTreeSet<String>,
) -> Message {
    let text = format!(
        "Resource '{id}' cannot move, because of the fail count of {} on {}; after the repair, run \
         'rhapsody resource cleanup {}'",
        quoted(failed),
        node_phrase(nodes),
        failed.first().map_or(id, String::as_str)
    );
    resource_message(code::RESOURCE_MOVE_NOT_AFFECTING_RESOURCE, id, text)
}

/// As [`resource_move_not_affecting_resource`], when an earlier move has left its constraint.
pub fn resource_move_not_affecting_resource_again(id: &str) -> Message {
    let text =
        format!("there is a constraint that moves resource '{id}' already; see 'rhapsody resource clear'");
    resource_message(code::RESOURCE_MOVE_NOT_AFFECTING_RESOURCE, id, text)
}

pub fn resource_move_affects_other_resources(id: &str, others: &BTreeSet<String>) -> Message {
    let text = format!("Moving resource '{id}' affects resources: {}", quoted(others));
    resource_message(code::RESOURCE_MOVE_AFFECTS_OTHER_RESOURCES, id, text).with("affected_resources", others)
}

pub fn resource_move_autoclean_simulation_failure(id: &str) -> Message {
    let text = format!(
        "Resource '{id}' would move back once the temporary constraint is removed; 'rhapsody resource \
         move-with-constraint' moves it and keeps the constraint"
    );
    resource_message(code::RESOURCE_MOVE_AUTOCLEAN_SIMULATION_FAILURE, id, text)
}

// Relocation to the preferred nodes.

pub fn resource_relocate_nothing_to_do() -> Message {
    Message::new(code::RESOURCE_RELOCATE_NOTHING_TO_DO, "every resource is already on its preferred node")
}

pub fn resource_relocate_constraint_created(id: &str, node: &str) -> Message {
    let text = format!("Creating location constraint: {id} prefers {node}=INFINITY");
    resource_message(code::RESOURCE_RELOCATE_CONSTRAINT_CREATED, id, text).with("node", node)
}

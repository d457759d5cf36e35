//! Messages about groups, clones and bundles.

use super::{plural, quoted, words};
use crate::Message;
use crate::code::{self, Code};

// Groups.

/// Builds a message about a change of a group's members.
fn group_message(code: Code, group: &str, text: String) -> Message {
    Message::new(code, text)
        .with("container_type", "group")
        .with("item_type", "resource")
        .with("container_id", group)
}

pub fn add_remove_items_not_specified(group: &str) -> Message {
    let text = format!("Cannot modify group '{group}', no resources to add or remove specified");
    group_message(code::ADD_REMOVE_ITEMS_NOT_SPECIFIED, group, text)
}

pub fn add_remove_items_duplication(group: &str, resources: &[String]) -> Message {
    let text = format!("Resources specified more than once: {}", quoted(resources));
    group_message(code::ADD_REMOVE_ITEMS_DUPLICATION, group, text).with("duplicate_items_list", resources)
}

pub fn add_remove_cannot_add_items_already_in_the_container(group: &str, resources: &[String]) -> Message {
    let text = format!("Cannot add resources already in group '{group}': {}", quoted(resources));
    group_message(code::ADD_REMOVE_CANNOT_ADD_ITEMS_ALREADY_IN_THE_CONTAINER, group, text)
        .with("item_list", resources)
}

/// `adjacent` is the member next to which the resources were to be placed.
pub fn add_remove_adjacent_item_not_in_the_container(group: &str, adjacent: &str) -> Message {
    let text =
        format!("There is no resource '{adjacent}' in the group '{group}', cannot add resources next to it");
    group_message(code::ADD_REMOVE_ADJACENT_ITEM_NOT_IN_THE_CONTAINER, group, text)
        .with("adjacent_item_id", adjacent)
}

pub fn add_remove_cannot_put_item_next_to_itself(group: &str, adjacent: &str) -> Message {
    let text = format!("Cannot put resource '{adjacent}' next to itself");
    group_message(code::ADD_REMOVE_CANNOT_PUT_ITEM_NEXT_TO_ITSELF, group, text)
        .with("adjacent_item_id", adjacent)
}

/// `parent` is the id and type of the resource's parent, if the parent is the reason for the refusal.
pub fn cannot_group_resource_wrong_type(
    id: &str,
    resource_type: &str,
    parent: Option<(&str, &str)>,
) -> Message {
    let text = match parent {
        None => {
            let term = words(&[resource_type]);
            format!("'{id}' is a {term} resource, {term} resources cannot be put into a group")
        }
        Some((parent_id, parent_type)) => {
            let term = words(&[parent_type]);
            format!("'{id}' cannot be put into a group because its parent '{parent_id}' is a {term} resource")
        }
    };
    let (parent_id, parent_type) = parent.unzip();
    Message::new(code::CANNOT_GROUP_RESOURCE_WRONG_TYPE, text)
        .with("resource_id", id)
        .with("resource_type", resource_type)
        .with("parent_id", parent_id)
        .with("parent_type", parent_type)
}

pub fn cannot_leave_group_empty_after_move(group: &str, resources: &[String]) -> Message {
    let text = format!(
        "Moving {} {} would leave group '{group}' empty; dissolve it first with 'rhapsody resource \
         ungroup {group}'",
        plural(resources.len(), "resource", "resources"),
        quoted(resources)
    );
    Message::new(code::CANNOT_LEAVE_GROUP_EMPTY_AFTER_MOVE, text)
        .with("group_id", group)
        .with("inner_resource_ids", resources)
}

pub fn resource_not_in_group(resource: &str, group: &str) -> Message {
    let text = format!("Resource '{resource}' does not exist in group '{group}'");
    Message::new(code::RESOURCE_NOT_IN_GROUP, text).with("resource_id", resource).with("group_id", group)
}

pub fn cannot_remove_all_from_cloned_group(group: &str) -> Message {
    let text = "Cannot remove all resources from a cloned group";
    Message::new(code::CANNOT_REMOVE_ALL_FROM_CLONED_GROUP, text).with("group_id", group)
}

// Clones.

/// `parent` is the element that contains the resource: a `bundle`, a `group` that is already cloned, or else a clone.
pub fn cannot_clone(id: &str, parent: &str) -> Message {
    let text = match parent {
        "bundle" => "cannot clone bundle resource".to_owned(),
        "group" => "cannot clone a group that has already been cloned".to_owned(),
        _ => format!("{id} is already a clone resource"),
    };
    Message::new(code::CANNOT_CLONE, text).with("resource_id", id).with("parent_type", parent)
}

/// `group` is the group that contains the resource, if any.
pub fn clone_incompatible_meta_attributes(
    attribute: &str,
    agent: &str,
    resource: &str,
    group: Option<&str>,
) -> Message {
    let in_group = group.map(|group| format!(" in group '{group}'")).unwrap_or_default();
    let text = format!(
        "Clone option '{attribute}' is not compatible with '{agent}' resource agent of resource \
         '{resource}'{in_group}"
    );
    Message::new(code::CLONE_INCOMPATIBLE_META_ATTRIBUTES, text)
        .with("attribute", attribute)
        .with("resource_agent", agent)
        .with("resource_id", resource)
        .with("group_id", group)
}

pub fn clone_without_notify(clone: &str) -> Message {
    let text = format!(
        "Hint: the agent acts on notifications, but clone {clone} does not ask for them; 'rhapsody \
         resource meta {clone} notify=true' turns them on"
    );
    Message::new(code::CLONE_WITHOUT_NOTIFY, text).with("clone_id", clone)
}

/// `undo` is a command without the program's name.
pub fn meta_attribute_passed_down(id: &str, owner: &str, setting: &str, undo: &str) -> Message {
    let text = format!("'{id}' keeps {setting} from '{owner}'; to undo that, run 'rhapsody {undo}'");
    Message::new(code::META_ATTRIBUTE_PASSED_DOWN, text).with("resource_id", id).with("setting", setting)
}

pub fn notify_turned_on(clone: &str) -> Message {
    let text =
        format!("Clone {clone} gets notify=true, because its agent replicates nothing without notifications");
    Message::new(code::NOTIFY_TURNED_ON, text).with("clone_id", clone)
}

pub fn redis_notify_turned_off(clone: &str) -> Message {
    let text = format!(
        "without notifications, Redis replicates nothing, and a failover loses all its data; give the clone '{clone}' \
         the option notify=true"
    );
    Message::new(code::NOTIFY_TURNED_OFF, text).with("clone_id", clone)
}

pub fn redis_without_notify(clone: &str) -> Message {
    let text = format!(
        "Without notify=true, Redis replicates nothing, and a failover loses all its data; run 'rhapsody \
         resource meta {clone} notify=true'"
    );
    Message::new(code::CLONE_WITHOUT_NOTIFY, text).with("clone_id", clone)
}

pub fn redis_replica_needs_restart(clone: &str, node: &str) -> Message {
    let text = format!(
        "The replica on {node} follows its primary only after a restart; run 'rhapsody resource restart {clone} {node}'"
    );
    Message::new(code::CLONE_WITHOUT_NOTIFY, text).with("clone_id", clone)
}

pub fn not_a_clone(id: &str) -> Message {
    Message::new(code::NOT_A_CLONE, format!("'{id}' is not a clone resource")).with("resource_id", id)
}

pub fn op_on_clone(clone: &str) -> Message {
    let text = "op settings must be changed on base resource, not the clone";
    Message::new(code::OP_ON_CLONE, text).with("clone_id", clone)
}

// Bundles.

pub fn resource_bundle_already_contains_a_resource(bundle: &str, resource: &str) -> Message {
    let text = format!(
        "bundle '{bundle}' already contains resource '{resource}', a bundle may contain at most one resource"
    );
    Message::new(code::RESOURCE_BUNDLE_ALREADY_CONTAINS_A_RESOURCE, text)
        .with("bundle_id", bundle)
        .with("resource_id", resource)
}

pub fn resource_bundle_unsupported_container_type(bundle: &str, supported: &[&str]) -> Message {
    let text = format!(
        "The container options of bundle '{bundle}' cannot be changed: its container type is none of {}",
        quoted(supported)
    );
    Message::new(code::RESOURCE_BUNDLE_UNSUPPORTED_CONTAINER_TYPE, text)
        .with("bundle_id", bundle)
        .with("supported_container_types", supported)
}

pub fn resource_in_bundle_not_accessible(bundle: &str, resource: &str) -> Message {
    let text = format!(
        "The cluster could not reach resource '{resource}' inside bundle '{bundle}': give the bundle a \
         'control-port' or an 'ip-range-start'"
    );
    Message::new(code::RESOURCE_IN_BUNDLE_NOT_ACCESSIBLE, text)
        .with("bundle_id", bundle)
        .with("inner_resource_id", resource)
}

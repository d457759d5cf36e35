//! Messages about nodes: their names and addresses, adding and removing them, and their attributes in the CIB.

use super::join::HOW_TO_TAKE_BACK;
use super::{as_strs, plural, quoted, reason_only};
use crate::Message;
use crate::code::{self, Code};

// Names and addresses.

pub fn corosync_nodes_missing() -> Message {
    Message::new(code::COROSYNC_NODES_MISSING, "No nodes have been specified")
}

pub fn node_names_duplication(names: &[impl AsRef<str>]) -> Message {
    let text = format!("Node names must be unique, duplicate names: {}", quoted(names));
    Message::new(code::NODE_NAMES_DUPLICATION, text).with("name_list", as_strs(names))
}

pub fn node_names_already_exist(names: &[impl AsRef<str>]) -> Message {
    let noun = plural(names.len(), "name", "names");
    let verb = plural(names.len(), "is", "are");
    let text = format!(
        "Node {noun} {} {verb} already used by existing nodes; use other names, or {HOW_TO_TAKE_BACK}",
        quoted(names)
    );
    Message::new(code::NODE_NAMES_ALREADY_EXIST, text).with("name_list", as_strs(names))
}

pub fn node_addresses_cannot_be_empty(node: &str) -> Message {
    let text = format!("Empty address set for node '{node}', an address cannot be empty");
    Message::new(code::NODE_ADDRESSES_CANNOT_BE_EMPTY, text).with("node_name_list", [node])
}

pub fn node_addresses_duplication(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!("Node addresses must be unique, duplicate addresses: {}", quoted(addresses));
    Message::new(code::NODE_ADDRESSES_DUPLICATION, text).with("address_list", as_strs(addresses))
}

pub fn node_addresses_already_exist(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "Node addresses {} are already used by existing nodes; use other addresses",
        quoted(addresses)
    );
    Message::new(code::NODE_ADDRESSES_ALREADY_EXIST, text).with("address_list", as_strs(addresses))
}

/// As [`node_addresses_already_exist`], for the single address of a remote or guest node.
pub fn node_addresses_already_exist_remote(address: &str) -> Message {
    let text =
        format!("Node address '{address}' is already used by existing nodes; please, use other address");
    Message::new(code::NODE_ADDRESSES_ALREADY_EXIST, text).with("address_list", [address])
}

pub fn node_addresses_unresolvable(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!("Unable to resolve addresses: {}", quoted(addresses));
    Message::new(code::NODE_ADDRESSES_UNRESOLVABLE, text).with("address_list", as_strs(addresses))
}

pub fn using_default_address_for_host(host: &str, address: &str) -> Message {
    let text = format!("No addresses specified for host '{host}', using '{address}'");
    Message::new(code::USING_DEFAULT_ADDRESS_FOR_HOST, text).with("host_name", host).with("address", address)
}

// Unknown nodes.

/// The node is not in the configuration.
pub fn node_not_found(node: &str) -> Message {
    let text = format!("Node '{node}' does not appear to exist in configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node)
}

/// The node is not in the configuration. `kind` says whether a remote or a guest node was expected.
pub fn node_not_found_of_kind(node: &str, kind: &str) -> Message {
    let text = format!("{kind} node '{node}' does not appear to exist in configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node).with("searched_types", [kind])
}

/// The node on which an attribute was to be set does not exist.
pub fn node_not_found_for_attribute(node: &str, attribute: &str) -> Message {
    let text = format!("unable to set attribute {attribute}: there is no node {node} in the configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node).with("attribute", attribute)
}

/// The node on which utilization attributes were to be set does not exist.
pub fn node_not_found_for_utilization(node: &str) -> Message {
    Message::new(code::NODE_NOT_FOUND, format!("Unable to find a node: {node}")).with("node", node)
}

pub fn node_not_found_for_constraint(node: &str) -> Message {
    Message { message: format!("Node '{node}' does not seem to be in the cluster"), ..node_not_found(node) }
}

// Adding, removing and renaming nodes.

/// `left` lists the hosts that were partly set up as nodes and could not be rolled back.
pub fn cluster_node_add_failed(left: &[impl AsRef<str>]) -> Message {
    let text = if left.is_empty() {
        "no node was added; the same command can be repeated".to_owned()
    } else {
        format!("no node was added, but run 'rhapsody cluster destroy' on: {}", as_strs(left).join(", "))
    };
    Message::new(code::CLUSTER_NODE_ADD_FAILED, text).with("nodes_left", as_strs(left))
}

pub fn cannot_remove_all_cluster_nodes() -> Message {
    Message::new(code::CANNOT_REMOVE_ALL_CLUSTER_NODES, "No nodes would be left in the cluster")
}

pub fn node_to_remove_runs_unmanaged(node: &str, resources: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "{} {} on node '{node}' and will not be stopped there, because the node is in maintenance or the \
         cluster does not manage {}: the other nodes would start {0} a second time",
        quoted(resources),
        plural(resources.len(), "runs", "run"),
        plural(resources.len(), "it", "them"),
    );
    Message::new(code::NODE_TO_REMOVE_RUNS_UNMANAGED, text)
        .with("node", node)
        .with("resource_ids", as_strs(resources))
}

pub fn nodes_to_remove_run_alone(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "The cluster runs only on {}: what was changed since the other nodes were stopped would be lost. \
         Start one of those first",
        quoted(nodes)
    );
    Message::new(code::NODES_TO_REMOVE_RUN_ALONE, text).with("node_list", as_strs(nodes))
}

/// `doubt` says why the configurations could not be compared. Without one, the nodes certainly have the newest.
pub fn nodes_to_remove_have_changes(nodes: &[impl AsRef<str>], doubt: Option<&str>) -> Message {
    let harm = match doubt {
        None => {
            format!("The newest configuration is only on {}, and the removal would erase it", quoted(nodes))
        }
        Some(doubt) => {
            format!("Removing {} may erase the newest configuration, because {doubt}", quoted(nodes))
        }
    };
    let text = format!("{harm}. First run 'rhapsody cluster start --all --wait'");
    Message::new(code::NODES_TO_REMOVE_HAVE_CHANGES, text).with("node_list", as_strs(nodes))
}

pub fn nodes_to_remove_unreachable(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "No response from {}, so the cluster's files remain there. Run 'rhapsody cluster destroy' on each \
         before it is used again",
        as_strs(nodes).join(", ")
    );
    Message::new(code::NODES_TO_REMOVE_UNREACHABLE, text).with("node_list", as_strs(nodes))
}

/// None of the remaining nodes is reachable, so the removal cannot be applied anywhere.
pub fn nodes_to_remove_unreachable_as_all_others() -> Message {
    Message::new(code::NODES_TO_REMOVE_UNREACHABLE, "none of the remaining nodes responds")
}

/// `reason` is the error of the node that tried to remove the entry from the CIB.
pub fn node_remove_in_pacemaker_failed(reason: &str) -> Message {
    reason_only(code::NODE_REMOVE_IN_PACEMAKER_FAILED, reason)
}

/// No node could remove the entries from the CIB.
pub fn node_remove_in_pacemaker_failed_everywhere(nodes: &[impl AsRef<str>]) -> Message {
    still_in_cib_message(code::NODE_REMOVE_IN_PACEMAKER_FAILED, nodes)
}

pub fn node_remove_in_pacemaker_skipped(nodes: &[impl AsRef<str>]) -> Message {
    still_in_cib_message(code::NODE_REMOVE_IN_PACEMAKER_SKIPPED, nodes)
}

fn still_in_cib_message(code: Code, nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "the CIB still lists {}; when the cluster runs, remove it with 'rhapsody cluster node clear'",
        as_strs(nodes).join(", ")
    );
    Message::new(code, text).with("node_list_to_remove", as_strs(nodes))
}

/// As [`node_remove_in_pacemaker_skipped`], for a CIB in a file.
pub fn node_remove_in_pacemaker_skipped_not_live(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "The CIB keeps its entry for node{} {}: only a live cluster can remove it",
        plural(nodes.len(), "", "s"),
        quoted(nodes)
    );
    Message::new(code::NODE_REMOVE_IN_PACEMAKER_SKIPPED, text).with("node_list_to_remove", as_strs(nodes))
}

pub fn node_to_clear_is_still_in_cluster(node: &str) -> Message {
    let text = format!("node '{node}' is still in the cluster; remove it before you clear it");
    Message::new(code::NODE_TO_CLEAR_IS_STILL_IN_CLUSTER, text).with("node", node)
}

/// As [`node_to_clear_is_still_in_cluster`], for a node that is also online.
pub fn node_to_clear_is_still_in_cluster_online(node: &str) -> Message {
    let text = format!("node '{node}' is a member of the cluster: stop it and remove it first");
    Message::new(code::NODE_TO_CLEAR_IS_STILL_IN_CLUSTER, text).with("node", node)
}

/// `element` and `id` identify the element that contained the old name, such as an `rsc_location`.
pub fn cib_node_rename_element_updated(element: &str, id: &str, old: &str, new: &str) -> Message {
    let subject = match element {
        "rsc_location" => format!("Location constraint '{id}': node"),
        "fencing-level" => format!("Fencing level '{id}': target"),
        _ => format!("Rule '{id}': #uname expression"),
    };
    Message::new(code::CIB_NODE_RENAME_ELEMENT_UPDATED, format!("{subject} updated from '{old}' to '{new}'"))
        .with("element_type", element)
        .with("element_id", id)
        .with("old_name", old)
        .with("new_name", new)
}

pub fn cib_node_rename_no_change() -> Message {
    Message::new(code::CIB_NODE_RENAME_NO_CHANGE, "No CIB configuration changes needed for node rename")
}

// Node attributes.

pub fn attribute_does_not_exist(attribute: &str, node: &str) -> Message {
    let text = format!("attribute: '{attribute}' doesn't exist for node: '{node}'");
    Message::new(code::ATTRIBUTE_DOES_NOT_EXIST, text).with("attribute", attribute).with("node", node)
}

pub fn invalid_utilization(name: &str, value: &str) -> Message {
    let text = format!("Value of utilization attribute must be integer: '{name}={value}'");
    Message::new(code::INVALID_UTILIZATION, text).with("option_name", name).with("option_value", value)
}

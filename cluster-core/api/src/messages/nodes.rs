//! Messages about nodes: their names and addresses, adding and removing them, and their attributes in the CIB.

use super::{list, listed, plural, quoted};
use crate::Message;
use crate::code::{self, Code};

// Names and addresses.

pub fn corosync_nodes_missing() -> Message {
    Message::new(code::COROSYNC_NODES_MISSING, "No nodes have been specified")
}

pub fn node_names_duplication(names: &[impl AsRef<str>]) -> Message {
    let text = format!("Node names must be unique, duplicate names: {}", quoted(names));
    Message::new(code::NODE_NAMES_DUPLICATION, text).with("name_list", list(names))
}

pub fn node_names_already_exist(names: &[impl AsRef<str>]) -> Message {
    let s = plural(names.len(), "", "s");
    let are = plural(names.len(), "is", "are");
    let text =
        format!("Node name{s} {} {are} already used by existing nodes; use other names", quoted(names));
    Message::new(code::NODE_NAMES_ALREADY_EXIST, text).with("name_list", list(names))
}

pub fn node_addresses_cannot_be_empty(node: &str) -> Message {
    let text = format!("Empty address set for node '{node}', an address cannot be empty");
    Message::new(code::NODE_ADDRESSES_CANNOT_BE_EMPTY, text).with("node_name_list", [node])
}

pub fn node_addresses_duplication(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!("Node addresses must be unique, duplicate addresses: {}", quoted(addresses));
    Message::new(code::NODE_ADDRESSES_DUPLICATION, text).with("address_list", list(addresses))
}

pub fn node_addresses_already_exist(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "Node addresses {} are already used by existing nodes; use other addresses",
        quoted(addresses)
    );
    Message::new(code::NODE_ADDRESSES_ALREADY_EXIST, text).with("address_list", list(addresses))
}

/// As [`node_addresses_already_exist`], for the single address of a remote or guest node.
pub fn node_addresses_already_exist_remote(address: &str) -> Message {
    let text =
        format!("Node address '{address}' is already used by existing nodes; please, use other address");
    Message::new(code::NODE_ADDRESSES_ALREADY_EXIST, text).with("address_list", [address])
}

pub fn node_addresses_unresolvable(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!("Unable to resolve addresses: {}", quoted(addresses));
    Message::new(code::NODE_ADDRESSES_UNRESOLVABLE, text).with("address_list", list(addresses))
}

pub fn using_default_address_for_host(host: &str, address: &str) -> Message {
    let text = format!("No addresses specified for host '{host}', using '{address}'");
    Message::new(code::USING_DEFAULT_ADDRESS_FOR_HOST, text).with("host_name", host).with("address", address)
}

// Adding and removing nodes.

pub fn cluster_destroy_started(hosts: &[impl AsRef<str>]) -> Message {
    let text = format!("Destroying cluster on hosts: {}...", listed(hosts));
    Message::new(code::CLUSTER_DESTROY_STARTED, text).with("host_name_list", list(hosts))
}

pub fn files_distribution_started(files: &[impl AsRef<str>], nodes: &[impl AsRef<str>]) -> Message {
    Message::new(code::FILES_DISTRIBUTION_STARTED, format!("Sending {} to {}", listed(files), listed(nodes)))
        .with("file_list", list(files))
        .with("node_list", list(nodes))
}

/// The local node cannot read the file that it must send.
pub fn file_distribution_error_unreadable(path: &str, reason: &str) -> Message {
    Message::new(code::FILE_DISTRIBUTION_ERROR, format!("Unable to read {path}: {reason}"))
        .with("file_path", path)
        .with("reason", reason)
}

/// `left` lists the hosts that were partly set up as nodes and could not be rolled back.
pub fn cluster_node_add_failed(left: &[impl AsRef<str>]) -> Message {
    let text = if left.is_empty() {
        "no node was added; the same command can be repeated".to_owned()
    } else {
        format!("no node was added, but run 'rhapsody cluster destroy' on: {}", list(left).join(", "))
    };
    Message::new(code::CLUSTER_NODE_ADD_FAILED, text).with("nodes_left", list(left))
}

pub fn cannot_remove_all_cluster_nodes() -> Message {
    Message::new(code::CANNOT_REMOVE_ALL_CLUSTER_NODES, "No nodes would be left in the cluster")
}

pub fn node_to_remove_runs_unmanaged(node: &str, resources: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "{} {} on node '{node}' and will not be stopped there, for the node is in maintenance or the \
         cluster does not manage {}: the other nodes would start {0} a second time",
        quoted(resources),
        plural(resources.len(), "runs", "run"),
        plural(resources.len(), "it", "them"),
    );
    Message::new(code::NODE_TO_REMOVE_RUNS_UNMANAGED, text)
        .with("node", node)
        .with("resource_ids", list(resources))
}

pub fn nodes_to_remove_run_alone(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "The cluster runs only on {}: what was changed since the other nodes were stopped would be lost. \
         Start one of those first",
        quoted(nodes)
    );
    Message::new(code::NODES_TO_REMOVE_RUN_ALONE, text).with("node_list", list(nodes))
}

pub fn nodes_to_remove_unreachable(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "No answer from {}, so the cluster's files remain there. Run 'rhapsody cluster destroy' on each \
         before it is used again",
        list(nodes).join(", ")
    );
    Message::new(code::NODES_TO_REMOVE_UNREACHABLE, text).with("node_list", list(nodes))
}

/// None of the remaining nodes is reachable, so the removal cannot be applied anywhere.
pub fn nodes_to_remove_unreachable_as_all_others() -> Message {
    Message::new(code::NODES_TO_REMOVE_UNREACHABLE, "none of the nodes that stay answers")
}

/// `reason` is the error of the node that tried to remove the entry from the CIB.
pub fn node_remove_in_pacemaker_failed(reason: &str) -> Message {
    Message::new(code::NODE_REMOVE_IN_PACEMAKER_FAILED, reason).with("reason", reason)
}

/// No node could remove the entries from the CIB.
pub fn node_remove_in_pacemaker_failed_everywhere(nodes: &[impl AsRef<str>]) -> Message {
    still_in_cib(code::NODE_REMOVE_IN_PACEMAKER_FAILED, nodes)
}

pub fn node_remove_in_pacemaker_skipped(nodes: &[impl AsRef<str>]) -> Message {
    still_in_cib(code::NODE_REMOVE_IN_PACEMAKER_SKIPPED, nodes)
}

fn still_in_cib(code: Code, nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "the CIB still lists {}; when the cluster runs, remove it with 'rhapsody cluster node clear'",
        list(nodes).join(", ")
    );
    Message::new(code, text).with("node_list_to_remove", list(nodes))
}

/// As [`node_remove_in_pacemaker_skipped`], for a CIB in a file.
pub fn node_remove_in_pacemaker_skipped_not_live(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "The CIB keeps its entry for node{} {}: only a live cluster can remove it",
        plural(nodes.len(), "", "s"),
        quoted(nodes)
    );
    Message::new(code::NODE_REMOVE_IN_PACEMAKER_SKIPPED, text).with("node_list_to_remove", list(nodes))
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
    let what = match element {
        "rsc_location" => format!("Location constraint '{id}': node"),
        "fencing-level" => format!("Fencing level '{id}': target"),
        _ => format!("Rule '{id}': #uname expression"),
    };
    Message::new(code::CIB_NODE_RENAME_ELEMENT_UPDATED, format!("{what} updated from '{old}' to '{new}'"))
        .with("element_type", element)
        .with("element_id", id)
        .with("old_name", old)
        .with("new_name", new)
}

pub fn cib_node_rename_no_change() -> Message {
    Message::new(code::CIB_NODE_RENAME_NO_CHANGE, "No CIB configuration changes needed for node rename")
}

// Remote and guest nodes.

pub fn corosync_node_conflict_check_skipped() -> Message {
    let text = "Without a live cluster, the name and address are not compared with the nodes in \
                corosync.conf";
    Message::new(code::COROSYNC_NODE_CONFLICT_CHECK_SKIPPED, text)
}

/// The reason why no files are sent to a node and no services are started there.
fn skip_reason(live: bool) -> &'static str {
    if live { "only the configuration was changed" } else { "the command works on a file" }
}

/// `live` is true if the step was skipped on a live cluster, and false if the command works on a file.
pub fn files_distribution_skipped(files: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Copy {} to {} yourself: {reason}", quoted(files), quoted(nodes));
    Message::new(code::FILES_DISTRIBUTION_SKIPPED, text)
        .with("reason", reason)
        .with("file_list", files)
        .with("node_list", list(nodes))
}

/// `live`: as for [`files_distribution_skipped`].
pub fn files_remove_from_nodes_skipped(files: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Delete {} from {} yourself: {reason}", quoted(files), quoted(nodes));
    Message::new(code::FILES_REMOVE_FROM_NODES_SKIPPED, text)
        .with("reason", reason)
        .with("file_list", files)
        .with("node_list", list(nodes))
}

/// `live`: as for [`files_distribution_skipped`].
pub fn service_commands_on_nodes_skipped(actions: &[&str], nodes: &[impl AsRef<str>], live: bool) -> Message {
    let reason = skip_reason(live);
    let text = format!("Run {} on {} yourself: {reason}", quoted(actions), quoted(nodes));
    Message::new(code::SERVICE_COMMANDS_ON_NODES_SKIPPED, text)
        .with("reason", reason)
        .with("action_list", actions)
        .with("node_list", list(nodes))
}

pub fn resource_is_guest_node_already(resource: &str) -> Message {
    let text = format!("the resource '{resource}' is already a guest node");
    Message::new(code::RESOURCE_IS_GUEST_NODE_ALREADY, text).with("resource_id", resource)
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

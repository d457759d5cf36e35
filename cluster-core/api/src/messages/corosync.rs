//! Messages about corosync.conf: its options, links and quorum device, and its distribution to the nodes.

use super::{list, listed, plural, quoted};
use crate::Message;
use crate::code::{self, Code};
use std::collections::BTreeMap;

pub fn parse_error_corosync_conf(reason: &str) -> Message {
    Message::new(code::PARSE_ERROR_COROSYNC_CONF, reason).with("reason", reason)
}

/// As [`parse_error_corosync_conf`], with the path of the file.
pub fn parse_error_corosync_conf_file(path: &str, reason: &str) -> Message {
    Message::new(code::PARSE_ERROR_COROSYNC_CONF, format!("Unable to parse {path}: {reason}"))
        .with("file_path", path)
        .with("reason", reason)
}

pub fn unable_to_read_corosync_config(path: &str, reason: &str) -> Message {
    Message::new(code::UNABLE_TO_READ_COROSYNC_CONFIG, format!("Unable to read {path}: {reason}"))
        .with("file_path", path)
        .with("reason", reason)
}

pub fn corosync_config_unsupported_transport(actual: &str, supported: &[&str]) -> Message {
    let text = format!(
        "Transport '{actual}' currently configured in corosync.conf is unsupported. \
         Supported transport types are: {}",
        quoted(supported)
    );
    Message::new(code::COROSYNC_CONFIG_UNSUPPORTED_TRANSPORT, text)
        .with("actual_transport", actual)
        .with("supported_transport_types", supported)
}

pub fn corosync_config_missing_ids_of_nodes() -> Message {
    let text = "corosync.conf has a node without an ID; add a nodeid to each node there";
    Message::new(code::COROSYNC_CONFIG_MISSING_IDS_OF_NODES, text)
}

pub fn corosync_config_missing_names_of_nodes() -> Message {
    let text = "corosync.conf has a node without a name; add a name to each node there";
    Message::new(code::COROSYNC_CONFIG_MISSING_NAMES_OF_NODES, text).with("fatal", true)
}

pub fn corosync_cluster_name_invalid_for_gfs2(name: &str, max_length: usize) -> Message {
    let characters = "a-z A-Z 0-9 _-";
    let text = format!(
        "GFS2 cannot be mounted in a cluster named '{name}': it allows up to {max_length} characters out \
         of {characters}. Without GFS2 the name does no harm"
    );
    Message::new(code::COROSYNC_CLUSTER_NAME_INVALID_FOR_GFS2, text)
        .with("cluster_name", name)
        .with("max_length", max_length)
        .with("allowed_characters", characters)
}

pub fn cluster_uuid_already_set() -> Message {
    Message::new(code::CLUSTER_UUID_ALREADY_SET, "Cluster UUID has already been set")
}

/// `kind` names the group of options that only other transports support.
pub fn corosync_transport_unsupported_options(kind: &str, actual: &str, required: &[&str]) -> Message {
    let text = format!(
        "The {actual} transport does not support '{kind}' options, use {} transport",
        quoted(required)
    );
    Message::new(code::COROSYNC_TRANSPORT_UNSUPPORTED_OPTIONS, text)
        .with("option_type", kind)
        .with("actual_transport", actual)
        .with("required_transports", required)
}

/// `line` is `None` if the problem is a missing setting.
pub fn corosync_config_invalid(line: Option<usize>, reason: &str) -> Message {
    in_corosync_conf(code::COROSYNC_CONFIG_INVALID, line, reason)
}

pub fn corosync_config_doubtful(line: Option<usize>, reason: &str) -> Message {
    in_corosync_conf(code::COROSYNC_CONFIG_DOUBTFUL, line, reason)
}

fn in_corosync_conf(code: Code, line: Option<usize>, reason: &str) -> Message {
    let line_suffix = line.map(|line| format!(" line {line}")).unwrap_or_default();
    Message::new(code, format!("corosync.conf{line_suffix}: {reason}"))
        .with("line_number", line)
        .with("reason", reason)
}

/// The file is invalid, so it was not sent to any node.
pub fn corosync_config_invalid_not_sent(reason: &str) -> Message {
    Message::new(code::COROSYNC_CONFIG_INVALID, format!("nothing was changed: {reason}"))
        .with("reason", reason)
}

pub fn corosync_config_changed_meanwhile() -> Message {
    let text = "corosync.conf was changed concurrently; start again from the current file";
    Message::new(code::COROSYNC_CONFIG_CHANGED_MEANWHILE, text)
}

pub fn corosync_config_other_nodes() -> Message {
    let text = "use 'cluster node add', 'remove' or 'rename-corosync' to change the nodes: editing \
                corosync.conf is not enough";
    Message::new(code::COROSYNC_CONFIG_OTHER_NODES, text)
}

pub fn corosync_config_no_nodes() -> Message {
    let text = "no nodes were found yet; start the cluster on all of them first";
    Message::new(code::COROSYNC_CONFIG_NO_NODES, text)
}

pub fn corosync_config_lists_nodes() -> Message {
    let text = "corosync.conf lists its nodes already, nothing was changed";
    Message::new(code::COROSYNC_CONFIG_LISTS_NODES, text)
}

pub fn corosync_config_written() -> Message {
    let text = "corosync.conf was written on this node; the others get it when the cluster runs";
    Message::new(code::COROSYNC_CONFIG_WRITTEN, text)
}

pub fn invalid_authkey(actual: usize, min: usize, max: usize) -> Message {
    Message::new(code::INVALID_AUTHKEY, format!("an authkey has {min} to {max} bytes, this one has {actual}"))
        .with("actual_length", actual)
        .with("min_length", min)
        .with("max_length", max)
}

// Links.

pub fn corosync_too_many_links_options(options: usize, links: usize) -> Message {
    let text = format!("Options are given for {options} links, but the nodes have addresses for {links}");
    Message::new(code::COROSYNC_TOO_MANY_LINKS_OPTIONS, text)
        .with("links_options_count", options)
        .with("links_count", links)
}

pub fn corosync_link_number_duplication(numbers: &[impl AsRef<str>]) -> Message {
    let text = format!("Link numbers must be unique, duplicate link numbers: {}", quoted(numbers));
    Message::new(code::COROSYNC_LINK_NUMBER_DUPLICATION, text).with("link_number_list", list(numbers))
}

pub fn corosync_link_already_exists_cannot_add(number: &str) -> Message {
    let text = format!("Cannot add link '{number}', it already exists");
    Message::new(code::COROSYNC_LINK_ALREADY_EXISTS_CANNOT_ADD, text).with("link_number", number)
}

pub fn corosync_link_does_not_exist_cannot_remove(
    numbers: &[impl AsRef<str>],
    existing: &[impl AsRef<str>],
) -> Message {
    let s = plural(numbers.len(), "", "s");
    let text = format!(
        "Cannot remove non-existent link{s} {}, existing links: {}",
        quoted(numbers),
        quoted(existing)
    );
    Message::new(code::COROSYNC_LINK_DOES_NOT_EXIST_CANNOT_REMOVE, text)
        .with("link_list", list(numbers))
        .with("existing_link_list", list(existing))
}

pub fn corosync_link_does_not_exist_cannot_update(number: &str, existing: &[impl AsRef<str>]) -> Message {
    let text =
        format!("Cannot set options for non-existent link '{number}', existing links: {}", quoted(existing));
    Message::new(code::COROSYNC_LINK_DOES_NOT_EXIST_CANNOT_UPDATE, text)
        .with("link_number", number)
        .with("existing_link_list", list(existing))
}

pub fn corosync_cannot_add_remove_links_bad_transport(actual: &str, add: bool) -> Message {
    let verb = if add { "adding" } else { "removing" };
    let text = format!("Cluster is using {actual} transport which does not support {verb} links");
    Message::new(code::COROSYNC_CANNOT_ADD_REMOVE_LINKS_BAD_TRANSPORT, text)
        .with("actual_transport", actual)
        .with("add_or_not_remove", add)
}

/// `change` is the number of links to add or remove, and `new` is the resulting number.
pub fn corosync_cannot_add_remove_links_too_many_few_links(
    change: usize,
    new: usize,
    limit: usize,
    add: bool,
) -> Message {
    let links = |count: usize| match count {
        0 => "no links".to_owned(),
        1 => "1 link".to_owned(),
        count => format!("{count} links"),
    };
    let (verb, comparison) = if add { ("add", "more") } else { ("remove", "less") };
    let text = format!(
        "Cannot {verb} {}, there would be {} defined which is {comparison} than allowed number of {}",
        links(change),
        links(new),
        links(limit)
    );
    Message::new(code::COROSYNC_CANNOT_ADD_REMOVE_LINKS_TOO_MANY_FEW_LINKS, text)
        .with("links_change_count", change)
        .with("links_new_count", new)
        .with("links_limit_count", limit)
        .with("add_or_not_remove", add)
}

/// `expected` is the address family of the link: `IPv4` or `IPv6`.
pub fn corosync_address_ip_version_wrong_for_link(address: &str, expected: &str, link: &str) -> Message {
    let text = format!(
        "Address '{address}' cannot be used in link '{link}' because the link uses {expected} addresses"
    );
    Message::new(code::COROSYNC_ADDRESS_IP_VERSION_WRONG_FOR_LINK, text)
        .with("address", address)
        .with("expected_address_type", expected)
        .with("link_number", link)
}

pub fn corosync_ip_version_mismatch_in_links(links: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "All addresses of a link must be IPv4, or all IPv6; they are mixed on link(s): {}",
        quoted(links)
    );
    Message::new(code::COROSYNC_IP_VERSION_MISMATCH_IN_LINKS, text).with("link_numbers", list(links))
}

/// `min` and `max` bound the number of addresses of a node.
pub fn corosync_bad_node_addresses_count(node: &str, actual: usize, min: usize, max: usize) -> Message {
    let addresses = |count| format!("{count} {}", plural(count, "address", "addresses"));
    let allowed =
        if min == max { addresses(max) } else { format!("At least {min} and at most {}", addresses(max)) };
    let text =
        format!("{allowed} must be specified for a node, {} specified for node '{node}'", addresses(actual));
    Message::new(code::COROSYNC_BAD_NODE_ADDRESSES_COUNT, text)
        .with("actual_count", actual)
        .with("min_count", min)
        .with("max_count", max)
        .with("node_name", node)
}

/// `counts` has each node with its number of addresses.
pub fn corosync_node_address_count_mismatch(counts: &[(&str, usize)]) -> Message {
    let mut by_count: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
    for (node, count) in counts {
        by_count.entry(*count).or_default().push(node);
    }
    let groups = by_count.iter().map(|(count, nodes)| {
        let node = plural(nodes.len(), "node", "nodes");
        let have = plural(nodes.len(), "has", "have");
        format!("{node} {} {have} {count} {}", quoted(nodes), plural(*count, "address", "addresses"))
    });
    let groups: Vec<String> = groups.collect();
    let text = format!("All nodes must have the same number of addresses; {}", groups.join("; "));
    let counts: BTreeMap<&str, usize> = counts.iter().copied().collect();
    Message::new(code::COROSYNC_NODE_ADDRESS_COUNT_MISMATCH, text).with("node_addr_count", counts)
}

// The quorum device.

/// No command reports this. It exists for programs written against 0.1.0.
pub fn qdevice_not_built() -> Message {
    let text = "Quorum devices are not built yet: its votes would never come, and the loss of a node could stop the \
                cluster. Add a third node instead";
    Message::new(code::QDEVICE_NOT_BUILT, text)
}

pub fn qdevice_already_defined() -> Message {
    Message::new(code::QDEVICE_ALREADY_DEFINED, "quorum device is already defined")
}

pub fn qdevice_not_defined() -> Message {
    Message::new(code::QDEVICE_NOT_DEFINED, "no quorum device is defined in this cluster")
}

pub fn corosync_options_incompatible_with_qdevice(options: &[impl AsRef<str>]) -> Message {
    let text =
        format!("These options cannot be set when the cluster uses a quorum device: {}", quoted(options));
    Message::new(code::COROSYNC_OPTIONS_INCOMPATIBLE_WITH_QDEVICE, text).with("options", list(options))
}

pub fn corosync_quorum_heuristics_enabled_with_no_exec() -> Message {
    let text = "The heuristics have no effect without an exec_NAME option";
    Message::new(code::COROSYNC_QUORUM_HEURISTICS_ENABLED_WITH_NO_EXEC, text)
}

// Distribution to the nodes.

/// `changes` are the settings that running members cannot adopt one after another.
pub fn corosync_not_running_check_finished_running(
    changes: &[impl AsRef<str>],
    running: &[impl AsRef<str>],
) -> Message {
    let text = format!(
        "The cluster must be stopped to change {}, but it runs on: {}; \
         stop it with 'rhapsody cluster stop --all'",
        list(changes).join(", "),
        listed(running)
    );
    Message::new(code::COROSYNC_NOT_RUNNING_CHECK_FINISHED_RUNNING, text)
        .with("changes", list(changes))
        .with("node_list", list(running))
}

/// The node has a newer file than `host`, where the change is made.
pub fn corosync_config_differs_newer(host: &str) -> Message {
    let text = format!(
        "this node has a newer corosync.conf than {host}; \
         run 'rhapsody cluster sync corosync' on it, then repeat the command"
    );
    Message::new(code::COROSYNC_CONFIG_DIFFERS, text).with("host", host)
}

/// The node's file differs from that of `host`, and neither is newer.
pub fn corosync_config_differs(host: &str) -> Message {
    let text = format!(
        "corosync.conf differs between this node and {host}; run 'rhapsody cluster sync corosync' on the \
         node that has the right one, then repeat the command"
    );
    Message::new(code::COROSYNC_CONFIG_DIFFERS, text).with("host", host)
}

/// The node received another file while this change was being distributed, and keeps that file.
pub fn corosync_config_differs_meanwhile(reason: &str) -> Message {
    unable_to_set(code::COROSYNC_CONFIG_DIFFERS, reason)
}

pub fn corosync_config_distribution_started() -> Message {
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_STARTED, "Sending updated corosync.conf to nodes...")
}

pub fn corosync_config_accepted_by_node() -> Message {
    Message::new(code::COROSYNC_CONFIG_ACCEPTED_BY_NODE, "Succeeded")
}

pub fn corosync_config_distribution_node_error(reason: &str) -> Message {
    unable_to_set(code::COROSYNC_CONFIG_DISTRIBUTION_NODE_ERROR, reason)
}

fn unable_to_set(code: Code, reason: &str) -> Message {
    Message::new(code, format!("Unable to set corosync config: {reason}")).with("reason", reason)
}

/// As [`corosync_config_distribution_node_error`], for the local node.
pub fn corosync_config_distribution_node_error_here(reason: &str) -> Message {
    let text = format!("Unable to write corosync.conf: {reason}");
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_NODE_ERROR, text).with("reason", reason)
}

pub fn corosync_config_distribution_failed() -> Message {
    let text = "nothing was changed: no node took the new corosync.conf";
    Message::new(code::COROSYNC_CONFIG_DISTRIBUTION_FAILED, text)
}

/// The nodes that accepted the file were rolled back, except those in `not_rolled_back`. `destroyed` lists the nodes on
/// which the command had already destroyed the cluster.
pub fn corosync_config_distribution_failed_given_back(
    destroyed: &[String],
    not_rolled_back: &[String],
) -> Message {
    rolled_back(code::COROSYNC_CONFIG_DISTRIBUTION_FAILED, destroyed, not_rolled_back)
}

pub fn corosync_config_leaves_out_members(nodes: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "corosync.conf does not list {}, where the cluster runs; stop it there first, or correct the \
         file and use 'rhapsody cluster node remove'",
        quoted(nodes)
    );
    Message::new(code::COROSYNC_CONFIG_LEAVES_OUT_MEMBERS, text).with("node_list", list(nodes))
}

pub fn corosync_config_reloaded() -> Message {
    Message::new(code::COROSYNC_CONFIG_RELOADED, "Corosync configuration reloaded")
}

pub fn corosync_config_too_few_nodes(reached: &[impl AsRef<str>]) -> Message {
    let text = format!(
        "corosync.conf is not changed: only {} would get it, and the other nodes may have quorum with a \
         different file. Bring more of them up, or remove those that will not return with 'rhapsody \
         cluster node remove'",
        quoted(reached)
    );
    Message::new(code::COROSYNC_CONFIG_TOO_FEW_NODES, text).with("node_list", list(reached))
}

pub fn corosync_config_reload_error(reason: &str) -> Message {
    let text = format!("Unable to reload corosync configuration: {reason}");
    Message::new(code::COROSYNC_CONFIG_RELOAD_ERROR, text).with("reason", reason)
}

pub fn corosync_config_reload_not_possible() -> Message {
    let text = "the new corosync.conf is on the nodes, but the running cluster has not taken it; \
                repeat with 'rhapsody cluster reload corosync', otherwise it is taken at the next start of the whole cluster";
    Message::new(code::COROSYNC_CONFIG_RELOAD_NOT_POSSIBLE, text)
}

/// As [`corosync_config_distribution_failed_given_back`], when the running cluster did not reload the file.
pub fn corosync_config_reload_not_possible_given_back(
    destroyed: &[String],
    not_rolled_back: &[String],
) -> Message {
    rolled_back(code::COROSYNC_CONFIG_RELOAD_NOT_POSSIBLE, destroyed, not_rolled_back)
}

fn rolled_back(code: Code, destroyed: &[String], not_rolled_back: &[String]) -> Message {
    let text = if !not_rolled_back.is_empty() {
        format!(
            "these nodes have the new corosync.conf, all others the old one: {}; \
             repeat the command, or run 'rhapsody cluster sync corosync' where the right one is",
            not_rolled_back.join(", ")
        )
    } else {
        let outcome = if destroyed.is_empty() {
            "nothing was changed".to_owned()
        } else {
            format!(
                "the cluster was destroyed on {}, but still counts it as a node, repeat the command",
                destroyed.join(", ")
            )
        };
        format!("{outcome}: the nodes that took the new corosync.conf have the old one again")
    };
    Message::new(code, text).with("nodes_destroyed", destroyed).with("nodes_left", not_rolled_back)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_use_singular_and_plural_correctly() {
        let count = |actual, min, max| corosync_bad_node_addresses_count("n", actual, min, max).message;
        assert_eq!(
            count(0, 1, 1),
            "1 address must be specified for a node, 0 addresses specified for node 'n'"
        );
        assert_eq!(
            count(9, 1, 8),
            "At least 1 and at most 8 addresses must be specified for a node, 9 addresses specified for node 'n'"
        );
        let links = |change, new, limit, add| {
            corosync_cannot_add_remove_links_too_many_few_links(change, new, limit, add).message
        };
        assert_eq!(
            links(1, 9, 8, true),
            "Cannot add 1 link, there would be 9 links defined which is more than allowed number of 8 links"
        );
        assert_eq!(
            links(2, 0, 1, false),
            "Cannot remove 2 links, there would be no links defined which is less than allowed number of 1 link"
        );
        let mismatch = corosync_node_address_count_mismatch(&[("b", 2), ("c", 1), ("a", 2)]);
        assert_eq!(
            mismatch.message,
            "All nodes must have the same number of addresses; \
             node 'c' has 1 address; nodes 'a', 'b' have 2 addresses"
        );
        assert_eq!(mismatch.payload["node_addr_count"]["c"], 1);
    }
}

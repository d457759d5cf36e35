//! Messages about the links in corosync.conf, and about the addresses of nodes on them.

use super::{as_strs, plural, quoted};
use crate::Message;
use crate::code;
use std::collections::BTreeMap;

pub fn corosync_too_many_links_options(options: usize, links: usize) -> Message {
    let text = format!("Options are given for {options} links, but the nodes have addresses for {links}");
    Message::new(code::COROSYNC_TOO_MANY_LINKS_OPTIONS, text)
        .with("links_options_count", options)
        .with("links_count", links)
}

pub fn corosync_link_number_duplication(numbers: &[impl AsRef<str>]) -> Message {
    let text = format!("Link numbers must be unique, duplicate link numbers: {}", quoted(numbers));
    Message::new(code::COROSYNC_LINK_NUMBER_DUPLICATION, text).with("link_number_list", as_strs(numbers))
}

pub fn corosync_link_already_exists_cannot_add(number: &str) -> Message {
    let text = format!("Cannot add link '{number}', it already exists");
    Message::new(code::COROSYNC_LINK_ALREADY_EXISTS_CANNOT_ADD, text).with("link_number", number)
}

pub fn corosync_link_does_not_exist_cannot_remove(
    numbers: &[impl AsRef<str>],
    existing: &[impl AsRef<str>],
) -> Message {
    let links = plural(numbers.len(), "link", "links");
    let text = format!(
        "Cannot remove non-existent {links} {}, existing links: {}",
        quoted(numbers),
        quoted(existing)
    );
    Message::new(code::COROSYNC_LINK_DOES_NOT_EXIST_CANNOT_REMOVE, text)
        .with("link_list", as_strs(numbers))
        .with("existing_link_list", as_strs(existing))
}

pub fn corosync_link_does_not_exist_cannot_update(number: &str, existing: &[impl AsRef<str>]) -> Message {
    let text =
        format!("Cannot set options for non-existent link '{number}', existing links: {}", quoted(existing));
    Message::new(code::COROSYNC_LINK_DOES_NOT_EXIST_CANNOT_UPDATE, text)
        .with("link_number", number)
        .with("existing_link_list", as_strs(existing))
}

/// `add` is true if a link was to be added, and false if one was to be removed.
pub fn corosync_cannot_add_remove_links_bad_transport(actual: &str, add: bool) -> Message {
    let verb = if add { "adding" } else { "removing" };
    let text = format!("Cluster is using {actual} transport which does not support {verb} links");
    Message::new(code::COROSYNC_CANNOT_ADD_REMOVE_LINKS_BAD_TRANSPORT, text)
        .with("actual_transport", actual)
        .with("add_or_not_remove", add)
}

/// `change` is the number of links to add (if `add` is true) or to remove, and `new` is the resulting number.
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

// Addresses.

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
    Message::new(code::COROSYNC_IP_VERSION_MISMATCH_IN_LINKS, text).with("link_numbers", as_strs(links))
}

/// `min` and `max` bound the number of addresses of a node.
pub fn corosync_bad_node_addresses_count(node: &str, actual: usize, min: usize, max: usize) -> Message {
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
    let mut groups = Vec::new();
    for (count, nodes) in by_count {
        let (noun, verb) = if nodes.len() == 1 { ("node", "has") } else { ("nodes", "have") };
        groups.push(format!("{noun} {} {verb} {}", quoted(nodes), addresses(count)));
    }
    let text = format!("All nodes must have the same number of addresses; {}", groups.join("; "));
    let counts: BTreeMap<&str, usize> = counts.iter().copied().collect();
    Message::new(code::COROSYNC_NODE_ADDRESS_COUNT_MISMATCH, text).with("node_addr_count", counts)
}

/// Formats a count as "1 address" or "2 addresses".
fn addresses(count: usize) -> String {
    format!("{count} {}", plural(count, "address", "addresses"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_of_addresses_agree_in_number() {
        let count = |actual, min, max| corosync_bad_node_addresses_count("n", actual, min, max).message;
        assert_eq!(
            count(0, 1, 1),
            "1 address must be specified for a node, 0 addresses specified for node 'n'"
        );
        assert_eq!(
            count(9, 1, 8),
            "At least 1 and at most 8 addresses must be specified for a node, 9 addresses specified for \
             node 'n'"
        );
    }

    #[test]
    fn counts_of_links_agree_in_number() {
        let links = |change, new, limit, add| {
            corosync_cannot_add_remove_links_too_many_few_links(change, new, limit, add).message
        };
        assert_eq!(
            links(1, 9, 8, true),
            "Cannot add 1 link, there would be 9 links defined which is more than allowed number of 8 links"
        );
        assert_eq!(
            links(2, 0, 1, false),
            "Cannot remove 2 links, there would be no links defined which is less than allowed number of \
             1 link"
        );
    }

    #[test]
    fn nodes_are_grouped_by_their_number_of_addresses() {
        let mismatch = corosync_node_address_count_mismatch(&[("b", 2), ("c", 1), ("a", 2)]);
        assert_eq!(
            mismatch.message,
            "All nodes must have the same number of addresses; \
             node 'c' has 1 address; nodes 'a', 'b' have 2 addresses"
        );
        assert_eq!(mismatch.payload["node_addr_count"]["c"], 1);
    }
}

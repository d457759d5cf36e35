//! Checks the node addresses of one link against the nodes and the other addresses in corosync.conf.

use super::config::Node;
use super::setup_nodes::{LinkAddresses, check_ip_versions, check_resolvable};
use crate::conf::ConfWork;
use crate::options::{FORBIDDEN, Options};
use crate::values::repeated;
use rhapsody_conf::{Section, Transport};
use rhapsody_reports::messages;

/// Checks the addresses `given`, by node name, for the link `number`.
pub(super) fn check_addresses(
    work: &mut ConfWork<'_>,
    nodes: &[Node],
    number: &str,
    given: &Options,
    transport: Transport,
    force: bool,
) {
    for name in given.keys().filter(|name| !nodes.iter().any(|node| node.name == **name)) {
        work.reports.error(messages::node_not_found(name));
    }
    for (name, address) in given {
        if address.is_empty() {
            work.reports.error(messages::node_addresses_cannot_be_empty(name));
        } else if !Section::can_hold(address) {
            work.reports.error(messages::option_cannot_contain("node address", address, FORBIDDEN));
        }
    }
    check_unique(work, nodes, number, given);
    check_resolvable(given.values(), force, work.env, &mut work.reports);
    let addresses_after_change =
        nodes.iter().filter_map(|node| given.get(&node.name).or_else(|| address_on_link(node, number)));
    let link = LinkAddresses {
        number: number.to_owned(),
        addresses: addresses_after_change.map(String::as_str).collect(),
    };
    let ip_version = work.conf.get("totem", "ip_version");
    check_ip_versions(std::iter::once(link), Some(transport), ip_version, &mut work.reports);
}

/// Reports the nodes that would have no address on a new link.
pub(super) fn check_all_nodes_given(work: &mut ConfWork<'_>, nodes: &[Node], given: &Options) {
    for node in nodes.iter().filter(|node| !given.contains_key(&node.name)) {
        let (actual, required) = (0, 1);
        work.reports
            .error(messages::corosync_bad_node_addresses_count(&node.name, actual, required, required));
    }
}

fn address_on_link<'a>(node: &'a Node, number: &str) -> Option<&'a String> {
    node.addrs.iter().find(|address| address.link == number).map(|address| &address.addr)
}

/// Reports given addresses that would occur twice. Duplicates among the other addresses are ignored.
fn check_unique(work: &mut ConfWork<'_>, nodes: &[Node], number: &str, given: &Options) {
    let unchanged = nodes.iter().flat_map(|node| {
        let replaced = given.contains_key(&node.name);
        node.addrs.iter().filter(move |address| !(replaced && address.link == number))
    });
    let resulting = unchanged.map(|address| address.addr.as_str()).chain(given.values().map(String::as_str));
    let mut duplicates = repeated(resulting.filter(|address| !address.is_empty()));
    duplicates.retain(|address| given.values().any(|new| new == address));
    if !duplicates.is_empty() {
        work.reports.error(messages::node_addresses_duplication(&duplicates));
    }
}

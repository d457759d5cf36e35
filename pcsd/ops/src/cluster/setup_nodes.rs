//! Checks the names and addresses of nodes. [`check`] is for a new cluster; the commands that change nodes and links
//! use the single checks.

use crate::conf::Env;
use crate::options::FORBIDDEN;
use crate::reports::Reports;
use crate::values::repeated;
use rhapsody_conf::{Section, SetupNode, Transport, defaults};
use rhapsody_reports::{Message, messages};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

/// The addresses of all nodes on one link.
pub(super) struct LinkAddresses<'a> {
    pub number: String,
    pub addresses: Vec<&'a str>,
}

/// Runs all checks of the nodes. `transport` is `None` if the requested one is invalid, and `force` allows addresses
/// that do not resolve.
pub(super) fn check(
    nodes: &[SetupNode],
    transport: Option<Transport>,
    ip_version: Option<&str>,
    force: bool,
    env: &Env<'_>,
    reports: &mut Reports,
) {
    check_names(nodes, reports);
    let max_addresses = match transport {
        Some(Transport::Knet) => usize::from(defaults::LINKS),
        Some(_) => 1,
        // Without a valid transport, the limit is unknown.
        None => usize::MAX,
    };
    for node in nodes {
        check_address_list(node, 1..=max_addresses, reports);
        for address in node.addresses.iter().filter(|address| !Section::can_hold(address)) {
            reports.error(messages::option_cannot_contain("node address", address, FORBIDDEN));
        }
    }
    check_duplicate_addresses(nodes, reports);
    check_resolvable(nodes.iter().flat_map(|node| &node.addresses), force, env, reports);
    check_address_counts(nodes, reports);
    let links = (0..link_count(nodes)).map(|link| LinkAddresses {
        number: link.to_string(),
        addresses: nodes.iter().filter_map(|node| node.addresses.get(link)).map(String::as_str).collect(),
    });
    check_ip_versions(links, transport, ip_version, reports);
}

/// The number of links, which is the most addresses that a node has.
pub(super) fn link_count(nodes: &[SetupNode]) -> usize {
    nodes.iter().map(|node| node.addresses.len()).max().unwrap_or(0)
}

fn check_names(nodes: &[SetupNode], reports: &mut Reports) {
    if nodes.is_empty() {
        reports.error(messages::corosync_nodes_missing());
    }
    for (index, node) in nodes.iter().enumerate() {
        if let Some(message) = name_problem(&format!("node {} name", index + 1), &node.name) {
            reports.error(message);
        }
    }
    let duplicates = repeated(nodes.iter().map(|node| node.name.as_str()));
    if !duplicates.is_empty() {
        reports.error(messages::node_names_duplication(&duplicates));
    }
}

/// The error for an invalid node name. `what` describes the name in the message.
pub(super) fn name_problem(what: &str, name: &str) -> Option<Message> {
    match name {
        "" => Some(messages::option_cannot_be_empty(what)),
        name if !Section::can_hold(name) => Some(messages::option_cannot_contain(what, name, FORBIDDEN)),
        _ => None,
    }
}

/// Checks that the node has an allowed number of addresses, and that none is empty.
pub(super) fn check_address_list(node: &SetupNode, allowed: RangeInclusive<usize>, reports: &mut Reports) {
    let count = node.addresses.len();
    if !allowed.contains(&count) {
        let (min, max) = allowed.into_inner();
        reports.error(messages::corosync_bad_node_addresses_count(&node.name, count, min, max));
    }
    if node.addresses.iter().any(String::is_empty) {
        reports.error(messages::node_addresses_cannot_be_empty(&node.name));
    }
}

fn check_duplicate_addresses(nodes: &[SetupNode], reports: &mut Reports) {
    let addresses = nodes.iter().flat_map(|node| node.addresses.iter().map(String::as_str));
    let duplicates = repeated(addresses.filter(|address| !address.is_empty()));
    if !duplicates.is_empty() {
        reports.error(messages::node_addresses_duplication(&duplicates));
    }
}

/// Reports the addresses that are neither IP addresses nor host names that resolve.
pub(super) fn check_resolvable<'a>(
    addresses: impl Iterator<Item = &'a String>,
    force: bool,
    env: &Env<'_>,
    reports: &mut Reports,
) {
    let is_unresolvable =
        |address: &str| !address.is_empty() && address.parse::<IpAddr>().is_err() && !(env.resolves)(address);
    let distinct: BTreeSet<&String> = addresses.collect();
    let unresolvable: Vec<&String> =
        distinct.into_iter().filter(|address| is_unresolvable(address)).collect();
    if !unresolvable.is_empty() {
        reports.forceable(force, messages::node_addresses_unresolvable(&unresolvable));
    }
}

/// Checks that all nodes have the same number of addresses.
fn check_address_counts(nodes: &[SetupNode], reports: &mut Reports) {
    let counts: Vec<(&str, usize)> =
        nodes.iter().map(|node| (node.name.as_str(), node.addresses.len())).collect();
    if counts.iter().any(|(_, count)| *count != counts[0].1) {
        reports.error(messages::corosync_node_address_count_mismatch(&counts));
    }
}

/// Checks that each link's IP addresses have one version, which must match the option `ip_version`. Host names are
/// not checked.
pub(super) fn check_ip_versions<'a>(
    links: impl Iterator<Item = LinkAddresses<'a>>,
    transport: Option<Transport>,
    ip_version: Option<&str>,
    reports: &mut Reports,
) {
    // The multicast transport needs a single address family, which defaults to IPv4.
    let ip_version = ip_version.or((transport == Some(Transport::Udp)).then_some("ipv4"));
    let mut mixed_links = Vec::new();
    for LinkAddresses { number, addresses } in links {
        let (mut has_ipv4, mut has_ipv6) = (false, false);
        for address in addresses {
            let Ok(ip) = address.parse::<IpAddr>() else { continue };
            has_ipv4 |= ip.is_ipv4();
            has_ipv6 |= ip.is_ipv6();
            let required = match ip_version {
                Some("ipv4") if ip.is_ipv6() => "IPv4",
                Some("ipv6") if ip.is_ipv4() => "IPv6",
                _ => continue,
            };
            reports.error(messages::corosync_address_ip_version_wrong_for_link(address, required, &number));
        }
        if has_ipv4 && has_ipv6 {
            mixed_links.push(number);
        }
    }
    if !mixed_links.is_empty() {
        reports.error(messages::corosync_ip_version_mismatch_in_links(&mixed_links));
    }
}

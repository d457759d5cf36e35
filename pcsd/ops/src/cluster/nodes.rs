//! `cluster node add` and `cluster node remove`: edit the node list of corosync.conf.

use super::config::{Node as ExistingNode, address_key, named_nodes, transport};
use super::setup::{Node, with_default_addresses};
use super::setup_nodes::{
    LinkAddresses, check_address_list, check_ip_versions, check_resolvable, name_problem,
};
use crate::conf::ConfWork;
use crate::options::FORBIDDEN;
use crate::quorum::update_two_node;
use crate::values::repeated;
use crate::work::{ForceFlags, Stop};
use rhapsody_conf::{Conf, Section, SetupNode, Transport};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The nodes to add.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    pub nodes: Vec<Node>,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The nodes to remove.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remove {
    pub node_list: Vec<String>,
    /// Overrides checks that are made on the nodes. It has no effect on the edit of corosync.conf.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Appends the nodes to the node list, and updates `two_node`.
pub fn add(work: &mut ConfWork<'_>, request: Add) -> Result<(), Stop> {
    let transport = transport(work)?;
    let existing_nodes = named_nodes(work)?;
    let new_nodes = with_default_addresses(&request.nodes, work.env, &mut work.reports);
    check_names(work, &existing_nodes, &new_nodes);
    // All nodes have the same links, so the first one stands for them.
    let links: Vec<&str> = existing_nodes
        .first()
        .map(|node| node.addrs.iter().map(|address| address.link.as_str()).collect())
        .unwrap_or_default();
    check_addresses(work, &existing_nodes, &new_nodes, links.len());
    let new_addresses = new_nodes.iter().flat_map(|node| &node.addresses);
    check_resolvable(new_addresses, request.force_flags.force(), work.env, &mut work.reports);
    check_address_families(work, transport, &existing_nodes, &new_nodes, &links);
    work.reports.check()?;
    let mut used_ids: BTreeSet<u32> = work.conf.settings().nodes.iter().map(|node| node.id).collect();
    for node in &new_nodes {
        let id = next_node_id(&used_ids);
        used_ids.insert(id);
        append_node(&mut work.conf, node, &links, id);
    }
    update_two_node(&mut work.conf);
    Ok(())
}

/// The id after the highest one. Gaps are filled only on overflow, to avoid the ids of recently removed nodes.
fn next_node_id(used: &BTreeSet<u32>) -> u32 {
    let highest = used.last().copied().unwrap_or(0);
    highest.checked_add(1).or_else(|| (1..).find(|id| !used.contains(id))).unwrap_or(1)
}

fn append_node(conf: &mut Conf, node: &SetupNode, links: &[&str], id: u32) {
    let root = conf.root_mut();
    if root.sections("nodelist").next().is_none() {
        root.add_section("nodelist");
    }
    let Some(list) = root.sections_mut("nodelist").last() else { return };
    let section = list.add_section("node");
    for (link, address) in links.iter().zip(&node.addresses) {
        section.set(&address_key(link), address);
    }
    section.set("name", &node.name);
    section.set("nodeid", &id.to_string());
}

/// Checks that the new names are valid, distinct, and not in use.
fn check_names(work: &mut ConfWork<'_>, existing_nodes: &[ExistingNode], new_nodes: &[SetupNode]) {
    let reports = &mut work.reports;
    if new_nodes.is_empty() {
        reports.error(messages::corosync_nodes_missing());
    }
    let mut valid_names = Vec::new();
    for (index, node) in new_nodes.iter().enumerate() {
        match name_problem(&format!("node {} name", index + 1), &node.name) {
            Some(message) => reports.error(message),
            None => valid_names.push(node.name.as_str()),
        }
    }
    let duplicates = repeated(valid_names.iter().copied());
    if !duplicates.is_empty() {
        reports.error(messages::node_names_duplication(&duplicates));
    }
    let mut taken: Vec<&str> =
        valid_names.into_iter().filter(|name| has_node(existing_nodes, name)).collect();
    taken.sort_unstable();
    taken.dedup();
    if !taken.is_empty() {
        reports.error(messages::node_names_already_exist(&taken));
    }
}

fn has_node(nodes: &[ExistingNode], name: &str) -> bool {
    nodes.iter().any(|node| node.name == name)
}

/// Checks that each new node has one address for each link, and that no address is already in use.
fn check_addresses(
    work: &mut ConfWork<'_>,
    existing_nodes: &[ExistingNode],
    new_nodes: &[SetupNode],
    link_count: usize,
) {
    let reports = &mut work.reports;
    for node in new_nodes {
        check_address_list(node, link_count..=link_count, reports);
        if let Some(address) = node.addresses.iter().find(|address| !Section::can_hold(address)) {
            reports.error(messages::option_cannot_contain("node address", address, FORBIDDEN));
        }
    }
    let given = new_nodes.iter().flat_map(|node| &node.addresses).map(String::as_str);
    let is_taken = |address: &&str| {
        existing_nodes.iter().flat_map(|node| &node.addrs).any(|used| used.addr == **address)
    };
    let (taken, free): (Vec<&str>, Vec<&str>) =
        given.filter(|address| !address.is_empty()).partition(is_taken);
    if !taken.is_empty() {
        reports.error(messages::node_addresses_already_exist(&taken));
    }
    let duplicates = repeated(free.into_iter());
    if !duplicates.is_empty() {
        reports.error(messages::node_addresses_duplication(&duplicates));
    }
}

/// Checks that all addresses of a link have the same IP version.
fn check_address_families(
    work: &mut ConfWork<'_>,
    transport: Transport,
    existing_nodes: &[ExistingNode],
    new_nodes: &[SetupNode],
    links: &[&str],
) {
    let addresses_by_link = links.iter().enumerate().map(|(index, link)| {
        let existing =
            existing_nodes.iter().flat_map(|node| &node.addrs).filter(|address| address.link == *link);
        let existing = existing.map(|address| address.addr.as_str());
        let added = new_nodes.iter().filter_map(|node| node.addresses.get(index)).map(String::as_str);
        LinkAddresses { number: (*link).to_owned(), addresses: existing.chain(added).collect() }
    });
    let ip_version = work.conf.get("totem", "ip_version");
    check_ip_versions(addresses_by_link, Some(transport), ip_version, &mut work.reports);
}

/// Removes the nodes from the node list, and updates `two_node`. At least one node must remain.
pub fn remove(work: &mut ConfWork<'_>, request: Remove) -> Result<(), Stop> {
    let removed: BTreeSet<&str> = request.node_list.iter().map(String::as_str).collect();
    let existing_nodes = named_nodes(work)?;
    let unknown: Vec<&str> =
        removed.iter().copied().filter(|name| !has_node(&existing_nodes, name)).collect();
    for name in &unknown {
        work.reports.error(messages::node_not_found(name));
    }
    if unknown.is_empty() && existing_nodes.iter().all(|node| removed.contains(node.name.as_str())) {
        work.reports.error(messages::cannot_remove_all_cluster_nodes());
    }
    work.reports.check()?;
    for list in work.conf.root_mut().sections_mut("nodelist") {
        list.remove_sections("node", |node| node.get("name").is_some_and(|name| removed.contains(name)));
    }
    update_two_node(&mut work.conf);
    Ok(())
}

#[cfg(test)]
pub(super) mod tests {
    use crate::conf::{Env, run};
    use rhapsody_conf::Conf;
    use serde_json::{Value, json};

    /// A two-node cluster of n1 and n3, whose ids leave a gap.
    const CONF: &str = "totem {\n    version: 2\n    cluster_name: c\n    transport: knet\n}\n\n\
        nodelist {\n    node {\n        ring0_addr: 192.0.2.1\n        name: n1\n        nodeid: 1\n    }\n\n    \
        node {\n        ring0_addr: 192.0.2.3\n        name: n3\n        nodeid: 3\n    }\n}\n\n\
        quorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";

    /// Runs an operation, and returns the resulting nodes with their ids, or the error codes.
    pub(in crate::cluster) fn run_and_summarize(name: &str, params: Value) -> String {
        let mut conf = Conf::parse(CONF).unwrap();
        let env = Env { known_hosts: Default::default(), resolves: &|_| true, uuid: String::new() };
        let outcome = run(name, params, &mut conf, &env);
        if !outcome.done {
            let codes = outcome.reports.iter().filter(|report| report.is_error());
            return codes.map(|report| report.message.code.clone()).collect::<Vec<_>>().join(" ");
        }
        let settings = conf.settings();
        let nodes: Vec<String> =
            settings.nodes.iter().map(|node| format!("{}={}", node.name, node.id)).collect();
        format!("{} two_node={}", nodes.join(" "), settings.quorum.two_node)
    }

    fn add(nodes: Value) -> String {
        run_and_summarize("rhapsody.cluster.node_add", json!({ "nodes": nodes }))
    }

    fn add_one(name: &str, addresses: &[&str]) -> String {
        add(json!([{"name": name, "addrs": addresses}]))
    }

    #[test]
    fn a_third_node_gets_the_next_id_and_ends_two_node_mode() {
        assert_eq!(add_one("n4", &["192.0.2.4"]), "n1=1 n3=3 n4=4 two_node=false");
    }

    #[test]
    fn invalid_new_nodes_are_refused() {
        assert_eq!(add_one("n3", &["192.0.2.4"]), "NODE_NAMES_ALREADY_EXIST");
        assert_eq!(add_one("n4", &["192.0.2.3"]), "NODE_ADDRESSES_ALREADY_EXIST");
        assert_eq!(add_one("n}", &["192.0.2.4"]), "INVALID_OPTION_VALUE");
        assert_eq!(add_one("n4", &["192.0.2.4", "192.0.2.5"]), "COROSYNC_BAD_NODE_ADDRESSES_COUNT");
        assert_eq!(add(json!([])), "COROSYNC_NODES_MISSING");
    }

    #[test]
    fn an_existing_node_is_removed_unless_none_would_remain() {
        let remove =
            |names: Value| run_and_summarize("rhapsody.cluster.node_remove", json!({ "node_list": names }));
        assert_eq!(remove(json!(["n1"])), "n3=3 two_node=false");
        assert_eq!(remove(json!(["n1", "n3"])), "CANNOT_REMOVE_ALL_CLUSTER_NODES");
        assert_eq!(remove(json!(["n9"])), "NODE_NOT_FOUND");
    }
}

//! `cluster node add` and `cluster node remove`: edit the node list of corosync.conf.

use super::config::{Node as ExistingNode, named_nodes, transport};
use super::setup::{Node, with_addresses};
use super::setup_nodes::{self, ip_versions, name_problem, repeated, unresolvable};
use crate::conf::ConfWork;
use crate::options::FORBIDDEN;
use crate::quorum::update_two_node;
use crate::work::{ForceFlags, Stop};
use rhapsody_api::messages;
use rhapsody_conf::{Section, SetupNode, Transport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    pub nodes: Vec<Node>,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remove {
    pub node_list: Vec<String>,
    /// Overrides checks that are made on the nodes. It has no effect on the edit of corosync.conf.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

pub fn add(work: &mut ConfWork<'_>, request: Add) -> Result<(), Stop> {
    let transport = transport(work)?;
    let existing_nodes = named_nodes(work)?;
    let new = with_addresses(&request.nodes, work.env, &mut work.reports);
    check_names(work, &existing_nodes, &new);
    let links: Vec<&str> = existing_nodes
        .first()
        .map(|node| node.addrs.iter().map(|address| address.link.as_str()).collect())
        .unwrap_or_default();
    check_addresses(work, &existing_nodes, &new, links.len());
    let force = request.force_flags.force();
    unresolvable(new.iter().flat_map(|node| &node.addresses), force, work.env, &mut work.reports);
    check_address_families(work, transport, &existing_nodes, &new, &links);
    work.reports.check()?;
    let links: Vec<String> = links.into_iter().map(str::to_owned).collect();
    let mut used: BTreeSet<u32> = work.conf.settings().nodes.iter().map(|node| node.id).collect();
    for node in &new {
        // Use the id after the highest one, and fill gaps only on overflow, to avoid the ids of recently removed
        // nodes.
        let id = used.last().copied().unwrap_or(0).checked_add(1);
        let id = id.or_else(|| (1..).find(|id| !used.contains(id))).unwrap_or(1);
        used.insert(id);
        add_node(work, node, &links, id);
    }
    update_two_node(&mut work.conf);
    Ok(())
}

fn add_node(work: &mut ConfWork<'_>, node: &SetupNode, links: &[String], id: u32) {
    let root = work.conf.root_mut();
    if root.sections("nodelist").next().is_none() {
        root.add_section("nodelist");
    }
    let Some(list) = root.sections_mut("nodelist").last() else { return };
    let section = list.add_section("node");
    for (link, address) in links.iter().zip(&node.addresses) {
        section.set(&format!("ring{link}_addr"), address);
    }
    section.set("name", &node.name);
    section.set("nodeid", &id.to_string());
}

/// Checks that the new names are valid, distinct, and not in use.
fn check_names(work: &mut ConfWork<'_>, existing_nodes: &[ExistingNode], new: &[SetupNode]) {
    let reports = &mut work.reports;
    if new.is_empty() {
        reports.error(messages::corosync_nodes_missing());
    }
    let mut names = Vec::new();
    for (index, node) in new.iter().enumerate() {
        match name_problem(&format!("node {} name", index + 1), &node.name) {
            Some(message) => reports.error(message),
            None => names.push(node.name.as_str()),
        }
    }
    let duplicates = repeated(names.iter().copied());
    if !duplicates.is_empty() {
        reports.error(messages::node_names_duplication(&duplicates));
    }
    names.retain(|name| existing_nodes.iter().any(|node| node.name == *name));
    names.sort_unstable();
    names.dedup();
    if !names.is_empty() {
        reports.error(messages::node_names_already_exist(&names));
    }
}

/// Checks that each new node has one address for each link, and that no address is already in use.
fn check_addresses(
    work: &mut ConfWork<'_>,
    existing_nodes: &[ExistingNode],
    new: &[SetupNode],
    links: usize,
) {
    let reports = &mut work.reports;
    for node in new {
        setup_nodes::addresses_of(node, links..=links, reports);
        if let Some(address) = node.addresses.iter().find(|address| !Section::can_hold(address)) {
            reports.error(messages::option_cannot_contain("node address", address, FORBIDDEN));
        }
    }
    let given = new.iter().flat_map(|node| &node.addresses).map(String::as_str);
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
    new: &[SetupNode],
    links: &[&str],
) {
    let addresses_by_link = links.iter().enumerate().map(|(index, link)| {
        let existing =
            existing_nodes.iter().flat_map(|node| &node.addrs).filter(|address| address.link == *link);
        let existing = existing.map(|address| address.addr.as_str());
        let added = new.iter().filter_map(|node| node.addresses.get(index)).map(String::as_str);
        ((*link).to_owned(), existing.chain(added).collect())
    });
    let ip_version = work.conf.get("totem", "ip_version");
    ip_versions(addresses_by_link, Some(transport), ip_version, &mut work.reports);
}

pub fn remove(work: &mut ConfWork<'_>, request: Remove) -> Result<(), Stop> {
    let removed: BTreeSet<&String> = request.node_list.iter().collect();
    let existing_nodes = named_nodes(work)?;
    let unknown: Vec<&&String> =
        removed.iter().filter(|name| !existing_nodes.iter().any(|node| node.name == ***name)).collect();
    for name in &unknown {
        work.reports.error(messages::node_not_found(name));
    }
    if unknown.is_empty() && existing_nodes.iter().all(|node| removed.contains(&node.name)) {
        work.reports.error(messages::cannot_remove_all_cluster_nodes());
    }
    work.reports.check()?;
    for list in work.conf.root_mut().sections_mut("nodelist") {
        list.remove_sections("node", |node| {
            node.get("name").is_some_and(|name| removed.contains(&name.to_owned()))
        });
    }
    update_two_node(&mut work.conf);
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::conf::{Env, run};
    use rhapsody_conf::Conf;
    use serde_json::{Value, json};

    const CONF: &str = "totem {\n    version: 2\n    cluster_name: c\n    transport: knet\n}\n\n\
        nodelist {\n    node {\n        ring0_addr: 192.0.2.1\n        name: n1\n        nodeid: 1\n    }\n\n    \
        node {\n        ring0_addr: 192.0.2.3\n        name: n3\n        nodeid: 3\n    }\n}\n\n\
        quorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";

    /// Runs an operation, and returns the resulting nodes with their ids, or the error codes.
    fn run_and_summarize(name: &str, params: Value) -> String {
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

    #[test]
    fn nodes_are_added_and_removed() {
        let add = |nodes: Value| run_and_summarize("rhapsody.cluster.node_add", json!({ "nodes": nodes }));
        let one = |name: &str, address: &str| json!([{"name": name, "addrs": [address]}]);
        assert_eq!(add(one("n4", "192.0.2.4")), "n1=1 n3=3 n4=4 two_node=false");
        assert_eq!(add(one("n3", "192.0.2.4")), "NODE_NAMES_ALREADY_EXIST");
        assert_eq!(add(one("n4", "192.0.2.3")), "NODE_ADDRESSES_ALREADY_EXIST");
        assert_eq!(add(one("n}", "192.0.2.4")), "INVALID_OPTION_VALUE");
        assert_eq!(add(json!([])), "COROSYNC_NODES_MISSING");
        let two = json!([{"name": "n4", "addrs": ["192.0.2.4", "192.0.2.5"]}]);
        assert_eq!(add(two), "COROSYNC_BAD_NODE_ADDRESSES_COUNT");
        let remove =
            |names: Value| run_and_summarize("rhapsody.cluster.node_remove", json!({ "node_list": names }));
        assert_eq!(remove(json!(["n1"])), "n3=3 two_node=false");
        assert_eq!(remove(json!(["n1", "n3"])), "CANNOT_REMOVE_ALL_CLUSTER_NODES");
        assert_eq!(remove(json!(["n9"])), "NODE_NOT_FOUND");
    }

    #[test]
    fn nodes_and_the_cluster_are_renamed() {
        let rename = |old: &str, new: &str| {
            run_and_summarize("cluster.rename_node_corosync", json!({"old_name": old, "new_name": new}))
        };
        assert_eq!(rename("n3", "n2"), "n1=1 n2=3 two_node=true");
        assert_eq!(rename("n3", "n1"), "NODE_NAMES_ALREADY_EXIST");
        assert_eq!(rename("n9", "n2"), "NODE_NOT_FOUND");
        assert_eq!(rename("n3", ""), "INVALID_OPTION_VALUE");
        assert_eq!(run_and_summarize("cluster.rename", json!({"new_name": "d"})), "n1=1 n3=3 two_node=true");
        assert_eq!(
            run_and_summarize("cluster.rename", json!({"new_name": "d e"})),
            "COROSYNC_CLUSTER_NAME_INVALID_FOR_GFS2"
        );
    }
}

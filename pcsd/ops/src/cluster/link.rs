//! `cluster link`: adds or removes a link, or changes its addresses and options.

use super::config::{Node, links, named_nodes, transport};
use super::{link_check, link_sections, setup_links};
use crate::conf::{ConfWork, tables};
use crate::options::{Check, Options};
use crate::values::repeated;
use crate::work::{ForceFlags, Stop};
use rhapsody_conf::{Transport, defaults};
use rhapsody_reports::{Message, messages};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const LINKS_MIN: usize = 1;

/// A new link.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    /// The address of each node, by node name.
    pub node_addr_map: Options,
    /// Without `linknumber`, the link gets the lowest free number.
    #[serde(default)]
    pub link_options: Options,
    /// `FORCE` allows addresses that do not resolve.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The links to remove.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remove {
    pub linknumber_list: Vec<String>,
}

/// Changes to a link.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Update {
    pub linknumber: String,
    /// The addresses to change, by node name.
    #[serde(default)]
    pub node_addr_map: Options,
    /// The options to change. An empty value removes the option.
    #[serde(default)]
    pub link_options: Options,
    /// `FORCE` allows addresses that do not resolve.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// A change of the number of links.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Add,
    Remove,
}

/// Adds a link, which needs an address for every node.
pub fn add(work: &mut ConfWork<'_>, request: Add) -> Result<(), Stop> {
    let Add { node_addr_map, mut link_options, force_flags } = request;
    let transport = require_knet(work, Change::Add)?;
    let nodes = named_nodes(work)?;
    let existing = link_numbers(&nodes);
    if existing.len() >= usize::from(defaults::LINKS) {
        return work.reports.stop(link_count_error(Change::Add, existing.len()));
    }
    setup_links::check_link(&link_options, transport, &mut work.reports);
    let number = choose_number(link_options.shift_remove("linknumber"), &existing);
    if existing.contains(&number) {
        work.reports.error(messages::corosync_link_already_exists_cannot_add(&number));
    }
    link_check::check_all_nodes_given(work, &nodes, &node_addr_map);
    link_check::check_addresses(work, &nodes, &number, &node_addr_map, transport, force_flags.force());
    work.reports.check()?;
    // A manual edit may have left options for a link that has no addresses.
    link_sections::remove_options(&mut work.conf, &number);
    link_sections::set_addresses(&mut work.conf, &number, &node_addr_map);
    link_sections::set_options(&mut work.conf, &number, transport, &link_options);
    Ok(())
}

/// The number of a new link: the requested one, or else the lowest free one.
fn choose_number(requested: Option<String>, existing: &[String]) -> String {
    // An invalid number has already been reported. Parsing normalizes `01` to link 1.
    let requested = requested.and_then(|number| number.parse::<u8>().ok());
    let lowest_free = || (0..defaults::LINKS).find(|number| !existing.contains(&number.to_string()));
    requested.or_else(lowest_free).map(|number| number.to_string()).unwrap_or_default()
}

/// Removes links with their addresses and options. At least one link must remain.
pub fn remove(work: &mut ConfWork<'_>, request: Remove) -> Result<(), Stop> {
    let removed = request.linknumber_list;
    require_knet(work, Change::Remove)?;
    let existing = link_numbers(&named_nodes(work)?);
    let duplicates = repeated(removed.iter().map(String::as_str));
    if !duplicates.is_empty() {
        work.reports.error(messages::corosync_link_number_duplication(&duplicates));
    }
    let mut unknown: Vec<&String> = removed.iter().filter(|number| !existing.contains(*number)).collect();
    unknown.sort();
    unknown.dedup();
    if !unknown.is_empty() {
        work.reports.error(messages::corosync_link_does_not_exist_cannot_remove(&unknown, &existing));
    } else if existing.iter().all(|number| removed.contains(number)) {
        work.reports.error(link_count_error(Change::Remove, existing.len()));
    }
    work.reports.check()?;
    for number in &removed {
        link_sections::remove_addresses(&mut work.conf, number);
        link_sections::remove_options(&mut work.conf, number);
    }
    Ok(())
}

/// Changes addresses and options of an existing link.
pub fn update(work: &mut ConfWork<'_>, request: Update) -> Result<(), Stop> {
    let Update { linknumber: number, node_addr_map, link_options, force_flags } = request;
    let transport = transport(work)?;
    let nodes = named_nodes(work)?;
    let existing = link_numbers(&nodes);
    if !existing.contains(&number) {
        return work.reports.stop(messages::corosync_link_does_not_exist_cannot_update(&number, &existing));
    }
    let table = tables::link_update(transport);
    Check { update: true, ..Check::new("link", table) }.run(&link_options, &mut work.reports);
    setup_links::warn_of_sctp(&link_options, transport, &mut work.reports);
    if !link_options.is_empty() {
        let mut merged_options = links(&work.conf, transport).shift_remove(&number).unwrap_or_default();
        merged_options.extend(link_options.clone());
        merged_options.retain(|_, value| !value.is_empty());
        setup_links::check_combination(&merged_options, transport, &mut work.reports);
    }
    link_check::check_addresses(work, &nodes, &number, &node_addr_map, transport, force_flags.force());
    work.reports.check()?;
    link_sections::set_addresses(&mut work.conf, &number, &node_addr_map);
    link_sections::set_options(&mut work.conf, &number, transport, &link_options);
    Ok(())
}

/// Fails unless the transport is knet, the only one that supports several links.
fn require_knet(work: &mut ConfWork<'_>, change: Change) -> Result<Transport, Stop> {
    let transport = transport(work)?;
    if transport == Transport::Knet {
        return Ok(transport);
    }
    let is_adding = change == Change::Add;
    work.reports.stop(messages::corosync_cannot_add_remove_links_bad_transport(transport.as_str(), is_adding))
}

/// The error for adding one link to the maximum number, or for removing all links.
fn link_count_error(change: Change, current_count: usize) -> Message {
    let is_adding = change == Change::Add;
    let (changed_count, new_count, limit) = match change {
        Change::Add => (1, current_count + 1, usize::from(defaults::LINKS)),
        Change::Remove => (current_count, 0, LINKS_MIN),
    };
    messages::corosync_cannot_add_remove_links_too_many_few_links(changed_count, new_count, limit, is_adding)
}

/// The numbers of the existing links. A link exists if any node has an address on it.
fn link_numbers(nodes: &[Node]) -> Vec<String> {
    let mut numbers: Vec<String> =
        nodes.iter().flat_map(|node| node.addrs.iter().map(|address| address.link.clone())).collect();
    numbers.sort();
    numbers.dedup();
    numbers
}

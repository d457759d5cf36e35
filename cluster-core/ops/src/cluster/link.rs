//! `cluster link`: adds or removes a link, or changes its addresses and options.

use super::config::{Node, links, named_nodes, transport};
use super::setup_nodes::repeated;
use super::{link_check, setup_links};
use crate::conf::{ConfWork, tables};
use crate::options::{Check, Options};
use crate::work::{ForceFlags, Stop};
use rhapsody_api::messages;
use rhapsody_conf::{Conf, Section, Transport, defaults, link_key};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    /// Addresses by node.
    pub node_addr_map: Options,
    #[serde(default)]
    pub link_options: Options,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remove {
    pub linknumber_list: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Update {
    pub linknumber: String,
    #[serde(default)]
    pub node_addr_map: Options,
    #[serde(default)]
    pub link_options: Options,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

pub fn add(work: &mut ConfWork<'_>, request: Add) -> Result<(), Stop> {
    let Add { node_addr_map, mut link_options, force_flags } = request;
    let transport = require_knet(work, true)?;
    let nodes = named_nodes(work)?;
    let present = link_numbers(&nodes);
    let max_links = usize::from(defaults::LINKS);
    if present.len() >= max_links {
        let new_count = present.len() + 1;
        let message =
            messages::corosync_cannot_add_remove_links_too_many_few_links(1, new_count, max_links, true);
        return work.reports.stop(message);
    }
    setup_links::check_one(&link_options, transport, &mut work.reports);
    let first_free = (0..defaults::LINKS).map(|number| number.to_string()).find(|n| !present.contains(n));
    // An invalid number has already been reported. Parsing normalizes `01` to link 1.
    let requested = link_options.shift_remove("linknumber").and_then(|number| number.parse::<u8>().ok());
    let number = requested.map(|number| number.to_string()).or(first_free).unwrap_or_default();
    if present.contains(&number) {
        work.reports.error(messages::corosync_link_already_exists_cannot_add(&number));
    }
    link_check::complete(work, &nodes, &node_addr_map);
    link_check::addresses(work, &nodes, &number, &node_addr_map, transport, force_flags.force());
    work.reports.check()?;
    // A manual edit may have left options for a link that has no addresses.
    remove_interfaces(&mut work.conf, &number);
    set_addresses(&mut work.conf, &number, &node_addr_map);
    set_options(&mut work.conf, &number, transport, &link_options);
    Ok(())
}

pub fn remove(work: &mut ConfWork<'_>, request: Remove) -> Result<(), Stop> {
    let removed = request.linknumber_list;
    require_knet(work, false)?;
    let present = link_numbers(&named_nodes(work)?);
    let duplicates = repeated(removed.iter().map(String::as_str));
    if !duplicates.is_empty() {
        work.reports.error(messages::corosync_link_number_duplication(&duplicates));
    }
    let mut unknown: Vec<&String> = removed.iter().filter(|number| !present.contains(*number)).collect();
    unknown.sort();
    unknown.dedup();
    if !unknown.is_empty() {
        work.reports.error(messages::corosync_link_does_not_exist_cannot_remove(&unknown, &present));
    } else if present.iter().all(|number| removed.contains(number)) {
        let count = present.len();
        let message = messages::corosync_cannot_add_remove_links_too_many_few_links(count, 0, 1, false);
        work.reports.error(message);
    }
    work.reports.check()?;
    for number in &removed {
        for node in node_sections(&mut work.conf) {
            node.remove(&format!("ring{number}_addr"));
        }
        remove_interfaces(&mut work.conf, number);
    }
    Ok(())
}

pub fn update(work: &mut ConfWork<'_>, request: Update) -> Result<(), Stop> {
    let Update { linknumber: number, node_addr_map, link_options, force_flags } = request;
    let transport = transport(work)?;
    let nodes = named_nodes(work)?;
    let present = link_numbers(&nodes);
    if !present.contains(&number) {
        return work.reports.stop(messages::corosync_link_does_not_exist_cannot_update(&number, &present));
    }
    let table = tables::link_update(transport);
    Check { kind: "link", table, update: true, force: None }.run(&link_options, &mut work.reports);
    setup_links::deprecated(&link_options, transport, &mut work.reports);
    if !link_options.is_empty() {
        let mut merged_options = links(&work.conf, transport).shift_remove(&number).unwrap_or_default();
        merged_options.extend(link_options.clone());
        merged_options.retain(|_, value| !value.is_empty());
        setup_links::check_combination(&merged_options, transport, &mut work.reports);
    }
    link_check::addresses(work, &nodes, &number, &node_addr_map, transport, force_flags.force());
    work.reports.check()?;
    set_addresses(&mut work.conf, &number, &node_addr_map);
    set_options(&mut work.conf, &number, transport, &link_options);
    Ok(())
}

/// Fails unless the transport is knet, the only one that supports several links. `add` selects the wording of the
/// error: adding or removing links.
fn require_knet(work: &mut ConfWork<'_>, add: bool) -> Result<Transport, Stop> {
    match transport(work)? {
        Transport::Knet => Ok(Transport::Knet),
        other => {
            work.reports.stop(messages::corosync_cannot_add_remove_links_bad_transport(other.as_str(), add))
        }
    }
}

/// The numbers of the existing links. A link exists if any node has an address on it.
fn link_numbers(nodes: &[Node]) -> Vec<String> {
    let mut numbers: Vec<String> =
        nodes.iter().flat_map(|node| node.addrs.iter().map(|address| address.link.clone())).collect();
    numbers.sort();
    numbers.dedup();
    numbers
}

fn node_sections(conf: &mut Conf) -> impl Iterator<Item = &mut Section> {
    conf.root_mut().sections_mut("nodelist").flat_map(|list| list.sections_mut("node"))
}

fn set_addresses(conf: &mut Conf, number: &str, addresses: &Options) {
    for node in node_sections(conf) {
        if let Some(address) = node.get("name").and_then(|name| addresses.get(name)) {
            node.set(&format!("ring{number}_addr"), address);
        }
    }
}

fn is_for_link(interface: &Section, number: &str) -> bool {
    interface.get("linknumber").unwrap_or("0") == number
}

fn remove_interfaces(conf: &mut Conf, number: &str) {
    for totem in conf.root_mut().sections_mut("totem") {
        totem.remove_sections("interface", |interface| is_for_link(interface, number));
    }
}

/// Writes a link's options. An empty value removes the option, and a section without options is removed too.
fn set_options(conf: &mut Conf, number: &str, transport: Transport, options: &Options) {
    let mut to_set: Vec<(String, &str)> = Vec::new();
    for (name, value) in options {
        let key = link_key(transport, name);
        for totem in conf.root_mut().sections_mut("totem") {
            for interface in totem.sections_mut("interface").filter(|section| is_for_link(section, number)) {
                interface.remove(&key);
            }
        }
        match (name.as_str(), value.as_str()) {
            (_, "") | ("broadcast", "0") => {}
            ("broadcast", "1") => to_set.push((key, "yes")),
            (_, value) => to_set.push((key, value)),
        }
    }
    to_set.sort();
    if !to_set.is_empty() {
        let interface = effective_interface(conf, number);
        for (key, value) in to_set {
            interface.set(&key, value);
        }
    }
    let has_no_options = |section: &Section| {
        is_for_link(section, number) && section.pairs().all(|(key, _)| key == "linknumber")
    };
    for totem in conf.root_mut().sections_mut("totem") {
        totem.remove_sections("interface", has_no_options);
    }
}

/// The last `interface` section of a link, whose options take effect. It is created if there is none.
fn effective_interface<'a>(conf: &'a mut Conf, number: &str) -> &'a mut Section {
    let has_link = |totem: &Section| totem.sections("interface").any(|section| is_for_link(section, number));
    let totem_with_link =
        conf.root().sections("totem").collect::<Vec<_>>().iter().rposition(|totem| has_link(totem));
    let index = totem_with_link.unwrap_or(0);
    if conf.root().sections("totem").next().is_none() {
        conf.root_mut().add_section("totem");
    }
    // The section exists: it was either found above, or it is the first one.
    let totem = conf.root_mut().sections_mut("totem").nth(index).expect("a totem section");
    if totem_with_link.is_none() {
        totem.add_section("interface").set("linknumber", number);
    }
    let last = totem.sections_mut("interface").filter(|section| is_for_link(section, number)).last();
    last.expect("the section was found or made above")
}

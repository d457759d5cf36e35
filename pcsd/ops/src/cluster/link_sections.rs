//! Writes a link to corosync.conf: its addresses to the `node` sections, and its options to an `interface` section.
//!
//! A file that was edited manually may have several `totem` sections, and several `interface` sections for one link.

use super::config::{address_key, link_number};
use crate::options::Options;
use rhapsody_conf::{Conf, Section, Transport, link_key};

/// Sets the link's address of each node in `addresses`, which is keyed by node name.
pub(super) fn set_addresses(conf: &mut Conf, number: &str, addresses: &Options) {
    for node in node_sections(conf) {
        if let Some(address) = node.get("name").and_then(|name| addresses.get(name)) {
            node.set(&address_key(number), address);
        }
    }
}

pub(super) fn remove_addresses(conf: &mut Conf, number: &str) {
    for node in node_sections(conf) {
        node.remove(&address_key(number));
    }
}

fn node_sections(conf: &mut Conf) -> impl Iterator<Item = &mut Section> {
    conf.root_mut().sections_mut("nodelist").flat_map(|list| list.sections_mut("node"))
}

/// Writes a link's options. An empty value removes the option, and a section without options is removed too.
pub(super) fn set_options(conf: &mut Conf, number: &str, transport: Transport, options: &Options) {
    let mut new_lines: Vec<(String, &str)> = Vec::new();
    for (name, value) in options {
        let key = link_key(transport, name);
        remove_key(conf, number, &key);
        if let Some(value) = value_in_file(name, value) {
            new_lines.push((key, value));
        }
    }
    new_lines.sort();
    if !new_lines.is_empty() {
        let interface = effective_interface(conf, number);
        for (key, value) in new_lines {
            interface.set(&key, value);
        }
    }
    remove_interfaces_if(conf, |interface| {
        is_for_link(interface, number) && interface.pairs().all(|(key, _)| key == "linknumber")
    });
}

/// Removes all options of a link.
pub(super) fn remove_options(conf: &mut Conf, number: &str) {
    remove_interfaces_if(conf, |interface| is_for_link(interface, number));
}

/// The spelling of an option's value in the file, or `None` if it is written by omitting the option.
fn value_in_file<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    match (name, value) {
        (_, "") | ("broadcast", "0") => None,
        ("broadcast", "1") => Some("yes"),
        _ => Some(value),
    }
}

fn is_for_link(interface: &Section, number: &str) -> bool {
    link_number(interface) == number
}

/// Removes a key from every `interface` section of a link.
fn remove_key(conf: &mut Conf, number: &str, key: &str) {
    for totem in conf.root_mut().sections_mut("totem") {
        for interface in totem.sections_mut("interface").filter(|section| is_for_link(section, number)) {
            interface.remove(key);
        }
    }
}

fn remove_interfaces_if(conf: &mut Conf, should_remove: impl Fn(&Section) -> bool) {
    for totem in conf.root_mut().sections_mut("totem") {
        totem.remove_sections("interface", &should_remove);
    }
}

/// The last `interface` section of a link, whose options take effect. If there is none, it is created in the first
/// `totem` section.
fn effective_interface<'a>(conf: &'a mut Conf, number: &str) -> &'a mut Section {
    let totems: Vec<&Section> = conf.root().sections("totem").collect();
    let totem_with_link = totems
        .iter()
        .rposition(|totem| totem.sections("interface").any(|section| is_for_link(section, number)));
    if totems.is_empty() {
        conf.root_mut().add_section("totem");
    }
    let index = totem_with_link.unwrap_or(0);
    let totem = conf.root_mut().sections_mut("totem").nth(index).expect("`totem` was found or added above");
    if totem_with_link.is_none() {
        totem.add_section("interface").set("linknumber", number);
    }
    let interfaces = totem.sections_mut("interface").filter(|section| is_for_link(section, number));
    interfaces.last().expect("`interface` was found or added above")
}

//! `cluster config show`: corosync.conf as one typed response (pcs's `CorosyncConfDto`).

use crate::conf::{ConfWork, tables};
use crate::options::{Options, Table};
use crate::quorum::config as quorum;
use crate::work::Stop;
use indexmap::IndexMap;
use rhapsody_conf::{Conf, Section, Transport, defaults};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::net::IpAddr;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {}

/// The settings of corosync.conf. Options have the names that commands use.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CorosyncConf {
    pub cluster_name: String,
    pub cluster_uuid: Option<String>,
    /// `KNET`, `UDP` or `UDPU`.
    pub transport: String,
    pub totem_options: Options,
    pub transport_options: Options,
    pub compression_options: Options,
    pub crypto_options: Options,
    pub nodes: Vec<Node>,
    /// The options of each link, by link number.
    pub links_options: IndexMap<String, Options>,
    pub quorum_options: Options,
    pub quorum_device: Option<quorum::Device>,
}

/// A node of the node list.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CorosyncNode")]
pub struct Node {
    pub name: String,
    pub nodeid: String,
    pub addrs: Vec<Address>,
}

/// The address of a node on one link.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Address {
    pub addr: String,
    /// The number of the link.
    pub link: String,
    /// `IPv4`, `IPv6` or `FQDN`.
    #[serde(rename = "type")]
    pub kind: String,
}

/// Reads the settings. Fails if the transport is unsupported, or a node has no name or id.
pub fn run(work: &mut ConfWork<'_>, _: Request) -> Result<CorosyncConf, Stop> {
    let transport = transport(work)?;
    let nodes = named_nodes(work)?;
    let conf = &work.conf;
    let totem = |table: &Table, prefix: &str| totem_options(conf, table, prefix);
    if nodes.iter().any(|node| node.nodeid.is_empty()) {
        return work.reports.stop(messages::corosync_config_missing_ids_of_nodes());
    }
    Ok(CorosyncConf {
        cluster_name: conf.get("totem", "cluster_name").unwrap_or_default().to_owned(),
        cluster_uuid: conf.get("totem", "cluster_uuid").map(str::to_owned),
        transport: transport.as_str().to_uppercase(),
        totem_options: totem(tables::TOTEM, ""),
        transport_options: totem(tables::transport(transport), ""),
        compression_options: totem(tables::COMPRESSION, tables::COMPRESSION_PREFIX),
        crypto_options: totem(tables::CRYPTO, tables::CRYPTO_PREFIX),
        nodes,
        links_options: links(conf, transport),
        quorum_options: quorum::options(conf),
        quorum_device: quorum::device(conf),
    })
}

/// The transport in corosync.conf. An unsupported one is an error.
pub(super) fn transport(work: &mut ConfWork<'_>) -> Result<Transport, Stop> {
    let Some(text) = work.conf.get("totem", "transport") else { return Ok(Transport::Knet) };
    match Transport::parse(text) {
        Some(transport) => Ok(transport),
        None => {
            let message = messages::corosync_config_unsupported_transport(text, tables::TRANSPORTS);
            work.reports.stop(message)
        }
    }
}

/// Collects the options of `table` from `totem`, without the prefix that they have in the file.
fn totem_options(conf: &Conf, table: &Table, prefix: &str) -> Options {
    let mut options = Options::new();
    for (key, value) in conf.root().sections("totem").flat_map(Section::pairs) {
        if let Some(name) = key.strip_prefix(prefix)
            && is_in_table(table, name)
        {
            options.insert(name.to_owned(), value.to_owned());
        }
    }
    options
}

fn is_in_table(table: &Table, name: &str) -> bool {
    table.iter().any(|(option, _)| *option == name)
}

/// The nodes of corosync.conf. Fails if one has no name, because commands identify nodes by name.
pub(super) fn named_nodes(work: &mut ConfWork<'_>) -> Result<Vec<Node>, Stop> {
    let sections = work.conf.root().sections("nodelist").flat_map(|list| list.sections("node"));
    let nodes: Vec<Node> = sections.map(read_node).collect();
    if nodes.iter().any(|node| node.name.is_empty()) {
        return work.reports.stop(messages::corosync_config_missing_names_of_nodes());
    }
    Ok(nodes)
}

fn read_node(section: &Section) -> Node {
    Node {
        name: section.get("name").unwrap_or_default().to_owned(),
        nodeid: section.get("nodeid").unwrap_or_default().to_owned(),
        addrs: (0..defaults::LINKS).filter_map(|link| read_address(section, link)).collect(),
    }
}

fn read_address(node: &Section, link: u8) -> Option<Address> {
    let address = node.get(&address_key(link))?;
    let kind = match address.parse() {
        Ok(IpAddr::V4(_)) => "IPv4",
        Ok(IpAddr::V6(_)) => "IPv6",
        Err(_) => "FQDN",
    };
    Some(Address { addr: address.to_owned(), link: link.to_string(), kind: kind.to_owned() })
}

/// The key of a node's address on a link.
pub(super) fn address_key(link: impl Display) -> String {
    format!("ring{link}_addr")
}

/// The number of the link that an `interface` section configures. The default is link 0.
pub(super) fn link_number(interface: &Section) -> &str {
    interface.get("linknumber").unwrap_or("0")
}

/// The options of each link that has any, by link number and under the names that commands use.
pub(super) fn links(conf: &Conf, transport: Transport) -> IndexMap<String, Options> {
    let mut links: IndexMap<String, Options> = IndexMap::new();
    for interface in conf.root().sections("totem").flat_map(|totem| totem.sections("interface")) {
        let options = interface.pairs().filter_map(|(key, value)| link_option(transport, key, value));
        links.entry(link_number(interface).to_owned()).or_default().extend(options);
    }
    links.retain(|_, options| !options.is_empty());
    links
}

/// Translates a line of an `interface` section to the name and value that commands use, if they have that option.
fn link_option(transport: Transport, key: &str, value: &str) -> Option<(String, String)> {
    let name = match transport {
        Transport::Knet => key.strip_prefix("knet_").unwrap_or(key),
        _ => key,
    };
    // In commands, `broadcast` is 1 or 0 like the other flags.
    let value = match (name, value) {
        ("broadcast", "yes") => "1",
        ("broadcast", "no") => "0",
        _ => value,
    };
    is_in_table(tables::link(transport), name).then(|| (name.to_owned(), value.to_owned()))
}

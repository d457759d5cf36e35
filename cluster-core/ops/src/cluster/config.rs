//! `cluster config show`: corosync.conf as one typed response (pcs's `CorosyncConfDto`).

use crate::conf::ConfWork;
use crate::conf::tables;
use crate::options::{Options, Table};
use crate::quorum::config as quorum;
use crate::work::Stop;
use indexmap::IndexMap;
use rhapsody_api::messages;
use rhapsody_conf::{Conf, Section, Transport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CorosyncConf {
    pub cluster_name: String,
    pub cluster_uuid: Option<String>,
    /// `KNET`, `UDP`, `UDPU`
    pub transport: String,
    pub totem_options: Options,
    pub transport_options: Options,
    pub compression_options: Options,
    pub crypto_options: Options,
    pub nodes: Vec<Node>,
    /// By link number.
    pub links_options: IndexMap<String, Options>,
    pub quorum_options: Options,
    pub quorum_device: Option<quorum::Device>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CorosyncNode")]
pub struct Node {
    pub name: String,
    pub nodeid: String,
    pub addrs: Vec<Address>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Address {
    pub addr: String,
    pub link: String,
    /// `IPv4`, `IPv6`, `FQDN`
    #[serde(rename = "type")]
    pub kind: String,
}

pub fn run(work: &mut ConfWork<'_>, _: Request) -> Result<CorosyncConf, Stop> {
    let transport = transport(work)?;
    let nodes = named_nodes(work)?;
    let conf = &work.conf;
    let totem = |table: &Table, prefix: &str| known_options(conf.root().sections("totem"), table, prefix);
    if nodes.iter().any(|node| node.nodeid.is_empty()) {
        return work.reports.stop(messages::corosync_config_missing_ids_of_nodes());
    }
    Ok(CorosyncConf {
        cluster_name: conf.get("totem", "cluster_name").unwrap_or_default().to_owned(),
        cluster_uuid: conf.get("totem", "cluster_uuid").map(str::to_owned),
        transport: transport.as_str().to_uppercase(),
        totem_options: totem(tables::TOTEM, ""),
        transport_options: totem(tables::transport(transport), ""),
        compression_options: totem(tables::COMPRESSION, "knet_compression_"),
        crypto_options: totem(tables::CRYPTO, "crypto_"),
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

/// Collects the options of `table` from the sections, without the prefix that they have in the file.
fn known_options<'a>(sections: impl Iterator<Item = &'a Section>, table: &Table, prefix: &str) -> Options {
    let mut options = Options::new();
    for (key, value) in sections.flat_map(Section::pairs) {
        if let Some(name) = key.strip_prefix(prefix)
            && table.iter().any(|(known, _)| *known == name)
        {
            options.insert(name.to_owned(), value.to_owned());
        }
    }
    options
}

/// The nodes of corosync.conf. Fails if one has no name, because commands identify nodes by name.
pub(super) fn named_nodes(work: &mut ConfWork<'_>) -> Result<Vec<Node>, Stop> {
    let nodes = nodes(&work.conf);
    if nodes.iter().any(|node| node.name.is_empty()) {
        return work.reports.stop(messages::corosync_config_missing_names_of_nodes());
    }
    Ok(nodes)
}

fn nodes(conf: &Conf) -> Vec<Node> {
    let sections = conf.root().sections("nodelist").flat_map(|list| list.sections("node"));
    let node = |section: &Section| {
        let text = |key: &str| section.get(key).unwrap_or_default().to_owned();
        let addresses = (0..rhapsody_conf::defaults::LINKS).filter_map(|link| {
            let addr = section.get(&format!("ring{link}_addr"))?.to_owned();
            let kind = match addr.parse() {
                Ok(IpAddr::V4(_)) => "IPv4",
                Ok(IpAddr::V6(_)) => "IPv6",
                Err(_) => "FQDN",
            };
            Some(Address { addr, link: link.to_string(), kind: kind.to_owned() })
        });
        Node { name: text("name"), nodeid: text("nodeid"), addrs: addresses.collect() }
    };
    sections.map(node).collect()
}

/// The options of each link that has any, by link number and under the names that commands use.
pub(super) fn links(conf: &Conf, transport: Transport) -> IndexMap<String, Options> {
    let mut links: IndexMap<String, Options> = IndexMap::new();
    let interfaces = conf.root().sections("totem").flat_map(|totem| totem.sections("interface"));
    for interface in interfaces {
        let number = interface.get("linknumber").unwrap_or("0").to_owned();
        let options = links.entry(number).or_default();
        for (key, value) in interface.pairs() {
            let name = match transport {
                Transport::Knet => key.strip_prefix("knet_").unwrap_or(key),
                _ => key,
            };
            if tables::link(transport).iter().any(|(known, _)| *known == name) {
                let value = match (name, value) {
                    ("broadcast", "yes") => "1",
                    ("broadcast", "no") => "0",
                    _ => value,
                };
                options.insert(name.to_owned(), value.to_owned());
            }
        }
    }
    links.retain(|_, options| !options.is_empty());
    links
}

//! Reads a corosync.conf from this host's disk, without pcsd.

use crate::context::Context;
use crate::failure::Failure;
use crate::settings;
use rhapsody_conf::{Conf, Section};
use rhapsody_host::{Paths, text_file};
use rhapsody_ops::work::NodeNames;

/// The names that corosync.conf gives to the cluster and its nodes.
pub struct Membership {
    pub cluster_name: String,
    pub nodes: Vec<String>,
}

/// Reads the names from the `--corosync_conf` file, or else from this host's file. Returns `None` if there is no file.
pub fn membership(context: &Context) -> Result<Option<Membership>, Failure> {
    let conf = match context.options.value("--corosync_conf") {
        Some(path) => Some(read(path)?),
        None => of_this_host()?,
    };
    Ok(conf.map(|conf| Membership {
        cluster_name: conf.get("totem", "cluster_name").unwrap_or_default().to_owned(),
        nodes: node_names(&conf).into_iter().map(|node| node.name).collect(),
    }))
}

/// Returns the name and the addresses of each node. A node without a name is called by its first address.
pub fn node_names(conf: &Conf) -> Vec<NodeNames> {
    conf.root()
        .sections("nodelist")
        .flat_map(|nodelist| nodelist.sections("node"))
        .map(|node| NodeNames {
            name: node.get("name").or(node.get("ring0_addr")).unwrap_or_default().to_owned(),
            addresses: link_addresses(node),
        })
        .collect()
}

fn link_addresses(node: &Section) -> Vec<String> {
    node.pairs()
        .filter(|(key, _)| key.starts_with("ring") && key.ends_with("_addr"))
        .map(|(_, address)| address.to_owned())
        .collect()
}

/// Returns this host's effective corosync.conf, or `None` if there is no file. If the file lists no nodes, the
/// discovered nodes are added.
pub fn of_this_host() -> Result<Option<Conf>, Failure> {
    let Some(path) = settings::corosync_conf().filter(|path| path.exists()) else { return Ok(None) };
    let path = path.display().to_string();
    // A user who cannot read the list of discovered nodes gets the file as it is written.
    let discovered = text_file::read(&Paths::from_env().found_nodes()).ok();
    parse(&path, &rhapsody_conf::in_force(read_text(&path)?, discovered.as_deref())).map(Some)
}

/// Reads and parses the file at `path` as it is written, without discovered nodes.
pub fn read(path: &str) -> Result<Conf, Failure> {
    parse(path, &read_text(path)?)
}

pub(super) fn read_text(path: &str) -> Result<String, Failure> {
    text_file::read_settings(path)
        .map_err(|error| Failure::Message(format!("Unable to read Corosync configuration '{path}': {error}")))
}

fn parse(path: &str, text: &str) -> Result<Conf, Failure> {
    Conf::parse(text).map_err(|error| {
        Failure::Message(format!("Unable to parse Corosync configuration '{path}': {error}"))
    })
}

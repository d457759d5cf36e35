//! Converts the text of a corosync.conf into a [`Setup`].

use super::Setup;
use crate::links::LINKS_MAX;
use anyhow::bail;
use rhapsody_conf::{Conf, Settings, Severity, defaults};
use rhapsody_node::links::{LinkMode, Routing};
use rhapsody_node::{Peer, QuorumConfig};

/// A shorter `token` is raised to this. Heartbeats would otherwise load the machine, and a scheduling delay would look
/// like a node failure.
const TOKEN_MIN_MS: u64 = 50;
/// The limit of ignored options that are published in a node attribute.
const IGNORED_OPTIONS_MAX: usize = 32;
const IGNORED_PATH_CHARS_MAX: usize = 100;

/// Parses a corosync.conf. The node's identity and key are left empty.
pub fn parse(text: &str) -> anyhow::Result<Setup> {
    let conf = Conf::parse(text)?;
    refuse_errors(&conf)?;
    let settings = conf.settings();
    Ok(Setup {
        version: settings.config_version,
        text: text.to_owned(),
        networks: Vec::new(),
        id: 0,
        name: String::new(),
        cluster_name: settings.cluster_name.clone().unwrap_or_default(),
        token_ms: settings.token_ms.max(TOKEN_MIN_MS),
        consensus_ms: conf.consensus_ms(),
        encrypted: settings.crypto.cipher != "none",
        authkey: Vec::new(),
        has_former_key: false,
        ignored: ignored_paths(&conf),
        witness_problem: conf.witness_problem().map(|problem| problem.to_string()),
        ip_version: settings.ip_version.clone(),
        routing: routing(&settings),
        nodes: settings.nodes.iter().map(Peer::from).collect(),
        quorum: QuorumConfig::from(&conf),
        written: settings.nodes.iter().map(|node| (node.id, addresses_by_link(node))).collect(),
        ports: ports(&settings),
    })
}

/// Fails with the first error that the check of the file finds.
pub fn refuse_errors(conf: &Conf) -> anyhow::Result<()> {
    match conf.check().iter().find(|problem| problem.severity == Severity::Error) {
        Some(problem) => bail!("{problem}"),
        None => Ok(()),
    }
}

/// The paths of the options that have no effect, each as one word of a node attribute.
fn ignored_paths(conf: &Conf) -> Vec<String> {
    let to_word = |path: &str| {
        path.chars().take(IGNORED_PATH_CHARS_MAX).map(|c| if c.is_whitespace() { '_' } else { c }).collect()
    };
    conf.ignored().iter().take(IGNORED_OPTIONS_MAX).map(|ignored| to_word(&ignored.path)).collect()
}

/// A node's `ringN_addr` for each link number up to its highest.
fn addresses_by_link(node: &rhapsody_conf::Node) -> Vec<Option<String>> {
    let count = node.addresses.last().map_or(0, |(link, _)| usize::from(*link) + 1);
    (0..count).map(|link| node.address(link as u8).map(str::to_owned)).collect()
}

/// The port of each link. By default, the links have consecutive ports.
fn ports(settings: &Settings) -> [u16; LINKS_MAX] {
    let mut ports: [u16; LINKS_MAX] = std::array::from_fn(|link| defaults::PORT + link as u16);
    for link in &settings.links {
        if let Some(port) = ports.get_mut(usize::from(link.number)) {
            *port = link.port;
        }
    }
    ports
}

fn routing(settings: &Settings) -> Routing {
    let mode = match settings.link_mode.as_str() {
        "active" => LinkMode::Active,
        "rr" => LinkMode::RoundRobin,
        // The check of the file accepts only one other value, `passive`.
        _ => LinkMode::Passive,
    };
    Routing::new(mode, |link| settings.link(link as u8).map_or(0, |link| link.priority))
}

//! Converts the text of a corosync.conf into a [`Setup`].

use super::Setup;
use crate::links::LINKS_MAX;
use anyhow::bail;
use rhapsody_conf::{Conf, Settings, Severity, defaults};
use rhapsody_node::config::TieBreaker;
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
    let nodes = settings.nodes.iter();
    let witness = conf.witness().map(|witness| crate::witness::settings(witness, settings.token_ms));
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
        nodes: nodes.map(|node| Peer { id: node.id, name: node.name.clone(), votes: node.votes }).collect(),
        quorum: quorum(&settings.quorum, witness),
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

fn quorum(quorum: &rhapsody_conf::Quorum, device: Option<rhapsody_witness::Settings>) -> QuorumConfig {
    let tie_breaker = quorum.auto_tie_breaker.clone();
    QuorumConfig {
        // Without a `provider`, quorum is not required.
        unasked: quorum.provider.is_none(),
        // Members that run an older version ignore `unasked`. One expected vote makes them always quorate too.
        expected_votes: if quorum.provider.is_some() { quorum.expected_votes } else { 1 },
        device,
        two_node: quorum.two_node,
        wait_for_all: Some(quorum.wait_for_all),
        last_man_standing: quorum.last_man_standing,
        last_man_standing_window_ms: quorum.last_man_standing_window_ms,
        auto_tie_breaker: tie_breaker.is_some(),
        auto_tie_breaker_node: match tie_breaker.unwrap_or_default() {
            rhapsody_conf::TieBreaker::Lowest => TieBreaker::Lowest,
            rhapsody_conf::TieBreaker::Highest => TieBreaker::Highest,
            rhapsody_conf::TieBreaker::Nodes(ids) => TieBreaker::List(ids),
        },
    }
}

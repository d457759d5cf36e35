//! Reads the settings that a node process needs to start: corosync.conf, the authkey, and which node it is.

use super::feeder_link::FeederLink;
use super::{authkey, discovery};
use crate::links::network::DiscoveryNetwork;
use crate::links::{Addresses, interfaces};
use crate::log;
use anyhow::{Context, bail};
use rhapsody_conf::{Conf, Severity};
use rhapsody_host::{Paths, files};
use rhapsody_node::config::{CorosyncConf, TieBreaker};
use rhapsody_node::links::{LinkMode, Routing};
use rhapsody_node::{NodeId, Peer, QuorumConfig};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};

/// With a shorter token, heartbeats would be a load, and a scheduling delay would look like a node failure.
const TOKEN_MIN_MS: u64 = 50;
const PORT_DEFAULT: u16 = rhapsody_conf::defaults::PORT;
const LINKS_MAX: usize = rhapsody_conf::defaults::LINKS as usize;
/// This file exists in /run while the node uses the key that corosync.conf names. Release 0.1.0 does not write it.
const KEY_IS_CONFIGURED: &str = "authkey-is-configured";
/// The limit of ignored options that are published in a node attribute.
const IGNORED_OPTIONS_MAX: usize = 32;
const IGNORED_PATH_CHARS_MAX: usize = 100;

pub struct Setup {
    /// The `config_version` of the file.
    pub version: u64,
    /// The whole file, with the discovered nodes added if it lists none.
    pub text: String,
    /// The networks in which nodes are discovered. Empty if the file lists them.
    pub networks: Vec<DiscoveryNetwork>,
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    pub token_ms: u64,
    pub consensus_ms: u64,
    pub encrypted: bool,
    pub authkey: Vec<u8>,
    /// The key is not the one that corosync.conf names, because the peers may still expect this one.
    pub has_former_key: bool,
    /// Paths of the options that have no effect.
    pub ignored: Vec<String>,
    /// The reason why the quorum device of a file that was already in force is not used.
    pub witness_problem: Option<String>,
    pub ip_version: String,
    pub routing: Routing,
    pub nodes: Vec<Peer>,
    pub quorum: QuorumConfig,
    /// The addresses or host names as written in the file, by node and link.
    pub written: BTreeMap<NodeId, Vec<Option<String>>>,
    pub ports: [u16; LINKS_MAX],
}

impl Setup {
    /// Reads the files. `node_name` is the node's name, if the caller knows it. `in_force` is the corosync.conf that the
    /// node is using, or empty. An unsafe option in that file is tolerated, because refusing it would get the node
    /// fenced.
    pub fn read(paths: &Paths, node_name: Option<&str>, in_force: &str) -> anyhow::Result<Setup> {
        let mut setup = Setup::read_without_key(paths, node_name, in_force)?;
        setup.authkey = authkey::read(paths, &Conf::parse(&setup.text)?)?;
        setup.warn_without_key();
        Ok(setup)
    }

    fn warn_without_key(&self) {
        if self.authkey == authkey::NO_KEY {
            log::warning("there is no authkey: links are not protected");
        }
    }

    fn read_without_key(paths: &Paths, node_name: Option<&str>, in_force: &str) -> anyhow::Result<Setup> {
        let path = paths.corosync_conf();
        let text = rhapsody_host::text_file::read_settings(&path).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => anyhow::anyhow!(
                "there is no cluster on this node ({} does not exist); to make one: \
                 rhapsody cluster setup NAME NODE...",
                path.display()
            ),
            _ => anyhow::anyhow!("cannot read {}: {error}", path.display()),
        })?;
        let conf = Conf::parse(&text).map_err(anyhow::Error::new);
        let setup = conf.and_then(|conf| {
            refuse_unsafe(&conf, in_force)?;
            let setup = if !discovery::is_needed(paths, &conf) {
                let mut setup = parse(&text)?;
                (setup.id, setup.name) = setup.find_self(node_name)?;
                setup
            } else {
                discovery::initial_setup(paths, &conf, node_name)?
            };
            let mut problems = conf.check();
            for ignored in conf.ignored() {
                if problems.iter().all(|problem| problem.line != Some(ignored.line)) {
                    problems.push(ignored.problem());
                }
            }
            problems.iter().for_each(|problem| log::warning(problem.to_string()));
            Ok(setup)
        });
        setup.with_context(|| path.display().to_string())
    }

    /// Like [`read`](Self::read), except after a crash or a detach. The new process must then reach its peers at
    /// once, or the node is fenced. So it keeps the node's name, and falls back to the file in force if the one on
    /// disk has become unusable.
    pub fn read_at_start(paths: &Paths, node_name: Option<&str>) -> anyhow::Result<Setup> {
        let before = [paths.node_name(), paths.corosync_conf_in_force()].map(fs::read_to_string);
        let ([Ok(name), Ok(text)], true) = (before, paths.corosync_conf().exists()) else {
            return Setup::read(paths, node_name, "");
        };
        let mut setup =
            Setup::read_without_key(paths, node_name.or(Some(&name)), &text).or_else(|error| {
                let is_usable = |new: String| {
                    parse(&new).is_ok()
                        && Conf::parse(&new).is_ok_and(|conf| refuse_unsafe(&conf, &text).is_ok())
                };
                if rhapsody_host::text_file::read_settings(paths.corosync_conf()).is_ok_and(is_usable) {
                    return Setup::read_without_key(paths, node_name, &text);
                }
                let mut setup = parse(&text)?;
                (setup.id, setup.name) = setup.find_self(Some(&name))?;
                log::error(format!("{error:#}; the corosync.conf that was in force stays so"));
                Ok(setup)
            })?;
        let conf = Conf::parse(&setup.text)?;
        let configured = authkey::read(paths, &conf);
        if paths.run().join(KEY_IS_CONFIGURED).exists() {
            setup.authkey = configured?;
        } else {
            let configured = configured.ok();
            setup.authkey =
                authkey::read_as_0_1_0(paths, &conf).or_else(|error| configured.clone().ok_or(error))?;
            setup.has_former_key = configured.as_ref() != Some(&setup.authkey);
        }
        setup.warn_without_key();
        Ok(setup)
    }

    /// Records the node's name, key and file in /run for the next node process. Without them, it reads the files as
    /// at any start.
    pub fn record_in_force(&self, paths: &Paths) {
        let _ = files::write_volatile(&paths.node_name(), self.name.as_bytes(), 0o644);
        let marker = paths.run().join(KEY_IS_CONFIGURED);
        let _ = if self.has_former_key { fs::remove_file(marker) } else { fs::write(marker, "") };
        if self.networks.is_empty() {
            let _ = files::write_volatile(&paths.corosync_conf_in_force(), self.text.as_bytes(), 0o600);
        }
    }

    /// Completes the setup of a newer file with the identity, key and discovery networks of the previous setup.
    pub fn with_identity_of(self, before: &mut Setup) -> Setup {
        Setup {
            id: before.id,
            name: before.name.clone(),
            authkey: std::mem::take(&mut before.authkey),
            has_former_key: before.has_former_key,
            networks: std::mem::take(&mut before.networks),
            ..self
        }
    }

    /// Finds this node in the nodelist: by `node_name` if given, else by a local address, else by the host name. Names
    /// are resolved only if all that fails.
    fn find_self(&self, node_name: Option<&str>) -> anyhow::Result<(NodeId, String)> {
        let by_name = |name: &str| self.nodes.iter().find(|node| node.name == name);
        if let Some(name) = node_name {
            let node = by_name(name).with_context(|| format!("node '{name}' is not in the nodelist"))?;
            return Ok((node.id, node.name.clone()));
        }
        let local: BTreeSet<IpAddr> = interfaces::local_addresses().unwrap_or_default();
        let by_address = |look_up| {
            let addresses = self.addresses(look_up);
            let mut matching = self.nodes.iter().filter(|node| {
                addresses
                    .get(&node.id)
                    .into_iter()
                    .flatten()
                    .flatten()
                    .any(|address| local.contains(&address.ip()))
            });
            matching.next().filter(|_| matching.next().is_none())
        };
        if let Some(node) = by_address(false) {
            return Ok((node.id, node.name.clone()));
        }
        let host = host_name();
        let short = host.split('.').next().unwrap_or_default();
        let node = by_name(&host).or_else(|| by_name(short)).or_else(|| {
            // A ring address that equals the host name identifies the node too.
            self.nodes.iter().find(|node| {
                let mut written = self.written.get(&node.id).into_iter().flatten().flatten();
                written.any(|address| *address == host || *address == short)
            })
        });
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        let node = node.or_else(|| by_address(true)).with_context(|| {
            format!(
                "this machine is in no nodelist entry: none of the addresses is here and its name '{host}' is \
                 none of {}",
                names.join(", ")
            )
        })?;
        Ok((node.id, node.name.clone()))
    }

    /// The settings that the driver can apply while it runs.
    pub fn corosync(&self) -> CorosyncConf {
        CorosyncConf {
            version: self.version,
            nodes: self.nodes.clone(),
            token_ms: self.token_ms,
            quorum: self.quorum.clone(),
            found: discovery::discovered_nodes(&self.text).is_some(),
            text: self.text.clone(),
        }
    }

    /// As much of `consensus` as this node's watchdog allows.
    pub fn usable_consensus_ms(&self, feeder: Option<&FeederLink>) -> u64 {
        let watchdog = feeder.and_then(FeederLink::announcement);
        rhapsody_node::heartbeat::usable_consensus_ms(self.consensus_ms, &self.corosync(), watchdog.as_ref())
    }

    /// The addresses of all nodes. Host names are resolved only with `look_up`, and are otherwise `None`.
    pub fn addresses(&self, look_up: bool) -> Addresses {
        resolve(&self.written, &self.ports, look_up.then_some(&self.ip_version))
    }

    /// This node's addresses, for the check that they are free. Names are resolved only if one of the ports is taken
    /// on this machine, so that an ordinary start never waits for a name server.
    pub fn own_addresses_to_check(&self) -> Addresses {
        let own = self.written.get(&self.id).cloned().unwrap_or_default();
        let is_taken = |port: u16| {
            [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()].into_iter().any(|wildcard| {
                UdpSocket::bind((wildcard, port))
                    .is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
            })
        };
        let is_name = |text: &String| text.parse::<IpAddr>().is_err();
        let look_up =
            own.iter().zip(self.ports).any(|(text, port)| text.iter().any(is_name) && is_taken(port));
        resolve(&BTreeMap::from([(self.id, own)]), &self.ports, look_up.then_some(&self.ip_version))
    }

    /// Whether host names are among the addresses.
    pub fn has_names(&self) -> bool {
        self.written.values().flatten().flatten().any(|text| text.parse::<IpAddr>().is_err())
    }
}

pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// Parses the written addresses. With an `ip_version` it also resolves host names, which may take long.
pub fn resolve(
    written: &BTreeMap<NodeId, Vec<Option<String>>>,
    ports: &[u16; LINKS_MAX],
    ip_version: Option<&str>,
) -> Addresses {
    let resolved = |link: usize, text: &str| match text.parse::<IpAddr>() {
        Ok(address) => Some(SocketAddr::new(address, ports[link])),
        Err(_) => {
            let ip_version = ip_version?;
            preferred((text, ports[link]).to_socket_addrs().ok()?, ip_version)
        }
    };
    let resolve_node = |links: &Vec<Option<String>>| -> Vec<Option<SocketAddr>> {
        links.iter().enumerate().map(|(link, text)| resolved(link, text.as_deref()?)).collect()
    };
    written.iter().map(|(id, links)| (*id, resolve_node(links))).collect()
}

/// The first of a name's addresses in the family that `ip_version` prefers.
fn preferred(addresses: impl Iterator<Item = SocketAddr>, ip_version: &str) -> Option<SocketAddr> {
    let is_preferred = |address: &SocketAddr| address.is_ipv4() == ip_version.starts_with("ipv4");
    let takes_both = ip_version.contains('-');
    addresses
        .filter(|address| takes_both || is_preferred(address))
        .min_by_key(|address| !is_preferred(address))
}

fn refuse_unsafe(conf: &Conf, in_force: &str) -> anyhow::Result<()> {
    match conf.unsafe_since(&Conf::parse(in_force).unwrap_or_default()) {
        Some(problem) => bail!("{problem}"),
        None => Ok(()),
    }
}

pub fn refuse_errors(conf: &Conf) -> anyhow::Result<()> {
    match conf.check().iter().find(|problem| problem.severity == Severity::Error) {
        Some(problem) => bail!("{problem}"),
        None => Ok(()),
    }
}

/// Parses a corosync.conf. The node's identity and key are left empty.
pub fn parse(text: &str) -> anyhow::Result<Setup> {
    let conf = Conf::parse(text)?;
    refuse_errors(&conf)?;
    let settings = conf.settings();
    let mut ports: [u16; LINKS_MAX] = std::array::from_fn(|link| PORT_DEFAULT + link as u16);
    for link in &settings.links {
        if let Some(port) = ports.get_mut(usize::from(link.number)) {
            *port = link.port;
        }
    }
    let written = settings.nodes.iter().map(|node| {
        let count = node.addresses.last().map_or(0, |(link, _)| usize::from(*link) + 1);
        let links = (0..count).map(|link| node.address(link as u8).map(str::to_owned)).collect();
        (node.id, links)
    });
    let sanitize = |path: &str| {
        path.chars().take(IGNORED_PATH_CHARS_MAX).map(|c| if c.is_whitespace() { '_' } else { c }).collect()
    };
    Ok(Setup {
        has_former_key: false,
        ignored: conf
            .ignored()
            .iter()
            .take(IGNORED_OPTIONS_MAX)
            .map(|ignored| sanitize(&ignored.path))
            .collect(),
        witness_problem: conf.witness_problem().map(|problem| problem.to_string()),
        ip_version: settings.ip_version.clone(),
        routing: routing(&settings),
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
        written: written.collect(),
        nodes: settings
            .nodes
            .iter()
            .map(|node| Peer { id: node.id, name: node.name.clone(), votes: node.votes })
            .collect(),
        quorum: quorum(
            &settings.quorum,
            conf.witness().map(|witness| crate::witness::settings(witness, settings.token_ms)),
        ),
        ports,
    })
}

fn routing(settings: &rhapsody_conf::Settings) -> Routing {
    let mode = match settings.link_mode.as_str() {
        "active" => LinkMode::Active,
        "rr" => LinkMode::RoundRobin,
        _ => LinkMode::Passive,
    };
    Routing::new(mode, |link| settings.link(link as u8).map_or(0, |link| link.priority))
}

fn quorum(quorum: &rhapsody_conf::Quorum, device: Option<rhapsody_witness::Settings>) -> QuorumConfig {
    let tie_breaker = quorum.auto_tie_breaker.clone();
    QuorumConfig {
        unasked: quorum.provider.is_none(),
        // One expected vote has the same effect on members of a version without `unasked`.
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

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "totem {\n    version: 2\n    cluster_name: c\n    transport: knet\n    token: 1000\n    \
        token_coefficient: 100\n    crypto_cipher: aes256\n    crypto_hash: sha256\n    interface {\n        linknumber: 1\n        \
        mcastport: 6000\n    }\n}\n\n# a comment\nnodelist {\n    node {\n        ring0_addr: 192.0.2.1\n        \
        ring1_addr: fd00::1\n        name: n1\n        nodeid: 4\n    }\n\n    node {\n        ring0_addr: n2\n        \
        name: n2\n        nodeid: 2\n    }\n    node {\n        ring0_addr: 127.0.0.1\n        name: n3\n        nodeid: 3\n    }\n}\n\n\
        quorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";

    #[test]
    fn a_file_is_parsed_and_this_node_is_found_in_it() {
        let setup = parse(CONF).unwrap();
        assert_eq!((setup.token_ms, setup.encrypted, setup.cluster_name.as_str()), (1100, true, "c"));
        let nodes: Vec<_> = setup.nodes.iter().map(|node| (node.id, node.name.as_str())).collect();
        assert_eq!(nodes, [(2, "n2"), (3, "n3"), (4, "n1")]);
        assert!(setup.quorum.expected_votes == 3 && setup.has_names());
        let addresses = setup.addresses(false);
        assert_eq!(addresses[&4], ["192.0.2.1:5405".parse().ok(), "[fd00::1]:6000".parse().ok()]);
        assert_eq!(addresses[&2], [None]);
        assert_eq!(setup.find_self(None).unwrap(), (3, "n3".to_owned()), "by its address");
        assert_eq!(setup.find_self(Some("n2")).unwrap().0, 2);
        assert!(setup.find_self(Some("n9")).unwrap_err().to_string().contains("n9"));
        let named =
            parse(&CONF.replace("127.0.0.1", "localhost").replace("addr: n2", "addr: 203.0.113.2")).unwrap();
        assert_eq!(named.find_self(None).unwrap().0, 3, "by its resolved name");
        let far =
            parse(&CONF.replace("127.0.0.1", "192.0.2.3").replace("addr: n2", "addr: 203.0.113.2")).unwrap();
        assert!(far.find_self(None).unwrap_err().to_string().contains("n2, n3, n1"));
    }

    #[test]
    fn the_mode_and_the_priorities_choose_the_links() {
        let chosen = |conf: String| parse(&conf).unwrap().routing.choose(0b11, 0);
        assert_eq!(chosen(CONF.replace("mcastport: 6000", "knet_link_priority: 9")), 0b10);
        assert_eq!(chosen(CONF.replace("token: 1000", "link_mode: active")), 0b11);
    }

    #[test]
    fn ip_version_chooses_among_the_addresses_of_a_name() {
        let [v4, other_v4, v6]: [SocketAddr; 3] =
            ["10.0.0.1:1", "10.0.0.2:1", "[fd00::1]:1"].map(|a| a.parse().unwrap());
        let chosen = |addresses: &[SocketAddr]| {
            ["ipv4", "ipv6", "ipv4-6", "ipv6-4"].map(|version| preferred(addresses.iter().copied(), version))
        };
        assert_eq!(chosen(&[v6, v4, other_v4]), [Some(v4), Some(v6), Some(v4), Some(v6)]);
        assert_eq!(chosen(&[v4]), [Some(v4), None, Some(v4), Some(v4)]);
        assert_eq!(chosen(&[v6]), [None, Some(v6), Some(v6), Some(v6)]);
    }

    #[test]
    fn unsafe_settings_refuse_a_start_but_not_the_successor_of_a_running_node() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        for directory in [paths.at("/etc/corosync"), paths.run()] {
            fs::create_dir_all(directory).unwrap();
        }
        let start = || Setup::read_at_start(&paths, Some("n1"));
        let refusal = || format!("{:#}", start().err().unwrap());
        let hash_only = CONF.replace("aes256", "none");
        let with_device = hash_only.replace("two_node: 1", "device {\nmodel: net\n}");
        fs::write(paths.corosync_conf(), &hash_only).unwrap();
        assert!(refusal().contains("cannot read the authkey"), "{}", refusal());
        fs::write(paths.corosync_conf(), &with_device).unwrap();
        assert!(refusal().contains("`host` is missing"), "{}", refusal());

        // These are the files that release 0.1.0 leaves for its successor.
        fs::write(paths.node_name(), "n1").unwrap();
        fs::write(paths.corosync_conf_in_force(), &with_device).unwrap();
        let setup = start().unwrap();
        assert!(setup.has_former_key && setup.authkey == authkey::NO_KEY);
        assert!(setup.witness_problem.is_some() && setup.quorum.device.is_none());

        // A device that was added to the file since then does not come into force.
        fs::write(paths.corosync_conf_in_force(), &hash_only).unwrap();
        assert_eq!(start().unwrap().text, hash_only);
    }

    #[test]
    fn a_bad_file_is_refused_with_its_line() {
        let error = parse(&CONF.replace("nodeid: 3", "nodeid: 2")).err().unwrap().to_string();
        assert!(error.contains("line"), "{error}");
        assert!(parse("totem {\n").is_err());
    }
}

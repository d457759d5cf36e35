//! The settings that a node process runs with: corosync.conf, the authkey, and which node it is.

mod addresses;
mod identity;
mod parsing;
mod reading;
#[cfg(test)]
mod tests;

pub use addresses::{Endpoints, WrittenAddresses};
pub use identity::host_name;
pub use parsing::{parse, refuse_errors};

use super::discovery;
use super::feeder_link::FeederLink;
use crate::links::LINKS_MAX;
use crate::links::network::DiscoveryNetwork;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::links::Routing;
use rhapsody_node::{NodeId, Peer, QuorumConfig};

pub struct Setup {
    /// The `config_version` of the file.
    pub version: u64,
    /// The whole file, with the discovered nodes added if it lists none.
    pub text: String,
    /// The networks in which nodes are discovered. Empty if the file lists them.
    pub networks: Vec<DiscoveryNetwork>,
    /// The id and name of this node.
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    pub token_ms: u64,
    pub consensus_ms: u64,
    /// `crypto_cipher` is not `none`.
    pub encrypted: bool,
    pub authkey: Vec<u8>,
    /// The key is not the one that corosync.conf names, because the peers may still expect this one.
    pub has_former_key: bool,
    /// Paths of the options that have no effect.
    pub ignored: Vec<String>,
    /// The reason why the quorum device of a file that was already in force is not used.
    pub witness_problem: Option<String>,
    /// The value of `totem.ip_version`, such as `ipv6-4`.
    pub ip_version: String,
    pub routing: Routing,
    pub nodes: Vec<Peer>,
    pub quorum: QuorumConfig,
    /// The addresses or host names as written in the file.
    pub written: WrittenAddresses,
    /// The UDP port of each link.
    pub ports: [u16; LINKS_MAX],
}

impl Setup {
    /// Completes the setup of a newer file with the identity, key and discovery networks of the previous setup. The key
    /// and the networks are moved out of `before`, so the caller must replace it with the result.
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
}

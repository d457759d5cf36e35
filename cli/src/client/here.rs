//! The machine on which a command is typed. Its user's home directory may be shared with others.

use super::known_hosts::Destination;
use rhapsody_host::{Paths, addresses};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, ToSocketAddrs};

/// Clones often share the id, and the nodes of two clusters often share the name. So both must be equal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Machine {
    pub name: String,
    /// A digest, because the machine's id is confidential.
    id: String,
}

impl Machine {
    pub fn this() -> Machine {
        let paths = Paths::from_env();
        let id = std::fs::read_to_string(paths.at("/etc/machine-id")).unwrap_or_default();
        let id = rhapsody_tls::fingerprint(format!("rhapsody context {}", id.trim()).as_bytes());
        Machine { name: paths.host_name(), id }
    }
}

/// Whether pcsd is installed here or has ever run here, so that the user may take this machine for a node.
pub fn has_daemon() -> bool {
    let paths = Paths::from_env();
    paths.pcsd_socket().exists()
        || paths.pcsd("").try_exists().unwrap_or(true)
        || rhapsody_engine::programs::find("rhapsody-pcsd").is_ok()
}

/// Leaves out the names that do not resolve.
pub fn resolve(destinations: &[Destination]) -> Vec<(IpAddr, u16)> {
    let found =
        destinations.iter().flat_map(|it| (it.addr.trim_matches(['[', ']']), it.port).to_socket_addrs());
    found.flatten().map(|it| (it.ip(), it.port())).collect()
}

/// An address of these destinations, unless one of them is known to be of this machine.
pub fn foreign_address(destinations: &[Destination]) -> Option<IpAddr> {
    let own = addresses::locals().unwrap_or_default();
    let is_own = |address: &IpAddr| address.is_loopback() || own.iter().any(|it| it.address == *address);
    let found: Vec<IpAddr> = resolve(destinations).into_iter().map(|(address, _)| address).collect();
    found.first().copied().filter(|_| !found.iter().any(is_own))
}

//! Turns the `ringN_addr` values of corosync.conf into socket addresses.

use super::Setup;
use crate::links::{Addresses, LINKS_MAX};
use rhapsody_node::NodeId;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};

/// IP addresses or host names, by node and link number. `None` stands for a link that the node does not have.
pub type WrittenAddresses = BTreeMap<NodeId, Vec<Option<String>>>;

/// The way in which [`resolve`] treats a host name.
#[derive(Clone, Copy)]
pub enum HostNames<'a> {
    /// Leaves it without an address, and so never blocks.
    Skip,
    /// Asks the name server, which may take long. `ip_version` is the value of `totem.ip_version`.
    LookUp { ip_version: &'a str },
}

impl Setup {
    /// The addresses of all nodes, with `None` for each host name.
    pub fn literal_addresses(&self) -> Addresses {
        resolve(&self.written, &self.ports, HostNames::Skip)
    }

    /// The addresses of all nodes. This waits for the name server.
    pub(super) fn look_up_addresses(&self) -> Addresses {
        resolve(&self.written, &self.ports, HostNames::LookUp { ip_version: &self.ip_version })
    }

    /// This node's addresses, for the check that they are free. Names are resolved only if one of the ports is taken
    /// on this machine, so that an ordinary start never waits for a name server.
    pub fn own_addresses_to_check(&self) -> Addresses {
        let links = self.written.get(&self.id).cloned().unwrap_or_default();
        let needs_lookup = links
            .iter()
            .zip(self.ports)
            .any(|(text, port)| text.as_deref().is_some_and(is_host_name) && is_port_taken(port));
        let host_names =
            if needs_lookup { HostNames::LookUp { ip_version: &self.ip_version } } else { HostNames::Skip };
        resolve(&BTreeMap::from([(self.id, links)]), &self.ports, host_names)
    }

    /// Whether host names are among the addresses.
    pub fn has_names(&self) -> bool {
        self.written.values().flatten().flatten().any(|text| is_host_name(text))
    }
}

/// Converts the written addresses. A host name that is skipped, or whose lookup fails, becomes `None`.
pub fn resolve(written: &WrittenAddresses, ports: &[u16; LINKS_MAX], host_names: HostNames) -> Addresses {
    let mut addresses = Addresses::new();
    for (id, links) in written {
        let links = links.iter().enumerate();
        let resolved = links.map(|(link, text)| resolve_one(text.as_deref()?, ports[link], host_names));
        addresses.insert(*id, resolved.collect());
    }
    addresses
}

fn resolve_one(text: &str, port: u16, host_names: HostNames) -> Option<SocketAddr> {
    if let Ok(address) = text.parse::<IpAddr>() {
        return Some(SocketAddr::new(address, port));
    }
    let HostNames::LookUp { ip_version } = host_names else { return None };
    preferred((text, port).to_socket_addrs().ok()?, ip_version)
}

/// The first of a name's addresses in the family that `ip_version` prefers. `ipv4-6` and `ipv6-4` fall back to the
/// other family.
fn preferred(addresses: impl Iterator<Item = SocketAddr>, ip_version: &str) -> Option<SocketAddr> {
    let is_preferred = |address: &SocketAddr| address.is_ipv4() == ip_version.starts_with("ipv4");
    let takes_both = ip_version.contains('-');
    addresses
        .filter(|address| takes_both || is_preferred(address))
        .min_by_key(|address| !is_preferred(address))
}

fn is_host_name(text: &str) -> bool {
    text.parse::<IpAddr>().is_err()
}

/// Whether this UDP port is bound on any address of this machine.
fn is_port_taken(port: u16) -> bool {
    [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()].into_iter().any(|wildcard| {
        UdpSocket::bind((wildcard, port)).is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ip_version_chooses_among_the_addresses_of_a_name() {
        let [v4, other_v4, v6]: [SocketAddr; 3] =
            ["10.0.0.1:1", "10.0.0.2:1", "[fd00::1]:1"].map(|text| text.parse().unwrap());
        let chosen = |addresses: &[SocketAddr]| {
            ["ipv4", "ipv6", "ipv4-6", "ipv6-4"].map(|version| preferred(addresses.iter().copied(), version))
        };
        assert_eq!(chosen(&[v6, v4, other_v4]), [Some(v4), Some(v6), Some(v4), Some(v6)]);
        assert_eq!(chosen(&[v4]), [Some(v4), None, Some(v4), Some(v4)]);
        assert_eq!(chosen(&[v6]), [None, Some(v6), Some(v6), Some(v6)]);
    }
}

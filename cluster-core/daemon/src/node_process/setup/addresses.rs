//! Turns the `ringN_addr` values of corosync.conf into socket addresses.

use super::Setup;
use crate::links::{Addresses, LINKS_MAX};
use rhapsody_host::Paths;
use rhapsody_host::names::Resolver;
use rhapsody_node::NodeId;
use rhapsody_node::links::Link;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

/// How long a start waits for the name server, to see whether another program has bound this node's address.
const OWN_LOOKUP_TIMEOUT: Duration = Duration::from_millis(500);

/// IP addresses or host names, by node and link number. `None` stands for a link that the node does not have.
pub type WrittenAddresses = BTreeMap<NodeId, Vec<Option<String>>>;

/// The part of corosync.conf from which the socket addresses follow.
#[derive(Clone)]
pub struct Endpoints {
    pub written: WrittenAddresses,
    ports: [u16; LINKS_MAX],
    ip_version: String,
}

impl Setup {
    pub fn endpoints(&self) -> Endpoints {
        Endpoints { written: self.written.clone(), ports: self.ports, ip_version: self.ip_version.clone() }
    }

    /// The addresses of all nodes, with `None` for each host name.
    pub fn literal_addresses(&self) -> Addresses {
        self.endpoints().addresses(|_| Vec::new())
    }

    /// The addresses by which this machine finds itself in the nodelist. An outdated one might be another node's by now,
    /// so this waits for the name server, and takes a stored address only if the lookup fails.
    pub(super) fn look_up_addresses(&self, paths: &Paths) -> Addresses {
        let (endpoints, resolver) = (self.endpoints(), Resolver::new(paths));
        endpoints.look_up(&resolver, Duration::MAX);
        endpoints.addresses(|name| resolver.last_good(name))
    }

    /// This node's addresses, for the check that they are free. Names are resolved only if one of the ports is taken
    /// on this machine, so that an ordinary start never waits for a name server.
    pub fn own_addresses_to_check(&self, paths: &Paths) -> Addresses {
        let (mut own, resolver) = (self.endpoints(), Resolver::new(paths));
        own.written.retain(|id, _| *id == self.id);
        let mut links = own.written.values().flatten().zip(self.ports);
        if links.any(|(text, port)| text.as_deref().is_some_and(is_host_name) && is_port_taken(port)) {
            own.look_up(&resolver, OWN_LOOKUP_TIMEOUT);
        }
        own.addresses(|name| resolver.fresh(name))
    }
}

impl Endpoints {
    /// The host names among the addresses.
    pub fn names(&self) -> Vec<&str> {
        self.named_links().map(|(_, name)| name).collect()
    }

    /// Looks all names up side by side. Returns false if a lookup still runs after `limit`.
    pub fn look_up(&self, resolver: &Resolver, limit: Duration) -> bool {
        let names = self.names();
        names.iter().for_each(|name| resolver.look_up(name));
        resolver.wait(&names, limit)
    }

    /// The host name of each link that has one, also for this node.
    pub fn named_links(&self) -> impl Iterator<Item = (Link, &str)> {
        self.written.iter().flat_map(|(id, links)| {
            let texts =
                links.iter().enumerate().filter_map(|(link, text)| Some(((*id, link), text.as_deref()?)));
            texts.filter(|(_, text)| is_host_name(text))
        })
    }

    /// The one of these addresses that `ip_version` prefers, with the link's port.
    pub fn pick(&self, link: usize, addresses: impl IntoIterator<Item = SocketAddr>) -> Option<SocketAddr> {
        let mut address = preferred(addresses.into_iter(), &self.ip_version)?;
        address.set_port(*self.ports.get(link)?);
        Some(address)
    }

    #[cfg(test)]
    pub fn of_names(names: &[&str]) -> Endpoints {
        let written = (1..).zip(names).map(|(id, name)| (id, vec![Some((*name).to_owned())])).collect();
        Endpoints { written, ports: [5405; LINKS_MAX], ip_version: "ipv6-4".to_owned() }
    }

    /// Converts the written addresses. A host name for which `addresses_of` returns no usable one becomes `None`.
    pub fn addresses(&self, addresses_of: impl Fn(&str) -> Vec<SocketAddr>) -> Addresses {
        let convert = |(text, port): (&Option<String>, u16)| {
            let text = text.as_deref()?;
            let mut address = match text.parse::<IpAddr>() {
                Ok(address) => SocketAddr::new(address, 0),
                Err(_) => preferred(addresses_of(text).into_iter(), &self.ip_version)?,
            };
            address.set_port(port);
            Some(address)
        };
        self.written
            .iter()
            .map(|(id, links)| (*id, links.iter().zip(self.ports).map(convert).collect()))
            .collect()
    }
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

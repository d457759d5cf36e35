//! The network in which nodes discover each other if corosync.conf does not list them, and this machine's address in
//! it.

use super::interfaces::LocalAddress;
use anyhow::bail;
use rhapsody_conf::{Callers, Node, Search};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

/// A link that is used for discovery, with this machine's address on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveryNetwork {
    pub local_address: Ipv4Addr,
    /// The prefix length of the network. `None` while the interface is not up.
    pub prefix: Option<u8>,
    pub search: Search,
}

impl DiscoveryNetwork {
    /// Chooses this machine's address in the network of `search`. `previous` is the address that was chosen last time.
    /// It is used if the interface is not up yet.
    pub fn find(
        search: Search,
        locals: &[LocalAddress],
        previous: Option<Ipv4Addr>,
    ) -> anyhow::Result<DiscoveryNetwork> {
        let network = search.network;
        let candidates = locals.iter().filter_map(|local| match local.address {
            IpAddr::V4(address) if in_same_network(address, network, local.prefix) => Some((address, local)),
            _ => None,
        });
        // An address that `bindnetaddr` names exactly is preferred, and then the previous one. Secondary addresses come
        // last, because a virtual address may move to another node.
        let best = candidates.min_by_key(|(address, local)| {
            (*address != network, Some(*address) != previous, local.secondary)
        });
        let (local_address, prefix) = match (best, previous) {
            (Some((address, local)), _) => (address, Some(local.prefix)),
            (None, Some(address)) => (address, None),
            (None, None) => bail!(
                "no address of this machine is in the network {network}, which `bindnetaddr` names; \
                 it has {}: write the network of the cluster there",
                list_usable_addresses(locals)
            ),
        };
        Ok(DiscoveryNetwork { local_address, prefix, search })
    }

    /// The port from which announcements are sent, and at which unicast ones arrive: the one below `mcastport`.
    pub fn unicast_port(&self) -> u16 {
        self.search.port - 1
    }

    /// Whether the node's address fits this network. A node that was discovered before `bindnetaddr` changed may not.
    pub fn can_hold(&self, node: &Node) -> bool {
        let address = node.address(self.search.link).and_then(|address| address.parse().ok());
        address.is_some_and(|address| match (&self.search.callers, self.prefix) {
            (Callers::Members(members), _) => address == self.local_address || members.contains(&address),
            (_, Some(prefix)) => in_same_network(address, self.local_address, prefix),
            (_, None) => true,
        })
    }
}

fn list_usable_addresses(locals: &[LocalAddress]) -> String {
    let usable = locals.iter().filter(|local| local.address.is_ipv4() && !local.address.is_loopback());
    let addresses: Vec<String> = usable.map(|local| format!("{}/{}", local.address, local.prefix)).collect();
    if addresses.is_empty() { "none".to_owned() } else { addresses.join(", ") }
}

fn in_same_network(a: Ipv4Addr, b: Ipv4Addr, prefix: u8) -> bool {
    let network = |address: Ipv4Addr| u32::from(address).checked_shr(32 - u32::from(prefix.min(32)));
    network(a) == network(b)
}

impl fmt::Display for DiscoveryNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Search { port, callers, .. } = &self.search;
        match callers {
            Callers::Group(group) => {
                write!(f, "by multicast from {} to {group}, port {port}/udp", self.local_address)
            }
            Callers::Broadcast => write!(f, "by broadcast from {}, port {port}/udp", self.local_address),
            Callers::Members(_) => {
                write!(f, "among the members of {}, port {}/udp", self.local_address, self.unicast_port())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_conf::Conf;

    fn search(network: &str) -> Search {
        let text = format!("totem {{ interface {{ bindnetaddr: {network} }} }}");
        Conf::parse(&text).unwrap().searches().remove(0)
    }

    fn locals() -> [LocalAddress; 5] {
        let local =
            |address: &str, prefix, secondary| LocalAddress::new(address.parse().unwrap(), prefix, secondary);
        [
            local("127.0.0.1", 8, false),
            local("10.0.0.100", 24, true),
            local("10.0.0.7", 24, false),
            local("10.0.1.7", 24, false),
            local("fd00::1", 64, false),
        ]
    }

    #[test]
    fn the_local_address_is_chosen_from_the_network() {
        let local_address = |network: &str, previous: Option<&str>| {
            let previous = previous.map(|text| text.parse().unwrap());
            DiscoveryNetwork::find(search(network), &locals(), previous)
                .map(|found| found.local_address.to_string())
        };
        assert_eq!(local_address("10.0.0.0", None).unwrap(), "10.0.0.7");
        assert_eq!(local_address("10.0.0.9", None).unwrap(), "10.0.0.7", "the file of the other machine");
        assert_eq!(local_address("10.0.1.0", Some("10.0.0.7")).unwrap(), "10.0.1.7");
        assert_eq!(
            local_address("192.0.2.0", Some("192.0.2.4")).unwrap(),
            "192.0.2.4",
            "its interface is not up yet"
        );
        let error = local_address("192.0.2.0", None).unwrap_err().to_string();
        assert!(error.contains("192.0.2.0") && error.contains("10.0.0.7/24"), "{error}");
    }

    #[test]
    fn a_network_holds_only_nodes_with_an_address_in_it() {
        let network = DiscoveryNetwork::find(search("10.0.1.0"), &locals(), None).unwrap();
        let node =
            |address: &str| Node { id: 1, name: "a".into(), addresses: vec![(0, address.into())], votes: 1 };
        assert!(network.can_hold(&node("10.0.1.9")) && !network.can_hold(&node("10.0.0.9")));
    }
}

//! The network in which nodes discover each other if corosync.conf does not list them, and this machine's address in
//! it.

use super::interfaces::Local;
use anyhow::Context;
use rhapsody_conf::{Callers, Node, Search};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

/// A link that is used for discovery, with this machine's address on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveryNetwork {
    pub own: Ipv4Addr,
    /// The prefix length of the network. `None` while the interface is not up.
    pub prefix: Option<u8>,
    pub search: Search,
}

impl DiscoveryNetwork {
    /// `before` is this machine's last address in the network. It is used if the interface is not up yet.
    pub fn find(
        search: Search,
        locals: &[Local],
        before: Option<Ipv4Addr>,
    ) -> anyhow::Result<DiscoveryNetwork> {
        let network = search.network;
        let here = locals.iter().filter_map(|local| match local.address {
            IpAddr::V4(address) if in_same_network(address, network, local.prefix) => Some((address, local)),
            _ => None,
        });
        // Secondary addresses come last, because a virtual address may move to another node.
        let best = here
            .min_by_key(|(address, local)| (*address != network, Some(*address) != before, local.secondary));
        let best = best.map(|(address, local)| (address, Some(local.prefix)));
        let (own, prefix) = best.or(before.map(|address| (address, None))).with_context(|| {
            let all = locals.iter().filter(|local| local.address.is_ipv4() && !local.address.is_loopback());
            let all: Vec<String> = all.map(|local| format!("{}/{}", local.address, local.prefix)).collect();
            format!(
                "no address of this machine is in the network {network}, which `bindnetaddr` names; it has {}: \
                 write the network of the cluster there",
                if all.is_empty() { "none".to_owned() } else { all.join(", ") }
            )
        })?;
        Ok(DiscoveryNetwork { own, prefix, search })
    }

    /// Whether the node's address fits this network. A node that was discovered before `bindnetaddr` changed may not.
    pub fn can_hold(&self, node: &Node) -> bool {
        let address = node.address(self.search.link).and_then(|address| address.parse().ok());
        address.is_some_and(|address| match (&self.search.callers, self.prefix) {
            (Callers::Members(members), _) => address == self.own || members.contains(&address),
            (_, Some(prefix)) => in_same_network(address, self.own, prefix),
            (_, None) => true,
        })
    }
}

fn in_same_network(one: Ipv4Addr, other: Ipv4Addr, prefix: u8) -> bool {
    let network = |address: Ipv4Addr| u32::from(address).checked_shr(32 - u32::from(prefix.min(32)));
    network(one) == network(other)
}

impl fmt::Display for DiscoveryNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Search { port, callers, .. } = &self.search;
        match callers {
            Callers::Group(group) => write!(f, "by multicast from {} to {group}, port {port}/udp", self.own),
            Callers::Broadcast => write!(f, "by broadcast from {}, port {port}/udp", self.own),
            Callers::Members(_) => write!(f, "among the members of {}, port {}/udp", self.own, port - 1),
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

    #[test]
    fn the_own_address_is_chosen_from_the_network() {
        let local = |address: &str, prefix, secondary| Local {
            address: address.parse().unwrap(),
            prefix,
            secondary,
            interface: 1,
        };
        let locals = [
            local("127.0.0.1", 8, false),
            local("10.0.0.100", 24, true),
            local("10.0.0.7", 24, false),
            local("10.0.1.7", 24, false),
            local("fd00::1", 64, false),
        ];
        let own = |network: &str, before: Option<&str>| {
            let before = before.map(|text| text.parse().unwrap());
            DiscoveryNetwork::find(search(network), &locals, before).map(|found| found.own.to_string())
        };
        assert_eq!(own("10.0.0.0", None).unwrap(), "10.0.0.7");
        assert_eq!(own("10.0.0.9", None).unwrap(), "10.0.0.7", "the file of the other machine");
        assert_eq!(own("10.0.1.0", Some("10.0.0.7")).unwrap(), "10.0.1.7");
        assert_eq!(own("192.0.2.0", Some("192.0.2.4")).unwrap(), "192.0.2.4", "its interface is not up yet");
        let error = own("192.0.2.0", None).unwrap_err().to_string();
        assert!(error.contains("192.0.2.0") && error.contains("10.0.0.7/24"), "{error}");

        let network = DiscoveryNetwork::find(search("10.0.1.0"), &locals, None).unwrap();
        let node =
            |address: &str| Node { id: 1, name: "a".into(), addresses: vec![(0, address.into())], votes: 1 };
        assert!(network.can_hold(&node("10.0.1.9")) && !network.can_hold(&node("10.0.0.9")));
    }
}

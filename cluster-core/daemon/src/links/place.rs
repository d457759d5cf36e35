//! Where nodes that no file lists look for each other: a network, and our address in it.

use super::interfaces::Local;
use anyhow::Context;
use rhapsody_conf::{Callers, Node, Search};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

/// A link by which nodes are looked for, and our address in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub own: Ipv4Addr,
    /// Bits of the network; none while the interface is not up.
    pub prefix: Option<u8>,
    pub search: Search,
}

impl Place {
    /// `before`: the address of this machine when it was in the network last, which may not be up yet.
    pub fn find(search: Search, locals: &[Local], before: Option<Ipv4Addr>) -> anyhow::Result<Place> {
        let network = search.network;
        let here = locals.iter().filter_map(|local| match local.address {
            IpAddr::V4(address) if are_together(address, network, local.prefix) => Some((address, local)),
            _ => None,
        });
        // A virtual address that is here just now is not ours.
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
        Ok(Place { own, prefix, search })
    }

    /// A node that was found here before `bindnetaddr` was changed may be in another network.
    pub fn can_hold(&self, node: &Node) -> bool {
        let address = node.address(self.search.link).and_then(|address| address.parse().ok());
        address.is_some_and(|address| match (&self.search.callers, self.prefix) {
            (Callers::Members(members), _) => address == self.own || members.contains(&address),
            (_, Some(prefix)) => are_together(address, self.own, prefix),
            (_, None) => true,
        })
    }
}

fn are_together(one: Ipv4Addr, other: Ipv4Addr, prefix: u8) -> bool {
    let network = |address: Ipv4Addr| u32::from(address).checked_shr(32 - u32::from(prefix.min(32)));
    network(one) == network(other)
}

impl fmt::Display for Place {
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
    fn our_address_in_the_network() {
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
            Place::find(search(network), &locals, before).map(|place| place.own.to_string())
        };
        assert_eq!(own("10.0.0.0", None).unwrap(), "10.0.0.7");
        assert_eq!(own("10.0.0.9", None).unwrap(), "10.0.0.7", "the file of the other machine");
        assert_eq!(own("10.0.1.0", Some("10.0.0.7")).unwrap(), "10.0.1.7");
        assert_eq!(own("192.0.2.0", Some("192.0.2.4")).unwrap(), "192.0.2.4", "its interface is not up yet");
        let error = own("192.0.2.0", None).unwrap_err().to_string();
        assert!(error.contains("192.0.2.0") && error.contains("10.0.0.7/24"), "{error}");

        let place = Place::find(search("10.0.1.0"), &locals, None).unwrap();
        let node =
            |address: &str| Node { id: 1, name: "a".into(), addresses: vec![(0, address.into())], votes: 1 };
        assert!(place.can_hold(&node("10.0.1.9")) && !place.can_hold(&node("10.0.0.9")));
    }
}

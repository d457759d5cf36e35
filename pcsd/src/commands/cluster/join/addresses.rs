//! The addresses that a join records in place of names.

use crate::app::App;
use crate::local::host_info;
use crate::peers::known_hosts::Destination;
use procfs_core::FromRead;
use procfs_core::net::RouteEntries;
use rhapsody_host::addresses::LocalAddress;
use rhapsody_inspect::network;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Any port does for a lookup of the route.
const ROUTE_PORT: u16 = 9;

/// An address for other hosts. A name may resolve to loopback on its own host, which is of no use to them.
pub async fn resolve(address: &str) -> Option<IpAddr> {
    if let Ok(literal) = address.parse() {
        return Some(literal);
    }
    let found =
        tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host((address, 0))).await.ok()?.ok()?;
    found.map(|socket| socket.ip()).find(|ip| !ip.is_loopback())
}

/// The address from which this host would send to `peer`. No packet is sent.
fn source_for(peer: IpAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind(if peer.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect((peer, ROUTE_PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// This host's addresses and routes.
pub struct Network {
    own: Vec<Own>,
    source_for: fn(IpAddr) -> Option<IpAddr>,
}

struct Own {
    address: IpAddr,
    /// The length of its network's prefix.
    prefix: u32,
    /// It is a privacy address, or is on its way out. One from DHCP is not.
    is_temporary: bool,
}

impl Own {
    fn is_in_network_of(&self, peer: IpAddr) -> bool {
        let common = match (self.address, peer) {
            (IpAddr::V4(own), IpAddr::V4(peer)) => (own.to_bits() ^ peer.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(peer)) => (own.to_bits() ^ peer.to_bits()).leading_zeros(),
            _ => return false,
        };
        common >= self.prefix
    }
}

/// The networks of the IPv4 routes that have no gateway, and are no default route.
fn direct_networks(routes: RouteEntries) -> Vec<Own> {
    let direct = routes.0.into_iter().filter(|it| it.gateway.is_unspecified() && !it.mask.is_unspecified());
    direct
        .map(|it| Own {
            address: it.destination.into(),
            prefix: it.mask.to_bits().count_ones(),
            is_temporary: false,
        })
        .collect()
}

impl Network {
    pub fn of_host() -> Network {
        let routes = RouteEntries::from_file("/proc/net/route").map(direct_networks).unwrap_or_default();
        let own = |LocalAddress { address, prefix, is_temporary, .. }| {
            // An IPv4 address may be a /32 with a separate route, or belong to an interface that is down.
            let routed =
                routes.iter().filter(|route| route.is_in_network_of(address)).map(|it| it.prefix).max();
            let prefix = if address.is_ipv4() { routed.unwrap_or(Ipv4Addr::BITS) } else { prefix.into() };
            Own { address, prefix, is_temporary }
        };
        Network { own: network::interfaces().into_iter().map(own).collect(), source_for }
    }

    fn permanent_near(&self, peer: IpAddr) -> Vec<IpAddr> {
        let near = self.own.iter().filter(|own| !own.is_temporary && own.is_in_network_of(peer));
        near.map(|own| own.address).collect()
    }

    fn is_temporary(&self, address: IpAddr) -> bool {
        self.own.iter().any(|own| own.address == address && own.is_temporary)
    }

    /// The address from which this host reaches `peer`, or a permanent one in the place of a temporary one.
    pub fn lasting_source(&self, peer: IpAddr) -> Option<IpAddr> {
        let source = (self.source_for)(peer)?;
        let permanent = self.permanent_near(source).first().copied();
        Some(permanent.filter(|_| self.is_temporary(source)).unwrap_or(source))
    }

    /// This host's address on each of the member's `links`, unless they are `given`.
    pub fn choose(&self, links: &[IpAddr], given: &[String]) -> Result<Vec<IpAddr>, String> {
        if !given.is_empty() {
            return check_given(links, given);
        }
        let near: Vec<Vec<IpAddr>> = links.iter().map(|link| self.permanent_near(*link)).collect();
        let mut chosen = Vec::new();
        for (number, (link, candidates)) in links.iter().zip(&near).enumerate() {
            let unclear = |reason: String| {
                format!(
                    "this host's address for link {number}, on which the member has {link}, is not clear: {reason}; \
                     run 'rhapsody cluster join{}' with its address for each link",
                    " addr=ADDRESS".repeat(links.len())
                )
            };
            let address = match candidates[..] {
                [only] => only,
                [] => (self.source_for)(*link).ok_or_else(|| unclear("it has no route there".to_owned()))?,
                _ => return Err(unclear(format!("it has {} in that network", comma_list(candidates)))),
            };
            if self.is_temporary(address) {
                return Err(unclear(format!("{address} is temporary")));
            }
            if chosen.contains(&address)
                || (candidates.is_empty() && near.iter().flatten().any(|it| *it == address))
            {
                return Err(unclear(format!("{address} serves another link")));
            }
            chosen.push(address);
        }
        Ok(chosen)
    }
}

fn comma_list(addresses: &[IpAddr]) -> String {
    Vec::from_iter(addresses.iter().map(IpAddr::to_string)).join(", ")
}

fn check_given(links: &[IpAddr], given: &[String]) -> Result<Vec<IpAddr>, String> {
    if links.is_empty() {
        return Err("the member decides the addresses for this token, so leave addr= out".to_owned());
    }
    if links.len() != given.len() {
        return Err(format!("give one addr= for each link; the member has {}", comma_list(links)));
    }
    let parse = |text: &String| {
        let address =
            text.parse().ok().filter(|ip: &IpAddr| !ip.is_unspecified() && !host_info::is_elsewhere(text));
        address.ok_or_else(|| format!("'{}' is not an IP address of this host", text.escape_debug()))
    };
    given.iter().map(parse).collect()
}

/// Where this host's pcsd is reached: at the addresses that its settings bind it to, or else at `preferred`.
pub fn of_pcsd(app: &App, preferred: impl IntoIterator<Item = IpAddr>) -> Vec<SocketAddr> {
    let bound = &app.settings.addresses;
    let is_everywhere = bound.is_empty() || bound.iter().any(IpAddr::is_unspecified);
    let mut usable: indexmap::IndexSet<IpAddr> =
        preferred.into_iter().filter(|ip| is_everywhere || bound.contains(ip)).collect();
    if usable.is_empty() && !is_everywhere {
        // Loopback is the last resort, because other hosts would reach themselves there.
        usable.extend(bound.iter().filter(|ip| !ip.is_loopback() || bound.iter().all(IpAddr::is_loopback)));
    }
    usable.into_iter().map(|ip| SocketAddr::new(ip, app.settings.port)).collect()
}

pub fn destinations(sockets: &[SocketAddr]) -> Vec<Destination> {
    sockets.iter().map(|socket| Destination { addr: socket.ip().to_string(), port: socket.port() }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A host whose routes all have the source 192.0.2.2, or the temporary 2001:db8::99.
    fn choose(more: &str, links: &str) -> Result<String, String> {
        let ipv6 = [("2001:db8::2", false), ("2001:db8::99", true)].map(|(text, is_temporary)| Own {
            address: text.parse().unwrap(),
            prefix: 64,
            is_temporary,
        });
        let ipv4 = ["192.0.2.2"].into_iter().chain(more.split_whitespace());
        let ipv4 = ipv4.map(|text| Own { address: text.parse().unwrap(), prefix: 24, is_temporary: false });
        let network = Network {
            own: ipv6.into_iter().chain(ipv4).collect(),
            source_for: |peer| if peer.is_ipv4() { "192.0.2.2" } else { "2001:db8::99" }.parse().ok(),
        };
        let links: Vec<IpAddr> = links.split(' ').map(|link| link.parse().unwrap()).collect();
        network.choose(&links, &[]).map(|chosen| comma_list(&chosen))
    }

    #[test]
    fn a_link_gets_the_permanent_address_in_its_network_or_the_source_of_its_route() {
        assert_eq!(choose("198.51.100.2", "198.51.100.1 2001:db8::1").unwrap(), "198.51.100.2, 2001:db8::2");
        assert_eq!(choose("", "203.0.113.1").unwrap(), "192.0.2.2");
    }

    #[test]
    fn any_other_choice_is_left_to_the_administrator() {
        for (more, links, reason) in [
            ("192.0.2.3", "192.0.2.1", "it has 192.0.2.2, 192.0.2.3"),
            ("", "2001:db8:1::1", "is temporary"),
            ("", "192.0.2.1 198.51.100.1", "serves another link"),
            ("", "198.51.100.1 192.0.2.1", "serves another link"),
            ("", "198.51.100.1 203.0.113.1", "serves another link"),
        ] {
            let refusal = choose(more, links).unwrap_err();
            assert!(refusal.contains(reason) && refusal.contains("addr="), "{refusal}");
        }
    }

    #[test]
    fn only_a_route_without_a_gateway_is_a_network() {
        let hex = |octets| format!("{:08X}", u32::from_ne_bytes(octets));
        let route = |gateway| {
            format!(
                "Iface\neth0 {} {} 0001 0 0 100 {} 0 0 0",
                hex([192, 0, 2, 0]),
                hex(gateway),
                hex([255, 255, 255, 0])
            )
        };
        let networks = |text: String| direct_networks(RouteEntries::from_read(text.as_bytes()).unwrap());
        assert!(networks(route([0; 4]))[0].is_in_network_of([192, 0, 2, 9].into()));
        assert!(networks(route([10, 0, 0, 1])).is_empty());
    }
}

//! Sockets, addresses and routes, from `/proc/net`.

use super::files;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

// The states of sockets, as the kernel prints them.
const TCP_ESTABLISHED: &str = "01";
const TCP_LISTEN: &str = "0A";
const UDP_UNCONNECTED: &str = "07";
/// The hexadecimal digits of a 32-bit word.
const WORD_DIGITS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    Tcp,
    Udp,
}

pub struct Socket {
    pub protocol: Protocol,
    pub local: SocketAddr,
    /// The remote address, or `None` for a listening socket.
    pub peer: Option<SocketAddr>,
    pub inode: u64,
}

impl Socket {
    pub fn has_port(&self, protocol: Protocol, port: u16) -> bool {
        self.protocol == protocol && self.local.port() == port
    }
}

/// The listening TCP and UDP sockets, and the established TCP connections.
pub fn sockets() -> Vec<Socket> {
    let tables =
        [("tcp", Protocol::Tcp), ("tcp6", Protocol::Tcp), ("udp", Protocol::Udp), ("udp6", Protocol::Udp)];
    let mut sockets = Vec::new();
    for (name, protocol) in tables {
        let table = files::text(format!("/proc/net/{name}"));
        sockets.extend(table.lines().filter_map(|line| parse_socket(line, protocol)));
    }
    sockets
}

fn parse_socket(line: &str, protocol: Protocol) -> Option<Socket> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [_, local, remote, state, _, _, _, _, _, inode, ..] = fields[..] else { return None };
    let peer = match (protocol, state) {
        (Protocol::Tcp, TCP_LISTEN) | (Protocol::Udp, UDP_UNCONNECTED) => None,
        (Protocol::Tcp, TCP_ESTABLISHED) => Some(parse_endpoint(remote)?),
        _ => return None,
    };
    Some(Socket { protocol, local: parse_endpoint(local)?, peer, inode: inode.parse().ok()? })
}

/// Parses `ADDRESS:PORT` in hexadecimal. The kernel prints the address as words in the machine's byte order.
fn parse_endpoint(field: &str) -> Option<SocketAddr> {
    let (hex, port) = field.split_once(':')?;
    let mut bytes: Vec<u8> = Vec::new();
    for start in (0..hex.len()).step_by(WORD_DIGITS) {
        let word = u32::from_str_radix(hex.get(start..start + WORD_DIGITS)?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    let address = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(v4) => IpAddr::from(v4),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes.as_slice()).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(address, u16::from_str_radix(port, 16).ok()?))
}

/// Whether binding one port on both addresses would conflict. `::` usually includes IPv4.
pub fn overlap(a: IpAddr, b: IpAddr) -> bool {
    let covers = |wide: IpAddr, narrow: IpAddr| wide.is_unspecified() && (wide.is_ipv6() || narrow.is_ipv4());
    a == b || covers(a, b) || covers(b, a)
}

/// The inodes of the Unix sockets that are bound to a path.
pub fn bound_to(path: &str) -> Vec<u64> {
    let inode_if_bound = |line: &str| -> Option<u64> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [_, _, _, _, _, _, inode, bound_path, ..] = fields[..] else { return None };
        // `/var/run` is a link to `/run`.
        let is_same = bound_path.trim_start_matches("/var") == path.trim_start_matches("/var");
        if is_same { inode.parse().ok() } else { None }
    };
    files::text("/proc/net/unix").lines().filter_map(inode_if_bound).collect()
}

/// This host's addresses, without loopback.
pub fn own_addresses() -> Vec<IpAddr> {
    let mut addresses = own_ipv4_addresses();
    addresses.extend(own_ipv6_addresses());
    addresses.retain(|address| !address.is_loopback());
    addresses
}

/// In `fib_trie`, the line after a local address marks it as one.
fn own_ipv4_addresses() -> Vec<IpAddr> {
    let trie = files::text("/proc/net/fib_trie");
    let local = trie.lines().zip(trie.lines().skip(1)).filter(|(_, next)| next.contains("/32 host LOCAL"));
    local.filter_map(|(line, _)| line.split_whitespace().last()?.parse::<IpAddr>().ok()).collect()
}

/// In `if_inet6`, each line begins with an address in hexadecimal.
fn own_ipv6_addresses() -> Vec<IpAddr> {
    let table = files::text("/proc/net/if_inet6");
    let numbers = table.lines().filter_map(|line| u128::from_str_radix(line.split(' ').next()?, 16).ok());
    numbers.map(|bits| IpAddr::from(Ipv6Addr::from(bits))).collect()
}

pub fn has_default_route() -> bool {
    // The columns of IPv4 begin with the interface and the network, and those of IPv6 end with the interface.
    let is_ipv4 = |line: &str| line.split_whitespace().nth(1) == Some("00000000");
    let is_ipv6 = |line: &str| line.split_whitespace().nth(1) == Some("00") && !line.ends_with(" lo");
    files::text("/proc/net/route").lines().any(is_ipv4)
        || files::text("/proc/net/ipv6_route").lines().any(is_ipv6)
}

pub fn has_interface(name: &str) -> bool {
    files::text("/proc/net/dev")
        .lines()
        .any(|line| line.split_once(':').is_some_and(|(interface, _)| interface.trim() == name))
}

/// Whether an interface that is up has a network with this address.
pub fn is_on_link(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let routes = files::text("/proc/net/route");
            routes.lines().any(|route| is_direct_ipv4_route(route, address) == Some(true))
        }
        IpAddr::V6(address) => {
            let routes = files::text("/proc/net/ipv6_route");
            routes.lines().any(|route| is_direct_ipv6_route(route, address) == Some(true))
        }
    }
}

/// Whether the route reaches the address without a gateway, and is not a default route. `None` if the line is no route.
fn is_direct_ipv4_route(line: &str, address: Ipv4Addr) -> Option<bool> {
    let column = |index: usize| u32::from_str_radix(line.split_whitespace().nth(index)?, 16).ok();
    let (network, gateway, mask) = (column(1)?, column(2)?, column(7)?);
    Some(gateway == 0 && mask != 0 && (u32::from_ne_bytes(address.octets()) & mask) == network)
}

/// Like [`is_direct_ipv4_route`].
fn is_direct_ipv6_route(line: &str, address: Ipv6Addr) -> Option<bool> {
    let column = |index: usize| u128::from_str_radix(line.split_whitespace().nth(index)?, 16).ok();
    let (network, prefix_length, gateway) = (column(0)?, column(1)?, column(4)?);
    let common_bits = (u128::from(address) ^ network).leading_zeros();
    Some(gateway == 0 && prefix_length > 0 && u128::from(common_bits) >= prefix_length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_found_with_its_address() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let local = listener.local_addr().unwrap();
        let is_ours = |socket: &Socket| socket.protocol == Protocol::Tcp && socket.local == local;
        assert!(sockets().iter().any(|socket| is_ours(socket) && socket.peer.is_none()));
    }

    #[test]
    fn a_wildcard_overlaps_the_addresses_that_it_covers() {
        let overlaps = |a: &str, b: &str| overlap(a.parse().unwrap(), b.parse().unwrap());
        assert!(overlaps("::", "0.0.0.0") && overlaps("127.0.0.1", "0.0.0.0"));
        assert!(!overlaps("127.0.0.1", "127.0.0.2") && !overlaps("0.0.0.0", "::1"));
    }
}

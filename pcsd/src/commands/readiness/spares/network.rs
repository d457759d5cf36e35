//! Sockets, addresses and routes, from `/proc/net`.

use super::files::text;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

const TCP_ESTABLISHED: &str = "01";
const TCP_LISTEN: &str = "0A";
const UDP_UNCONNECTED: &str = "07";

pub struct Socket {
    pub is_tcp: bool,
    pub local: SocketAddr,
    /// The remote address, or `None` for a listening socket.
    pub peer: Option<SocketAddr>,
    pub inode: u64,
}

pub fn sockets() -> Vec<Socket> {
    let mut parsed = Vec::new();
    for table in ["tcp", "tcp6", "udp", "udp6"] {
        let is_tcp = table.starts_with("tcp");
        parsed.extend(text(format!("/proc/net/{table}")).lines().filter_map(|line| socket(line, is_tcp)));
    }
    parsed
}

fn socket(line: &str, is_tcp: bool) -> Option<Socket> {
    // The columns that matter: 1 is the local address, 2 the remote one, 3 the state and 9 the inode.
    let fields: Vec<&str> = line.split_whitespace().collect();
    let peer = match (*fields.get(3)?, is_tcp) {
        (TCP_LISTEN, true) | (UDP_UNCONNECTED, false) => None,
        (TCP_ESTABLISHED, true) => Some(endpoint(fields[2])?),
        _ => return None,
    };
    Some(Socket { is_tcp, local: endpoint(fields[1])?, peer, inode: fields.get(9)?.parse().ok()? })
}

/// The kernel prints an address as words of 32 bits in the machine's byte order.
fn endpoint(field: &str) -> Option<SocketAddr> {
    let (hex, port) = field.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(hex.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes: Vec<u8> = (0..hex.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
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

/// The inodes of the sockets that are bound to a path. `/var/run` is a link to `/run`.
pub fn bound_to(path: &str) -> Vec<u64> {
    let inode = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        fields.get(7).filter(|bound| bound.trim_start_matches("/var") == path.trim_start_matches("/var"))?;
        fields[6].parse().ok()
    };
    text("/proc/net/unix").lines().filter_map(inode).collect()
}

/// This host's addresses, without loopback.
pub fn own_addresses() -> Vec<IpAddr> {
    let (trie, v6) = (text("/proc/net/fib_trie"), text("/proc/net/if_inet6"));
    let pairs = trie.lines().zip(trie.lines().skip(1)).filter(|(_, next)| next.contains("/32 host LOCAL"));
    let v4 = pairs.filter_map(|(line, _)| line.split_whitespace().last()?.parse::<IpAddr>().ok());
    let v6 = v6.lines().filter_map(|line| u128::from_str_radix(line.get(..32)?, 16).ok());
    v4.chain(v6.map(|bits| IpAddr::from(Ipv6Addr::from(bits))))
        .filter(|address| !address.is_loopback())
        .collect()
}

pub fn has_interface(name: &str) -> bool {
    text("/proc/net/dev")
        .lines()
        .any(|line| line.split_once(':').is_some_and(|(interface, _)| interface.trim() == name))
}

/// Whether an interface that is up has a network with this address.
pub fn is_on_link(address: IpAddr) -> bool {
    let routes_v4 = |line: &str, address: Ipv4Addr| {
        let field = |at| u32::from_str_radix(line.split_whitespace().nth(at)?, 16).ok();
        let (network, gateway, mask) = (field(1)?, field(2)?, field(7)?);
        Some(gateway == 0 && mask != 0 && (u32::from_ne_bytes(address.octets()) & mask) == network)
    };
    let routes_v6 = |line: &str, address: Ipv6Addr| {
        let field = |at| u128::from_str_radix(line.split_whitespace().nth(at)?, 16).ok();
        let (network, length, gateway) = (field(0)?, field(1)?, field(4)?);
        Some(
            gateway == 0
                && length > 0
                && u128::from((u128::from(address) ^ network).leading_zeros()) >= length,
        )
    };
    match address {
        IpAddr::V4(v4) => text("/proc/net/route").lines().any(|line| routes_v4(line, v4) == Some(true)),
        IpAddr::V6(v6) => text("/proc/net/ipv6_route").lines().any(|line| routes_v6(line, v6) == Some(true)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_found_with_its_address() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let local = listener.local_addr().unwrap();
        assert!(
            sockets().iter().any(|socket| socket.is_tcp && socket.peer.is_none() && socket.local == local)
        );
        let meets = |one: &str, other: &str| overlap(one.parse().unwrap(), other.parse().unwrap());
        assert!(meets("::", "0.0.0.0") && meets("127.0.0.1", "0.0.0.0"));
        assert!(!meets("127.0.0.1", "127.0.0.2") && !meets("0.0.0.0", "::1"));
    }
}

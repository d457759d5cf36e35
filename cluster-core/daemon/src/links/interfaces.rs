//! Finds this machine's interfaces by their addresses, and watches for changes.

pub use rhapsody_host::addresses::{LocalAddress, locals};

use netlink_sys::{Socket, SocketAddr};
use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;

/// The multicast groups of rtnetlink(7) for links, IPv4 addresses and IPv6 addresses.
const RTMGRP_LINK: u32 = 1;
const RTMGRP_IPV4_IFADDR: u32 = 0x10;
const RTMGRP_IPV6_IFADDR: u32 = 0x100;
/// The limit of notifications that one call discards, so that a flood cannot block the caller.
const DRAIN_MAX: usize = 1000;
const NOTIFICATION_BYTES_MAX: usize = 8192;

/// The name of the interface that has an address.
pub fn interface_of(address: IpAddr) -> Option<String> {
    let local = locals().ok()?.into_iter().find(|local| local.address == address)?;
    let any_socket = std::os::unix::net::UnixDatagram::unbound().ok()?;
    rustix::net::netdevice::index_to_name(any_socket, local.interface).ok()
}

/// All addresses of all interfaces.
pub fn local_addresses() -> io::Result<BTreeSet<IpAddr>> {
    Ok(locals()?.into_iter().map(|local| local.address).collect())
}

/// A socket that becomes readable when links or addresses change.
pub fn watch() -> io::Result<Socket> {
    let socket = Socket::new(libc::NETLINK_ROUTE)?;
    socket.bind(&SocketAddr::new(0, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// Discards the pending notifications. Callers only need to know that something has changed.
pub fn drain(socket: &Socket) {
    let mut bytes = [0; NOTIFICATION_BYTES_MAX];
    for _ in 0..DRAIN_MAX {
        if socket.recv(&mut bytes, 0).is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn local_addresses_include_loopback() {
        let addresses = super::local_addresses().unwrap();
        assert!(addresses.contains(&"127.0.0.1".parse().unwrap()), "{addresses:?}");
        assert!(super::watch().is_ok());
    }
}

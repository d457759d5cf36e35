//! Reads the addresses of this machine over netlink, and watches for changes.

use netlink_packet_core::{NLM_F_DUMP, NLM_F_REQUEST, NetlinkHeader, NetlinkMessage, NetlinkPayload};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::address::{AddressAttribute, AddressHeaderFlags, AddressMessage};
use netlink_sys::{Socket, SocketAddr, protocols::NETLINK_ROUTE};
use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;

/// The multicast groups of rtnetlink(7) for links, IPv4 addresses and IPv6 addresses.
const RTMGRP_LINK: u32 = 1;
const RTMGRP_IPV4_IFADDR: u32 = 0x10;
const RTMGRP_IPV6_IFADDR: u32 = 0x100;
/// The limit for the parts of a netlink dump.
const PARTS_MAX: usize = 10_000;
/// The limit of notifications that one call discards, so that a flood cannot block the caller.
const DRAIN_MAX: usize = 1000;
const NOTIFICATION_BYTES_MAX: usize = 8192;
/// `NLMSG_ALIGNTO`: each message in a datagram begins at a multiple of this.
const MESSAGE_ALIGNMENT: usize = 4;

/// An address of this machine, and the network it is in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LocalAddress {
    pub address: IpAddr,
    /// The prefix length of the network.
    pub prefix: u8,
    /// The interface already had an address in this network, as is usual for a virtual address.
    pub secondary: bool,
    /// The kernel's index of the interface.
    pub interface: u32,
}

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

/// All addresses with their networks, in the kernel's order.
pub fn locals() -> io::Result<Vec<LocalAddress>> {
    let socket = request_address_dump()?;
    let mut addresses = Vec::new();
    for _ in 0..PARTS_MAX {
        let (bytes, _) = socket.recv_from_full()?;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let message = NetlinkMessage::<RouteNetlinkMessage>::deserialize(rest)
                .map_err(|error| io::Error::other(error.to_string()))?;
            match message.payload {
                NetlinkPayload::Done(_) => return Ok(addresses),
                NetlinkPayload::InnerMessage(RouteNetlinkMessage::NewAddress(address)) => {
                    addresses.extend(parse_address(&address));
                }
                NetlinkPayload::Error(error) => return Err(error.to_io()),
                _ => {}
            }
            let length = (message.header.length as usize).next_multiple_of(MESSAGE_ALIGNMENT);
            rest = rest.get(length..).unwrap_or_default();
        }
    }
    Err(io::Error::other("the list of addresses does not end"))
}

/// Asks the kernel for all addresses. Returns the socket on which they arrive.
fn request_address_dump() -> io::Result<Socket> {
    let mut socket = Socket::new(NETLINK_ROUTE)?;
    socket.bind_auto()?;
    socket.connect(&SocketAddr::new(0, 0))?;
    let mut header = NetlinkHeader::default();
    header.flags = NLM_F_DUMP | NLM_F_REQUEST;
    let request = RouteNetlinkMessage::GetAddress(AddressMessage::default());
    let mut packet = NetlinkMessage::new(header, NetlinkPayload::from(request));
    packet.finalize();
    let mut bytes = vec![0; packet.header.length as usize];
    packet.serialize(&mut bytes);
    socket.send(&bytes, 0)?;
    Ok(socket)
}

fn parse_address(message: &AddressMessage) -> Option<LocalAddress> {
    let local = message.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Local(address) => Some(*address),
        _ => None,
    });
    let local_or_peer = message.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Address(address) => Some(*address),
        _ => None,
    });
    // On a point-to-point link, `Local` is this machine's address and `Address` is the peer's.
    let address = local.or(local_or_peer)?;
    let secondary = message.header.flags.contains(AddressHeaderFlags::Secondary);
    Some(LocalAddress {
        address,
        prefix: message.header.prefix_len,
        secondary,
        interface: message.header.index,
    })
}

/// A socket that becomes readable when links or addresses change.
pub fn watch() -> io::Result<Socket> {
    let mut socket = Socket::new(NETLINK_ROUTE)?;
    socket.bind(&SocketAddr::new(0, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))?;
    socket.set_non_blocking(true)?;
    Ok(socket)
}

/// Discards the pending notifications. Callers only need to know that something has changed.
pub fn drain(socket: &Socket) {
    let mut bytes = Vec::with_capacity(NOTIFICATION_BYTES_MAX);
    for _ in 0..DRAIN_MAX {
        bytes.clear();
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

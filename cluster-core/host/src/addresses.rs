//! Reads the addresses of this machine over netlink.

use netlink_packet_core::{
    Emitable, NLM_F_DUMP, NLM_F_REQUEST, NetlinkHeader, NetlinkMessage, NetlinkPayload,
};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::address::{AddressAttribute, AddressHeaderFlags, AddressMessage};
use netlink_sys::{Socket, SocketAddr};
use std::io;
use std::net::IpAddr;

/// The limit for the parts of a netlink dump.
const PARTS_MAX: usize = 10_000;
/// `NLMSG_ALIGNTO`: each message in a datagram begins at a multiple of this.
const MESSAGE_ALIGNMENT: usize = 4;

/// An address of this machine, and the network it is in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LocalAddress {
    pub address: IpAddr,
    /// The prefix length of the network.
    pub prefix: u8,
    /// The interface already had an address in this network, as is usual for a virtual address.
    pub secondary: bool,
    /// It is an IPv6 privacy address, or is on its way out. One from DHCP is not.
    pub is_temporary: bool,
    /// The kernel's index of the interface.
    pub interface: u32,
}

impl LocalAddress {
    pub fn new(address: IpAddr, prefix: u8, secondary: bool) -> LocalAddress {
        LocalAddress { address, prefix, secondary, is_temporary: false, interface: 0 }
    }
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
    let socket = Socket::new(libc::NETLINK_ROUTE)?;
    socket.bind_auto()?;
    socket.connect(&SocketAddr::new(0, 0))?;
    let mut header = NetlinkHeader::default();
    header.flags = NLM_F_DUMP | NLM_F_REQUEST;
    let request = RouteNetlinkMessage::GetAddress(AddressMessage::default());
    let mut bytes = Vec::new();
    NetlinkMessage::new(header, NetlinkPayload::from(request)).emit(&mut bytes).map_err(io::Error::other)?;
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
    // For IPv6, the bit of `Secondary` is `IFA_F_TEMPORARY`.
    let passing =
        AddressHeaderFlags::Secondary | AddressHeaderFlags::DadFailed | AddressHeaderFlags::Deprecated;
    Some(LocalAddress {
        is_temporary: address.is_ipv6() && message.header.flags.intersects(passing),
        address,
        prefix: message.header.prefix_len,
        secondary,
        interface: message.header.index,
    })
}

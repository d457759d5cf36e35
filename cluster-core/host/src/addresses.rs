//! Reads the addresses of this machine over netlink.

use crate::netlink::Connection;
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::address::{AddressAttribute, AddressHeaderFlags, AddressMessage};
use std::io;
use std::net::IpAddr;
use std::time::Duration;

/// How long an interrupted list is read again. It is short, because the thread that sends heartbeats reads it too.
const PATIENCE: Duration = Duration::from_millis(200);

/// An address of this machine, and the network it is in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    let query = RouteNetlinkMessage::GetAddress(AddressMessage::default());
    let local = |message: &RouteNetlinkMessage| match message {
        RouteNetlinkMessage::NewAddress(address) => parse_address(address),
        _ => None,
    };
    Ok(Connection::open()?.dump(&query, PATIENCE)?.iter().filter_map(local).collect())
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

/// The name under which the kernel lists the interface that it also finds as `name`. `None` if it finds none.
pub fn interface_name(name: &str) -> Option<String> {
    use rustix::net::netdevice;
    let socket = std::os::unix::net::UnixDatagram::unbound().ok()?;
    netdevice::index_to_name(&socket, netdevice::name_to_index(&socket, name).ok()?).ok()
}

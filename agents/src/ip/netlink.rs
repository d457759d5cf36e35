//! The rtnetlink requests with which the agent reads and changes addresses, links and routes.
//!
//! Nothing is cached, because the agent runs for milliseconds and must see the current state.

use std::cmp::Reverse;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use netlink_packet_core::{NLM_F_CREATE, NLM_F_EXCL};
use netlink_packet_route::address::{
    AddressAttribute, AddressCacheInfo, AddressFlags, AddressMessage, AddressScope,
};
use netlink_packet_route::link::{LinkAttribute, LinkFlags, LinkLayerType, LinkMessage};
use netlink_packet_route::route::{RouteAddress, RouteAttribute, RouteHeader, RouteMessage, RouteType};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use rhapsody_host::netlink::Connection;

use super::params::LABEL_CHARS_MAX;
use super::raw::Mac;

/// How long an interrupted list is read again. A stop that gives up gets the node fenced, so this is most of the usual
/// timeout.
const PATIENCE: Duration = Duration::from_secs(15);
/// The lifetime of an address that never expires.
const LIFETIME_FOREVER: u32 = u32::MAX;

pub struct Netlink(Connection);

/// A network interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub index: u32,
    pub name: String,
    pub up: bool,
    /// Whether the interface is up and has a carrier.
    pub running: bool,
    pub loopback: bool,
    pub infiniband: bool,
    /// The hardware address, if it has six bytes as on Ethernet.
    pub mac: Option<Mac>,
}

/// An address that is configured on an interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignedAddress {
    pub link_index: u32,
    pub ip: IpAddr,
    pub prefix: u8,
    /// Duplicate address detection has not confirmed the address, so it cannot be used.
    pub tentative: bool,
    /// Duplicate address detection has found the address on another host.
    pub dad_failed: bool,
}

/// A unicast route of the main table with its outgoing interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    pub link_index: u32,
    pub prefix: u8,
    pub metric: u32,
    /// Whether the route has no gateway.
    pub direct: bool,
}

/// The arguments of [`Netlink::add_address`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewAddress {
    pub link_index: u32,
    pub ip: IpAddr,
    pub prefix: u8,
    pub broadcast: Option<Ipv4Addr>,
    pub label: Option<String>,
    /// Skip duplicate address detection.
    pub no_dad: bool,
    /// Add no route to the address's network.
    pub no_prefix_route: bool,
    /// The preferred lifetime in seconds. `None` means forever.
    pub preferred_s: Option<u32>,
}

impl Netlink {
    pub fn open() -> io::Result<Self> {
        Connection::open().map(Netlink)
    }

    /// Routes that match `ip`, best first: longest prefix, then a direct one, then metric.
    pub fn routes_to(&mut self, ip: IpAddr) -> io::Result<Vec<Route>> {
        let mut query = RouteMessage::default();
        query.header.address_family = family(ip);
        let responses = self.0.dump(&RouteNetlinkMessage::GetRoute(query), PATIENCE)?;
        let mut routes: Vec<Route> = responses
            .into_iter()
            .filter_map(|response| match response {
                RouteNetlinkMessage::NewRoute(route) => matching_route(&route, ip),
                _ => None,
            })
            .collect();
        routes.sort_by_key(|route| (Reverse(route.prefix), !route.direct, route.metric, route.link_index));
        Ok(routes)
    }

    /// Finds every interface on which `ip` is configured.
    pub fn find_address(&mut self, ip: IpAddr) -> io::Result<Vec<AssignedAddress>> {
        let mut query = AddressMessage::default();
        query.header.family = family(ip);
        let responses = self.0.dump(&RouteNetlinkMessage::GetAddress(query), PATIENCE)?;
        Ok(responses
            .into_iter()
            .filter_map(|response| match response {
                RouteNetlinkMessage::NewAddress(address) => parse_address(&address),
                _ => None,
            })
            .filter(|address| address.ip == ip)
            .collect())
    }

    /// The interface that has this name, or has it as an alternative name.
    pub fn link_by_name(&mut self, name: &str) -> io::Result<Option<Link>> {
        let mut query = LinkMessage::default();
        // Only an alternative name can be longer than a label.
        let attribute =
            if name.len() > LABEL_CHARS_MAX { LinkAttribute::AltIfName } else { LinkAttribute::IfName };
        query.attributes.push(attribute(name.to_owned()));
        self.get_link(query)
    }

    pub fn link_by_index(&mut self, index: u32) -> io::Result<Option<Link>> {
        let mut query = LinkMessage::default();
        query.header.index = index;
        self.get_link(query)
    }

    pub fn links(&mut self) -> io::Result<Vec<Link>> {
        let responses = self.0.dump(&RouteNetlinkMessage::GetLink(LinkMessage::default()), PATIENCE)?;
        Ok(responses
            .into_iter()
            .filter_map(|response| match response {
                RouteNetlinkMessage::NewLink(link) => Some(parse_link(&link)),
                _ => None,
            })
            .collect())
    }

    fn get_link(&mut self, query: LinkMessage) -> io::Result<Option<Link>> {
        match self.0.request(RouteNetlinkMessage::GetLink(query), 0) {
            Ok(responses) => Ok(responses.into_iter().find_map(|response| match response {
                RouteNetlinkMessage::NewLink(link) => Some(parse_link(&link)),
                _ => None,
            })),
            // `ERANGE` is for a name that is too long to exist, and `EINVAL` from a kernel without alternative names.
            Err(error)
                if matches!(error.raw_os_error(), Some(libc::ENODEV | libc::ERANGE | libc::EINVAL)) =>
            {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    pub fn set_up(&mut self, index: u32) -> io::Result<()> {
        let mut message = LinkMessage::default();
        message.header.index = index;
        message.header.flags = LinkFlags::Up;
        message.header.change_mask = LinkFlags::Up;
        self.0.request(RouteNetlinkMessage::SetLink(message), 0)?;
        Ok(())
    }

    /// Adds an address. Succeeds if it is already there.
    pub fn add_address(&mut self, new: &NewAddress) -> io::Result<()> {
        let mut message = AddressMessage::default();
        message.header.family = family(new.ip);
        message.header.prefix_len = new.prefix;
        message.header.index = new.link_index;
        message.header.scope = AddressScope::Universe;
        message.attributes.push(AddressAttribute::Local(new.ip));
        message.attributes.push(AddressAttribute::Address(new.ip));
        if let Some(broadcast) = new.broadcast {
            message.attributes.push(AddressAttribute::Broadcast(broadcast));
        }
        if let Some(label) = &new.label {
            message.attributes.push(AddressAttribute::Label(label.clone()));
        }
        let mut flags = AddressFlags::empty();
        flags.set(AddressFlags::NoDad, new.no_dad);
        flags.set(AddressFlags::NoPrefixRoute, new.no_prefix_route);
        if !flags.is_empty() {
            message.attributes.push(AddressAttribute::Flags(flags));
        }
        if let Some(preferred) = new.preferred_s {
            let mut info = AddressCacheInfo::default();
            info.ifa_preferred = preferred;
            info.ifa_valid = LIFETIME_FOREVER;
            message.attributes.push(AddressAttribute::CacheInfo(info));
        }
        match self.0.request(RouteNetlinkMessage::NewAddress(message), NLM_F_CREATE | NLM_F_EXCL) {
            Err(error) if error.raw_os_error() == Some(libc::EEXIST) => Ok(()),
            result => result.map(drop),
        }
    }

    /// Removes an address. Succeeds if it is already gone.
    pub fn remove_address(&mut self, assigned: &AssignedAddress) -> io::Result<()> {
        let mut message = AddressMessage::default();
        message.header.family = family(assigned.ip);
        message.header.prefix_len = assigned.prefix;
        message.header.index = assigned.link_index;
        message.attributes.push(AddressAttribute::Local(assigned.ip));
        match self.0.request(RouteNetlinkMessage::DelAddress(message), 0) {
            Err(error) if matches!(error.raw_os_error(), Some(libc::EADDRNOTAVAIL | libc::ENODEV)) => Ok(()),
            result => result.map(drop),
        }
    }
}

fn family(ip: IpAddr) -> AddressFamily {
    match ip {
        IpAddr::V4(_) => AddressFamily::Inet,
        IpAddr::V6(_) => AddressFamily::Inet6,
    }
}

/// Parses a route; `None` unless it is a unicast route of the main table that leads to `ip` through one interface.
fn matching_route(message: &RouteMessage, ip: IpAddr) -> Option<Route> {
    let header = &message.header;
    if header.kind != RouteType::Unicast {
        return None;
    }
    let mut table = u32::from(header.table);
    let mut link_index = None;
    let mut destination = None;
    let mut metric = 0;
    let mut direct = true;
    for attribute in &message.attributes {
        match attribute {
            RouteAttribute::Table(id) => table = *id,
            RouteAttribute::Oif(index) => link_index = Some(*index),
            RouteAttribute::Priority(priority) => metric = *priority,
            RouteAttribute::Gateway(_) | RouteAttribute::Via(_) => direct = false,
            RouteAttribute::Destination(RouteAddress::Inet(network)) => {
                destination = Some(IpAddr::V4(*network))
            }
            RouteAttribute::Destination(RouteAddress::Inet6(network)) => {
                destination = Some(IpAddr::V6(*network))
            }
            _ => {}
        }
    }
    let prefix = header.destination_prefix_length;
    let leads_to_ip = match destination {
        // The default route has no destination.
        None => prefix == 0,
        Some(network) => same_network(network, ip, prefix),
    };
    if table != u32::from(RouteHeader::RT_TABLE_MAIN) || !leads_to_ip {
        return None;
    }
    Some(Route { link_index: link_index?, prefix, metric, direct })
}

/// Whether two addresses are of one family, and agree in their first `prefix` bits.
fn same_network(a: IpAddr, b: IpAddr, prefix: u8) -> bool {
    let (equal_bits, all_bits) = match (a, b) {
        (IpAddr::V4(a), IpAddr::V4(b)) => ((a.to_bits() ^ b.to_bits()).leading_zeros(), u32::BITS),
        (IpAddr::V6(a), IpAddr::V6(b)) => ((a.to_bits() ^ b.to_bits()).leading_zeros(), u128::BITS),
        _ => return false,
    };
    equal_bits >= u32::from(prefix).min(all_bits)
}

pub fn parse_address(message: &AddressMessage) -> Option<AssignedAddress> {
    let mut flags = AddressFlags::from_bits_retain(u32::from(message.header.flags.bits()));
    let (mut address, mut local) = (None, None);
    for attribute in &message.attributes {
        match attribute {
            AddressAttribute::Address(ip) => address = Some(*ip),
            AddressAttribute::Local(ip) => local = Some(*ip),
            // The header has room for only the lowest eight flags.
            AddressAttribute::Flags(all_flags) => flags = *all_flags,
            _ => {}
        }
    }
    Some(AssignedAddress {
        link_index: message.header.index,
        // On point-to-point links `address` is the other end; `local` is ours.
        ip: local.or(address)?,
        prefix: message.header.prefix_len,
        tentative: flags.contains(AddressFlags::Tentative),
        dad_failed: flags.contains(AddressFlags::DadFailed),
    })
}

pub fn parse_link(message: &LinkMessage) -> Link {
    let flags = message.header.flags;
    let mut link = Link {
        index: message.header.index,
        name: String::new(),
        up: flags.contains(LinkFlags::Up),
        running: flags.contains(LinkFlags::Up) && flags.contains(LinkFlags::Running),
        loopback: flags.contains(LinkFlags::Loopback),
        infiniband: message.header.link_layer_type == LinkLayerType::Infiniband,
        mac: None,
    };
    for attribute in &message.attributes {
        match attribute {
            LinkAttribute::IfName(name) => link.name = name.clone(),
            LinkAttribute::Address(bytes) => link.mac = bytes.as_slice().try_into().ok(),
            _ => {}
        }
    }
    link
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_compare_by_prefix() {
        let same = |a: &str, b: &str, prefix| same_network(a.parse().unwrap(), b.parse().unwrap(), prefix);
        assert!(same("10.77.0.1", "10.77.0.200", 24));
        assert!(!same("10.77.0.1", "10.77.1.200", 24));
        assert!(same("10.77.0.1", "192.0.2.1", 0));
        assert!(!same("10.77.0.1", "10.77.0.2", 32));
        assert!(same("fd00:77::1", "fd00:77::ffff", 64));
        assert!(!same("fd00:77::1", "10.77.0.1", 0));
    }
}

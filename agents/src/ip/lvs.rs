//! `lvs_support`: a stopped IPv4 address stays on the loopback interface, so that the node still accepts the traffic
//! that LVS routes to it.

use std::net::IpAddr;

use super::interface::{link_by_index, link_named};
use super::io_failure;
use super::netlink::{AssignedAddress, Netlink, NewAddress};
use crate::ocf::Failure;

/// The prefix length of an address on the loopback interface: a single host.
const HOST_PREFIX: u8 = 32;

pub fn add_to_loopback(netlink: &mut Netlink, ip: IpAddr) -> Result<(), Failure> {
    let address = NewAddress {
        link_index: link_named(netlink, "lo")?.index,
        ip,
        prefix: HOST_PREFIX,
        broadcast: None,
        label: None,
        no_dad: false,
        no_prefix_route: false,
        preferred_s: None,
    };
    netlink.add_address(&address).map_err(io_failure("cannot put the address on lo"))
}

/// Removes those of the `assigned` addresses that are host addresses on a loopback interface.
pub fn remove_from_loopback(netlink: &mut Netlink, assigned: &[AssignedAddress]) -> Result<(), Failure> {
    for address in assigned.iter().filter(|address| address.prefix == HOST_PREFIX) {
        if link_by_index(netlink, address.link_index)?.is_some_and(|link| link.loopback) {
            netlink.remove_address(address).map_err(io_failure("cannot take the address off lo"))?;
        }
    }
    Ok(())
}

//! Finds the interface on which an address is active, or to which it is to be added.

use std::net::IpAddr;

use super::io_failure;
use super::netlink::{AssignedAddress, Link, Netlink, Route};
use super::params::{AddressLocation, Params};
use crate::ocf::Failure;

/// Finds where the address is active: on the configured interface, or else on any interface. The loopback interface
/// then counts only for a loopback address, because `lvs_support` keeps stopped addresses there.
pub fn active_on(
    netlink: &mut Netlink,
    location: &AddressLocation,
) -> Result<Vec<(AssignedAddress, Link)>, Failure> {
    // Indexes are compared, because `nic` may be an alternative name, and the kernel reports only the first one.
    let configured_link = location.nic.as_deref().map(|nic| link_by_name(netlink, nic)).transpose()?;
    let mut active = Vec::new();
    for assigned in find_address(netlink, location.ip)? {
        let Some(link) = link_by_index(netlink, assigned.link_index)? else { continue };
        let is_active = match &configured_link {
            Some(configured) => configured.as_ref().is_some_and(|it| it.index == link.index),
            None => !link.loopback || location.ip.is_loopback(),
        };
        if is_active {
            active.push((assigned, link));
        }
    }
    Ok(active)
}

/// Chooses the interface and prefix length: from the parameters, or else from the best route to the address.
pub fn choose(netlink: &mut Netlink, params: &Params) -> Result<(Link, u8), Failure> {
    let mut routes = netlink.routes_to(params.ip).map_err(io_failure("cannot read the routes"))?;
    let configured_link = params.nic.as_deref().map(|nic| link_named(netlink, nic)).transpose()?;
    if let Some(link) = &configured_link {
        routes.retain(|route| route.link_index == link.index);
    }
    // Only a directly connected route identifies the address's network; the default route does not.
    let network = routes.iter().find(|route| route.prefix > 0 && route.direct);
    let Some(prefix) = params.prefix.or(network.map(|route| route.prefix)) else {
        let ip = params.ip;
        return Err(Failure::generic(match configured_link {
            Some(link) => {
                format!("no directly connected network contains {ip} on {}; give cidr_netmask", link.name)
            }
            None => format!("no directly connected network contains {ip}; give cidr_netmask and nic"),
        }));
    };
    let link = match configured_link {
        Some(link) => link,
        None => outgoing_link(netlink, params.ip, network.or(routes.first()))?,
    };
    Ok((link, prefix))
}

/// The interface of the route to `ip`. A loopback address needs no route.
fn outgoing_link(netlink: &mut Netlink, ip: IpAddr, route: Option<&Route>) -> Result<Link, Failure> {
    let link = match route {
        Some(route) => link_by_index(netlink, route.link_index)?,
        None if ip.is_loopback() => link_by_name(netlink, "lo")?,
        None => None,
    };
    link.ok_or_else(|| {
        Failure::generic(format!("no route leads to {ip}, so no interface can be chosen; give nic"))
    })
}

/// The interface of this name. It is a configuration error if there is none.
pub fn link_named(netlink: &mut Netlink, name: &str) -> Result<Link, Failure> {
    link_by_name(netlink, name)?
        .ok_or_else(|| Failure::configured(format!("there is no interface {name} on this node")))
}

fn link_by_name(netlink: &mut Netlink, name: &str) -> Result<Option<Link>, Failure> {
    netlink.link_by_name(name).map_err(io_failure("cannot read the interfaces"))
}

pub fn link_by_index(netlink: &mut Netlink, index: u32) -> Result<Option<Link>, Failure> {
    netlink.link_by_index(index).map_err(io_failure("cannot read the interfaces"))
}

pub fn find_address(netlink: &mut Netlink, ip: IpAddr) -> Result<Vec<AssignedAddress>, Failure> {
    netlink.find_address(ip).map_err(io_failure("cannot read the addresses"))
}

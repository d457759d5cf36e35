//! Chooses the addresses of this machine for the cluster's links.

use crate::shell::Failure;
use rhapsody_host::known_hosts::DEFAULT_PORT;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs, UdpSocket};
use std::process::Command;

/// A documentation address, used to find the source address of the default route. No packet is sent to it.
const EXTERNAL_ADDRESS: &str = "192.0.2.1";

/// Returns one local address for each named interface. If none is named, returns the source address of the route to
/// `peer`. Without a `peer`, returns the address of the name `host`, or else that of the default route.
pub fn local_addresses(
    interfaces: &[String],
    host: &str,
    peer: Option<&str>,
) -> Result<Vec<String>, Failure> {
    if !interfaces.is_empty() {
        return interfaces.iter().map(|interface| interface_address(interface)).collect();
    }
    let address = match peer {
        Some(peer) => source_address(peer),
        None => resolve_locally(host).or_else(|| source_address(EXTERNAL_ADDRESS)),
    };
    match address {
        Some(address) if !address.is_loopback() => Ok(vec![address.to_string()]),
        _ => Err("cannot choose an address for this machine: name one with -i".into()),
    }
}

/// Returns the first address of `host` that belongs to this machine and is not a loopback address.
fn resolve_locally(host: &str) -> Option<IpAddr> {
    let mut addresses = (host, 0).to_socket_addrs().ok()?.map(|address| address.ip());
    // Binding succeeds only for an address of this machine.
    addresses.find(|ip| !ip.is_loopback() && UdpSocket::bind((*ip, 0)).is_ok())
}

/// Returns the local address of the route to `peer`. Connecting a UDP socket selects the route and sends nothing.
fn source_address(peer: &str) -> Option<IpAddr> {
    let destination = (peer, DEFAULT_PORT).to_socket_addrs().ok()?.next()?;
    let wildcard: IpAddr =
        if destination.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((wildcard, 0)).ok()?;
    socket.connect(destination).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Returns the first global address of an interface. An argument that is already an address is returned unchanged.
fn interface_address(interface: &str) -> Result<String, Failure> {
    if interface.parse::<IpAddr>().is_ok() {
        return Ok(interface.to_owned());
    }
    let output = Command::new("ip")
        .args(["-o", "addr", "show", "scope", "global", "dev", interface])
        .output()
        .map_err(|error| format!("ip cannot be run: {error}; it is in the package iproute2"))?;
    // A line looks like `2: eth0    inet 192.0.2.7/24 brd ...`.
    let text = String::from_utf8_lossy(&output.stdout);
    let mut words = text.split_whitespace().skip_while(|word| !matches!(*word, "inet" | "inet6")).skip(1);
    let address = words.next().and_then(|address| address.split('/').next());
    address.map(str::to_owned).ok_or_else(|| format!("the interface {interface} has no address").into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_accepted_in_place_of_an_interface() {
        assert_eq!(interface_address("192.0.2.7").unwrap(), "192.0.2.7");
    }

    #[test]
    fn an_unknown_interface_is_an_error() {
        assert!(interface_address("nothing0").is_err());
    }
}

//! The addresses that a join records in place of names.

use crate::app::App;
use crate::known_hosts::Destination;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Any port does for a lookup of the route.
const ROUTE_PORT: u16 = 9;

/// An address for other hosts. A name may resolve to loopback on its own host, which is of no use to them.
pub async fn resolve(address: &str) -> Option<IpAddr> {
    if let Ok(literal) = address.parse() {
        return Some(literal);
    }
    let found =
        tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host((address, 0))).await.ok()?.ok()?;
    found.map(|socket| socket.ip()).find(|ip| !ip.is_loopback())
}

/// The address from which this host would send to `peer`. No packet is sent.
pub fn source_for(peer: IpAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind(if peer.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect((peer, ROUTE_PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Where this host's pcsd is reached: at the addresses that its settings bind it to, or else at `preferred`.
pub fn of_pcsd(app: &App, preferred: impl IntoIterator<Item = IpAddr>) -> Vec<SocketAddr> {
    let bound = &app.settings.addresses;
    let is_everywhere = bound.is_empty() || bound.iter().any(IpAddr::is_unspecified);
    let mut usable: indexmap::IndexSet<IpAddr> =
        preferred.into_iter().filter(|ip| is_everywhere || bound.contains(ip)).collect();
    if usable.is_empty() && !is_everywhere {
        // Loopback is the last resort, because other hosts would reach themselves there.
        usable.extend(bound.iter().filter(|ip| !ip.is_loopback() || bound.iter().all(IpAddr::is_loopback)));
    }
    usable.into_iter().map(|ip| SocketAddr::new(ip, app.settings.port)).collect()
}

pub fn destinations(sockets: &[SocketAddr]) -> Vec<Destination> {
    sockets.iter().map(|socket| Destination { addr: socket.ip().to_string(), port: socket.port() }).collect()
}

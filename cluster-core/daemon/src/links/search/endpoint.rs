//! The sockets on which announcements are sent and received.

use crate::links::network::DiscoveryNetwork;
use rhapsody_conf::{Callers, Search};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};

/// The sockets for one network. They are opened as soon as its address exists.
pub(super) struct Endpoint {
    pub network: DiscoveryNetwork,
    /// Bound to this machine's address, one port below the configured one. It sends all announcements, and receives
    /// unicast ones.
    unicast: Option<UdpSocket>,
    /// Receives multicast or broadcast announcements.
    multicast: Option<UdpSocket>,
}

impl Endpoint {
    pub fn new(network: DiscoveryNetwork) -> Endpoint {
        Endpoint { network, unicast: None, multicast: None }
    }

    /// The sockets that are open.
    pub fn sockets(&self) -> impl Iterator<Item = &UdpSocket> {
        self.unicast.iter().chain(&self.multicast)
    }

    /// Opens the sockets that are still missing.
    pub fn open(&mut self) -> io::Result<()> {
        let Search { port, ttl, callers, .. } = &self.network.search;
        if self.unicast.is_none() {
            // The source address also selects the outgoing interface.
            let unicast = UdpSocket::bind((self.network.local_address, self.network.unicast_port()))?;
            unicast.set_nonblocking(true)?;
            unicast.set_broadcast(true)?;
            unicast.set_multicast_ttl_v4(u32::from(*ttl))?;
            self.unicast = Some(unicast);
        }
        let destination = match callers {
            Callers::Group(group) => *group,
            Callers::Broadcast => Ipv4Addr::BROADCAST,
            Callers::Members(_) => return Ok(()),
        };
        if self.multicast.is_none() {
            let multicast = UdpSocket::bind((destination, *port))?;
            multicast.set_nonblocking(true)?;
            if destination.is_multicast() {
                multicast.join_multicast_v4(&destination, &self.network.local_address)?;
            }
            self.multicast = Some(multicast);
        }
        Ok(())
    }

    /// Sends a packet to the multicast group, as a broadcast, or to each member, as corosync.conf says.
    pub fn announce(&self, packet: &[u8]) {
        let Some(unicast) = &self.unicast else { return };
        let port = self.network.search.port;
        let destinations: Vec<SocketAddr> = match &self.network.search.callers {
            Callers::Group(group) => vec![(*group, port).into()],
            Callers::Broadcast => vec![(Ipv4Addr::BROADCAST, port).into()],
            Callers::Members(members) => {
                members.iter().map(|member| (*member, self.network.unicast_port()).into()).collect()
            }
        };
        for address in destinations {
            // Errors are ignored, because announcements are repeated.
            let _ = unicast.send_to(packet, address);
        }
    }
}

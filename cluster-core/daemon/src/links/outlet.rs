//! Sends the node's data on the node's own thread.
//!
//! Encrypting and sending are most of the cost of a transfer. At real-time priority they would starve the rest of the
//! node and delay its heartbeats, so the thread of the links only publishes where data should go.

use super::session::DataKey;
use rhapsody_node::NodeId;
use rhapsody_node::links::Routing;
use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

/// How data reaches one peer.
pub(super) struct Route {
    pub key: DataKey,
    pub routing: Routing,
    /// The links that are known to reach the peer, a bit for each.
    pub working: u8,
    /// The links that have both a socket and an address of the peer.
    pub links: Vec<RouteLink>,
}

pub(super) struct RouteLink {
    pub number: usize,
    pub socket: Arc<UdpSocket>,
    pub peer_address: SocketAddr,
}

/// Sends datagrams along their routes, and counts them.
#[derive(Default)]
pub(super) struct Outlet {
    /// The number of datagrams sent to each peer, for `link_mode: rr`.
    sent_to: BTreeMap<NodeId, usize>,
    pub sent: u64,
    pub errors: u64,
}

impl Outlet {
    /// Sends on the links that `link_mode` selects. A datagram that the socket does not accept counts as lost in the
    /// network.
    pub fn send(&mut self, to: NodeId, route: &Route, bytes: &[u8]) {
        let count = self.sent_to.entry(to).or_default();
        *count = count.wrapping_add(1);
        let chosen = route.routing.choose(route.working, *count);
        for link in route.links.iter().filter(|link| chosen & (1 << link.number) != 0) {
            match link.socket.send_to(&route.key.seal(bytes), link.peer_address) {
                Ok(_) => self.sent += 1,
                Err(_) => self.errors += 1,
            }
        }
    }
}

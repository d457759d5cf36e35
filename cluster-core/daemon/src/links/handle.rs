//! The event loop's handle to the links' thread: the commands that it sends, and the events and state that it
//! receives.

use super::crypto::Secret;
use super::outlet::{Outlet, Route};
use super::packet::Dropped;
use super::session::Sessions;
use super::thread::LinksThread;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::links::{Latency, Link, LinkLoss, PeerLinks, Routing};
use rhapsody_node::{Beacon, Connectivity, NodeId};
use rustix::event::{EventfdFlags, eventfd};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

const STACK_BYTES: usize = 256 << 10;

/// Addresses of the nodes, by nodeid and link.
pub type Addresses = BTreeMap<NodeId, Vec<Option<SocketAddr>>>;

pub fn address_of(addresses: &Addresses, (node, link): Link) -> Option<SocketAddr> {
    *addresses.get(&node)?.get(link)?
}

/// The initial state of the links' thread.
pub struct Setup {
    pub id: NodeId,
    pub addresses: Addresses,
    pub sessions: Sessions,
    pub peers: PeerLinks,
    pub routing: Routing,
    /// Sockets of an earlier process. Those with an address of this node are used.
    pub inherited: Vec<Arc<UdpSocket>>,
}

impl Setup {
    pub(super) fn local_addresses(&self) -> &[Option<SocketAddr>] {
        self.addresses.get(&self.id).map_or(&[], Vec::as_slice)
    }
}

/// An event from the links' thread to the event loop.
pub enum LinkEvent {
    /// The connectivity between the nodes has changed.
    Connectivity(Connectivity),
    /// Authenticated data from a peer.
    Datagram { from: NodeId, bytes: Vec<u8> },
    /// A peer uses an authkey that the links do not have; it may be on the disk by now.
    UnknownKey,
    /// Two running machines have this node's identity.
    Duplicate(NodeId),
    /// The links have changed to this authkey.
    NewKey(Vec<u8>),
}

/// A command from the event loop to the links' thread. Each has a method of [`Links`].
pub(super) enum LinkCommand {
    Advertise(Beacon),
    Addresses(Addresses),
    Fallbacks(Addresses),
    CorosyncConf { corosync: Box<CorosyncConf>, consensus_ms: u64, addresses: Addresses, routing: Routing },
    SetSecret(Secret),
    OfferSecret(Secret),
    Stop,
}

/// The data that the links' thread shares with the event loop. The thread uses only `try_lock`, so that a preempted
/// holder cannot delay a heartbeat.
pub(super) struct Shared {
    pub commands: Mutex<Vec<LinkCommand>>,
    /// An eventfd that is written after a command was added.
    pub wake: OwnedFd,
    pub routes: Mutex<BTreeMap<NodeId, Arc<Route>>>,
    pub state: Mutex<State>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The event loop's handle to the links.
pub struct Links {
    shared: Arc<Shared>,
    outlet: Outlet,
    /// The thread returns its sockets. `None` once it has been stopped.
    thread: Option<JoinHandle<Vec<Arc<UdpSocket>>>>,
}

/// The state that the links' thread publishes.
#[derive(Debug, Default, Clone)]
pub struct State {
    /// For each peer, whether each of its links is up.
    pub up: BTreeMap<NodeId, Vec<bool>>,
    /// Where the last authentic heartbeat came from, by peer and link.
    pub sources: BTreeMap<Link, IpAddr>,
    /// The latency by peer and link.
    pub latency: BTreeMap<Link, Latency>,
    /// The longest silence by peer and link.
    pub longest_silence_ms: BTreeMap<Link, u64>,
    /// The loss of the links on which packets arrive.
    pub loss: Vec<(Link, LinkLoss)>,
    /// These links are down because they lose long datagrams.
    pub dropping_long: Vec<Link>,
    /// The incarnation of each peer that has completed a handshake.
    pub incarnations: BTreeMap<NodeId, u64>,
    /// The number of dropped packets, by reason.
    pub dropped: BTreeMap<&'static str, u64>,
    /// The numbers of packets, over all links.
    pub received: u64,
    pub sent: u64,
    pub send_errors: u64,
    /// Datagrams that were dropped because the event loop's queue was full.
    pub lost_in_queue: u64,
    /// For each link, whether its local address is bound.
    pub bound: Vec<bool>,
    /// The thread has got real-time priority.
    pub real_time: bool,
    /// Peers that have not changed to the authkey of this node.
    pub on_former_key: Vec<NodeId>,
    /// See [`Sessions::on_older_cipher`].
    pub on_older_cipher: Vec<NodeId>,
    /// A socket has smaller buffers than were requested.
    pub small_buffers: bool,
}

impl State {
    pub fn is_up(&self, (peer, link): Link) -> bool {
        self.up.get(&peer).and_then(|links| links.get(link)) == Some(&true)
    }

    /// The statistics of the links, with the peers under their names.
    pub fn to_json(&self, name_of: impl Fn(NodeId) -> String) -> Value {
        let peers: BTreeMap<String, Value> =
            self.up.iter().map(|(peer, up)| (name_of(*peer), self.peer_to_json(*peer, up))).collect();
        // Every reason is listed, also if it has never occurred.
        let mut dropped: BTreeMap<&str, u64> = Dropped::ALL.iter().map(|reason| (reason.name(), 0)).collect();
        dropped.extend(self.dropped.iter());
        json!({
            "peers": peers, "dropped": dropped, "received": self.received, "sent": self.sent,
            "send_errors": self.send_errors, "lost_in_queue": self.lost_in_queue,
            "bound": self.bound, "real_time": self.real_time, "small_buffers": self.small_buffers,
        })
    }

    fn peer_to_json(&self, peer: NodeId, up: &[bool]) -> Value {
        let links = || (0..up.len()).map(move |link| (peer, link));
        let latency: Vec<_> =
            links().map(|link| self.latency.get(&link).copied().map(Latency::to_json)).collect();
        let silences: Vec<_> = links().map(|link| self.longest_silence_ms.get(&link)).collect();
        let loss_of = |link| self.loss.iter().find(|(measured, _)| *measured == link).map(|(_, loss)| loss);
        let percents: Vec<_> = links().map(|link| loss_of(link).map(|loss| loss.percent)).collect();
        let avoided: Vec<_> = links().map(|link| loss_of(link).is_some_and(|loss| loss.is_avoided)).collect();
        json!({
            "up": up, "incarnation": self.incarnations.get(&peer), "latency": latency,
            "longest_silence_ms": silences, "loss_percent": percents, "avoided": avoided,
            "older_cipher": self.on_older_cipher.contains(&peer),
        })
    }
}

impl Links {
    /// Starts the thread. It passes its events to `to_node`, which gives an event back if its queue is full.
    pub fn start(
        setup: Setup,
        to_node: impl Fn(LinkEvent) -> Result<(), LinkEvent> + Send + 'static,
    ) -> io::Result<Links> {
        let wake = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let shared = Arc::new(Shared {
            commands: Mutex::default(),
            wake,
            routes: Mutex::default(),
            state: Mutex::default(),
        });
        let links_thread = LinksThread::new(setup, shared.clone(), Box::new(to_node))?;
        let thread = std::thread::Builder::new()
            .name("links".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || links_thread.run())?;
        Ok(Links { shared, outlet: Outlet::default(), thread: Some(thread) })
    }

    /// Sends a datagram from the calling thread. It is dropped if the peer has no session yet.
    pub fn send(&mut self, to: NodeId, bytes: Vec<u8>) {
        let route = lock(&self.shared.routes).get(&to).cloned();
        if let Some(route) = route {
            self.outlet.send(to, &route, &bytes);
        }
    }

    /// Sets the beacon that the heartbeats carry.
    pub fn advertise(&self, beacon: Beacon) {
        self.send_command(LinkCommand::Advertise(beacon));
    }

    pub fn set_addresses(&self, addresses: Addresses) {
        self.send_command(LinkCommand::Addresses(addresses));
    }

    /// Sets the addresses that are tried too while a link is down, and used while the peer's heartbeats come from them.
    /// A new corosync.conf removes them.
    pub fn set_fallbacks(&self, addresses: Addresses) {
        self.send_command(LinkCommand::Fallbacks(addresses));
    }

    /// Applies a new corosync.conf, which may change the nodes, their addresses and the token.
    pub fn set_corosync_conf(
        &self,
        corosync: CorosyncConf,
        consensus_ms: u64,
        addresses: Addresses,
        routing: Routing,
    ) {
        self.send_command(LinkCommand::CorosyncConf {
            corosync: Box::new(corosync),
            consensus_ms,
            addresses,
            routing,
        });
    }

    /// See [`Sessions::set_secret`].
    pub fn set_secret(&self, secret: Secret) {
        self.send_command(LinkCommand::SetSecret(secret));
    }

    /// See [`Sessions::offer_secret`].
    pub fn offer_secret(&self, secret: Secret) {
        self.send_command(LinkCommand::OfferSecret(secret));
    }

    /// The state that the thread has last published, plus the packets that [`send`](Self::send) has sent.
    pub fn state(&self) -> State {
        let mut state = lock(&self.shared.state).clone();
        state.sent += self.outlet.sent;
        state.send_errors += self.outlet.errors;
        state
    }

    fn send_command(&self, command: LinkCommand) {
        lock(&self.shared.commands).push(command);
        let _ = rustix::io::write(&self.shared.wake, &1_u64.to_ne_bytes());
    }

    /// Stops the thread. Returns the sockets, for a process that takes them over.
    pub fn stop(&mut self) -> Vec<Arc<UdpSocket>> {
        self.send_command(LinkCommand::Stop);
        self.thread.take().and_then(|thread| thread.join().ok()).unwrap_or_default()
    }
}

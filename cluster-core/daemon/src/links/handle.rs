//! The links as the node's loop has them: what it gives to their thread, and what it may know of it.

use super::crypto::Secret;
use super::latency::Latency;
use super::routing::Routing;
use super::session::Sessions;
use super::thread::Runner;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Beacon, Connectivity, Heartbeat, NodeId};
use rustix::event::{EventfdFlags, eventfd};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

/// What the node may have waiting to be sent.
pub(super) const QUEUE_MAX: usize = 8192;

/// Addresses of the nodes, by nodeid and link.
pub type Addresses = BTreeMap<NodeId, Vec<Option<SocketAddr>>>;

pub struct Setup {
    pub id: NodeId,
    pub addresses: Addresses,
    pub sessions: Sessions,
    pub heartbeat: Heartbeat,
    pub token_ms: u64,
    pub routing: Routing,
}

impl Setup {
    pub(super) fn own(&self) -> &[Option<SocketAddr>] {
        self.addresses.get(&self.id).map_or(&[], Vec::as_slice)
    }
}

/// To the node's loop.
pub enum Heard {
    Connectivity(Connectivity),
    Datagram {
        from: NodeId,
        bytes: Vec<u8>,
    },
    /// A peer uses an authkey that the links do not have; it may be on the disk by now.
    UnknownKey,
    /// The links have changed to this authkey.
    NewKey(Vec<u8>),
}

pub(super) enum Order {
    Send { to: NodeId, bytes: Vec<u8> },
    Advertise(Beacon),
    Addresses(Addresses),
    CorosyncConf { corosync: Box<CorosyncConf>, consensus_ms: u64, addresses: Addresses, routing: Routing },
    SetSecret(Secret),
    OfferSecret(Secret),
    Stop,
}

/// The node's side.
pub struct Links {
    orders: SyncSender<Order>,
    wake: Arc<OwnedFd>,
    state: Arc<Mutex<State>>,
    thread: Option<JoinHandle<()>>,
}

/// What others may know of the links.
#[derive(Debug, Default, Clone)]
pub struct State {
    /// By peer, one for each link: is something heard on it?
    pub up: BTreeMap<NodeId, Vec<bool>>,
    /// By peer and link.
    pub latency: BTreeMap<(NodeId, usize), Latency>,
    pub incarnations: BTreeMap<NodeId, u64>,
    pub dropped: BTreeMap<&'static str, u64>,
    pub received: u64,
    pub sent: u64,
    pub send_errors: u64,
    pub lost_in_queue: u64,
    pub bound: Vec<bool>,
    pub real_time: bool,
    /// Peers that have not changed to the authkey of this node.
    pub on_former_key: Vec<NodeId>,
    /// A socket has smaller buffers than were asked for.
    pub small_buffers: bool,
}

impl State {
    pub fn to_json(&self, name_of: impl Fn(NodeId) -> String) -> Value {
        let peers: BTreeMap<String, Value> = self
            .up
            .iter()
            .map(|(id, up)| {
                let latency = |link| self.latency.get(&(*id, link)).copied().map(Latency::to_json);
                let latency: Vec<_> = (0..up.len()).map(latency).collect();
                (
                    name_of(*id),
                    json!({"up": up, "incarnation": self.incarnations.get(id), "latency": latency}),
                )
            })
            .collect();
        let mut dropped: BTreeMap<&str, u64> =
            super::packet::Dropped::ALL.iter().map(|reason| (reason.name(), 0)).collect();
        dropped.extend(self.dropped.iter());
        json!({
            "peers": peers, "dropped": dropped, "received": self.received, "sent": self.sent,
            "send_errors": self.send_errors, "lost_in_queue": self.lost_in_queue,
            "bound": self.bound, "real_time": self.real_time, "small_buffers": self.small_buffers,
        })
    }
}

impl Links {
    /// Starts the thread; what it hears goes to `to_node`, which says false when it cannot take more.
    pub fn start(
        setup: Setup,
        to_node: impl Fn(Heard) -> Result<(), Heard> + Send + 'static,
    ) -> io::Result<Links> {
        let wake = Arc::new(eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?);
        let (orders, receiver) = sync_channel(QUEUE_MAX);
        let state = Arc::new(Mutex::new(State::default()));
        let runner = Runner::new(setup, receiver, wake.clone(), state.clone(), Box::new(to_node))?;
        let thread = std::thread::Builder::new()
            .name("links".to_owned())
            .stack_size(256 << 10)
            .spawn(move || runner.run())?;
        Ok(Links { orders, wake, state, thread: Some(thread) })
    }

    pub fn send(&self, to: NodeId, bytes: Vec<u8>) {
        self.order(Order::Send { to, bytes });
    }

    pub fn advertise(&self, beacon: Beacon) {
        self.order(Order::Advertise(beacon));
    }

    pub fn set_addresses(&self, addresses: Addresses) {
        self.order(Order::Addresses(addresses));
    }

    /// Other nodes, other addresses, another token.
    pub fn set_corosync_conf(
        &self,
        corosync: CorosyncConf,
        consensus_ms: u64,
        addresses: Addresses,
        routing: Routing,
    ) {
        self.order(Order::CorosyncConf { corosync: Box::new(corosync), consensus_ms, addresses, routing });
    }

    /// See [`Sessions::set_secret`].
    pub fn set_secret(&self, secret: Secret) {
        self.order(Order::SetSecret(secret));
    }

    /// See [`Sessions::offer_secret`].
    pub fn offer_secret(&self, secret: Secret) {
        self.order(Order::OfferSecret(secret));
    }

    pub fn state(&self) -> State {
        self.state.lock().map_or_else(|_| State::default(), |state| state.clone())
    }

    fn order(&self, order: Order) {
        match self.orders.try_send(order) {
            // A full queue: datagrams are lost as on any network, the rest must arrive.
            Err(TrySendError::Full(order)) if !matches!(order, Order::Send { .. }) => {
                let _ = self.orders.send(order);
            }
            _ => {}
        }
        let _ = rustix::io::write(&*self.wake, &1_u64.to_ne_bytes());
    }

    /// Sends what is queued, then ends.
    pub fn stop(&mut self) {
        self.order(Order::Stop);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

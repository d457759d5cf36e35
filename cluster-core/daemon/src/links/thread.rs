//! The thread that owns the links: sockets, sessions, heartbeat.
//!
//! It runs with real-time priority where that is allowed, and touches neither the disk nor XML. Received data goes to
//! the event loop, and is dropped like a lost datagram if that queue is full. Peers send data only as fast as the
//! loop acknowledges it, and the loop [sends](super::outlet) its own data.

use super::handle::{Addresses, LinkCommand, LinkEvent, Setup, Shared, State, address_of};
use super::outlet::{Route, RouteLink};
use super::packet::{Dropped, Header, Kind};
use super::session::Opened;
use super::sockets::open_missing;
use super::{LINKS_MAX, Secret, interfaces};
use crate::executor::timespec;
use crate::{clock, sys};
use rhapsody_node::heartbeat::Beat;
use rhapsody_node::links::{Echo, Link};
use rhapsody_node::{Connectivity, NodeId};
use rustix::event::{PollFd, PollFlags, poll};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::time::Duration;

/// The limit of packets read from one socket before the other sockets and the heartbeat are served.
const ROUND_MAX: usize = 512;
/// Binding to a missing address is retried at this interval, and whenever an interface changes.
const BIND_RETRY_MS: u64 = 500;
/// The first pause of a link to a peer after a send error. It doubles with each further error.
const BACKOFF_MIN_MS: u64 = 20;
const BACKOFF_MAX_MS: u64 = 200;
/// Above all ordinary threads, and far below the feeder of the watchdog.
const REAL_TIME_PRIORITY: i32 = 2;
/// The state and the routes are published no more often than this, unless a session or an address changes.
const PUBLISH_INTERVAL_MS: u64 = 20;
const PACKET_BYTES_MAX: usize = 2048;
/// The shortest interval between reads of the authkey that packets with an unknown key can cause.
const KEY_LOOKUP_MS: u64 = 100;
/// The shortest interval between reports that two machines have the identity of one peer.
const DUPLICATE_REPORT_MS: u64 = 60_000;
/// How soon a connectivity report is offered again to a full queue.
const UNSENT_RETRY_MS: u64 = 1;

/// Passes an event to the event loop, or gives it back if the queue is full.
type ToNode = Box<dyn Fn(LinkEvent) -> Result<(), LinkEvent> + Send>;

/// The pause of a link after a send error.
struct Backoff {
    until: u64,
    length_ms: u64,
}

/// The state of the thread. Times are milliseconds on the monotonic clock, and 0 makes a deadline due at once.
pub(super) struct LinksThread {
    setup: Setup,
    /// The socket of each link, while its local address is bound.
    sockets: Vec<Option<Arc<UdpSocket>>>,
    /// See [`Links::set_fallbacks`](super::Links::set_fallbacks).
    fallbacks: Addresses,
    backoff: BTreeMap<Link, Backoff>,
    /// When the missing sockets are bound next.
    bind_at: u64,
    /// When the routes and the state are published next.
    publish_at: u64,
    interface_changes: Option<netlink_sys::Socket>,
    shared: Arc<Shared>,
    state: State,
    /// The authkey that the loop believes to be in use.
    reported_secret: Secret,
    /// The earliest time for the next [`LinkEvent::UnknownKey`].
    key_lookup_at: u64,
    /// The earliest time for the next [`LinkEvent::Duplicate`].
    duplicate_report_at: u64,
    /// A connectivity report that did not fit into the event loop's queue.
    unsent: Option<Connectivity>,
    stop: bool,
    to_node: ToNode,
}

impl LinksThread {
    pub fn new(mut setup: Setup, shared: Arc<Shared>, to_node: ToNode) -> io::Result<LinksThread> {
        setup.peers.set_routing(setup.routing);
        let link_count = count_links(&setup.addresses);
        let inherited = std::mem::take(&mut setup.inherited);
        let inherited_socket = |link: usize| {
            let address = (*setup.local_addresses().get(link)?)?;
            inherited.iter().find(|socket| socket.local_addr().is_ok_and(|local| local == address)).cloned()
        };
        let mut sockets: Vec<_> = (0..link_count).map(inherited_socket).collect();
        let mut state = State::default();
        open_missing(setup.local_addresses(), &mut sockets, &mut state)?;
        Ok(LinksThread {
            sockets,
            fallbacks: Addresses::new(),
            backoff: BTreeMap::new(),
            bind_at: 0,
            publish_at: 0,
            interface_changes: interfaces::watch().ok(),
            shared,
            state,
            reported_secret: setup.sessions.secret().clone(),
            key_lookup_at: 0,
            duplicate_report_at: 0,
            unsent: None,
            stop: false,
            to_node,
            setup,
        })
    }

    /// Runs until [`LinkCommand::Stop`]. Returns the sockets.
    pub fn run(mut self) -> Vec<Arc<UdpSocket>> {
        self.state.real_time = sys::set_real_time_priority(REAL_TIME_PRIORITY).is_ok();
        while !self.stop {
            let now = clock::mono_ms();
            self.bind(now);
            self.receive(now);
            self.run_commands();
            let now = clock::mono_ms();
            self.send_heartbeats(now);
            if now >= self.publish_at {
                self.send_pings();
                self.publish();
            }
            self.report_connectivity(now);
            if !self.stop {
                self.wait();
            }
        }
        self.sockets.into_iter().flatten().collect()
    }

    /// Opens the sockets of addresses that have appeared.
    fn bind(&mut self, now: u64) {
        self.state.bound = self.sockets.iter().map(Option::is_some).collect();
        if now < self.bind_at || self.sockets.iter().all(Option::is_some) {
            return;
        }
        self.bind_at = now + BIND_RETRY_MS;
        // An address that another program has taken meanwhile is retried like a missing one.
        let _ = open_missing(self.setup.local_addresses(), &mut self.sockets, &mut self.state);
        self.state.bound = self.sockets.iter().map(Option::is_some).collect();
    }

    fn receive(&mut self, now: u64) {
        let mut buffer = [0; PACKET_BYTES_MAX];
        for link in 0..self.sockets.len() {
            for _ in 0..ROUND_MAX {
                let Some(socket) = &self.sockets[link] else { break };
                match socket.recv_from(&mut buffer) {
                    Ok((length, source)) => {
                        self.state.received += 1;
                        self.handle_packet(now, link, source.ip(), &buffer[..length]);
                    }
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                    // The kernel reports a closed port at the peer here. No received packet is lost.
                    Err(_) => {}
                }
            }
        }
    }

    fn handle_packet(&mut self, now: u64, link: usize, source: IpAddr, packet: &[u8]) {
        match self.setup.sessions.open(now, packet) {
            Ok(opened) => self.handle_opened(now, link, source, opened),
            Err(Dropped::WrongKey | Dropped::NewerKey) if now >= self.key_lookup_at => {
                self.key_lookup_at = now + KEY_LOOKUP_MS;
                let _ = (self.to_node)(LinkEvent::UnknownKey);
            }
            Err(Dropped::Duplicate) if now >= self.duplicate_report_at => {
                self.duplicate_report_at = now + DUPLICATE_REPORT_MS;
                if let Ok(header) = Header::read(packet) {
                    let _ = (self.to_node)(LinkEvent::Duplicate(header.sender));
                }
            }
            // The sessions count all dropped packets.
            Err(_) => {}
        }
    }

    /// Handles an authentic packet. A heartbeat or data also ends the pause of the link on which it has arrived.
    fn handle_opened(&mut self, now: u64, link: usize, source: IpAddr, opened: Opened) {
        let from = opened.from;
        if let Some(reply) = opened.reply {
            self.send_over(from, link, &reply);
            self.publish_at = 0;
        }
        let peers = &mut self.setup.peers;
        match opened.kind {
            Kind::Hello => {
                if opened.new_session {
                    self.state.incarnations.insert(from, opened.incarnation);
                    self.state.on_older_cipher = self.setup.sessions.on_older_cipher().collect();
                    peers.on_session(from);
                    self.publish_at = 0;
                }
            }
            Kind::Call => {
                let echo = Echo::decode(&opened.body);
                if let Some(reply) = echo.and_then(|echo| peers.on_echo(clock::mono_us(), (from, link), echo))
                {
                    self.send_echo(from, link, reply);
                }
            }
            Kind::Heartbeat => {
                let Some((heard_on, heartbeat)) = opened.body.split_first() else { return };
                if self.setup.sessions.is_outdated(from) {
                    return peers.on_outdated_heartbeat(now, from, opened.incarnation, heartbeat);
                }
                // Unlike a hello, a heartbeat cannot be replayed from another address.
                if self.state.sources.insert((from, link), source) != Some(source) {
                    self.publish_at = 0;
                }
                if peers.on_heartbeat(now, (from, link), *heard_on, Beat::read(heartbeat).as_ref()) {
                    // The routes may have changed. They are published at once, because this heartbeat can make the
                    // peer a member, and the status must not show a member whose links are all down.
                    self.publish_at = 0;
                }
                self.backoff.remove(&(from, link));
            }
            Kind::Data => {
                peers.on_data(now, (from, link));
                if (self.to_node)(LinkEvent::Datagram { from, bytes: opened.body }).is_err() {
                    self.state.lost_in_queue += 1;
                }
                self.backoff.remove(&(from, link));
            }
        }
    }

    /// Sends the pings that are due. Their replies measure the latency of each link.
    fn send_pings(&mut self) {
        for ((peer, link), echo) in self.setup.peers.next_pings(clock::mono_us()) {
            self.send_echo(peer, link, echo);
        }
    }

    fn send_echo(&mut self, to: NodeId, link: usize, echo: Echo) {
        if let Some(packet) = self.setup.sessions.seal(to, Kind::Call, &echo.encode()) {
            self.send_over(to, link, &packet);
        }
    }

    /// Runs the queued commands. If the event loop holds their lock, they wait for the next round.
    fn run_commands(&mut self) {
        // Reading the eventfd resets it.
        let mut wake_count = [0; size_of::<u64>()];
        let _ = rustix::io::read(&self.shared.wake, &mut wake_count);
        let Ok(commands) = self.shared.commands.try_lock().map(|mut commands| std::mem::take(&mut *commands))
        else {
            return;
        };
        for command in commands {
            match command {
                LinkCommand::Advertise(beacon) => self.setup.peers.advertise(beacon),
                LinkCommand::Addresses(addresses) => self.set_addresses(addresses),
                LinkCommand::Fallbacks(addresses) => self.fallbacks = addresses,
                LinkCommand::SetSecret(secret) => self.setup.sessions.set_secret(secret),
                LinkCommand::OfferSecret(secret) => self.setup.sessions.offer_secret(secret),
                LinkCommand::CorosyncConf { corosync, consensus_ms, addresses, routing } => {
                    self.setup.routing = routing;
                    self.setup.peers.set_routing(routing);
                    self.setup.sessions.set_token(corosync.token_ms);
                    self.setup.peers.set_corosync_conf(&corosync, consensus_ms);
                    self.setup.sessions.set_peers(corosync.nodes.iter().map(|peer| peer.id));
                    let listed = |id: &NodeId| corosync.nodes.iter().any(|peer| peer.id == *id);
                    self.state.incarnations.retain(|id, _| listed(id));
                    self.fallbacks.clear();
                    self.set_addresses(addresses);
                }
                LinkCommand::Stop => {
                    self.stop = true;
                    return;
                }
            }
        }
    }

    /// Applies new addresses. A link whose local address has changed gets a new socket.
    fn set_addresses(&mut self, addresses: Addresses) {
        let link_count = count_links(&addresses);
        self.sockets.resize_with(link_count, || None);
        let local = |addresses: &Addresses, link: usize| addresses.get(&self.setup.id)?.get(link).copied()?;
        for link in 0..link_count {
            if local(&addresses, link) != local(&self.setup.addresses, link) {
                self.sockets[link] = None;
            }
        }
        // What is known about a link to a peer is dropped if the peer's address on it has changed.
        let on_fallback: Vec<Link> =
            self.state.sources.keys().copied().filter(|link| self.fallback_in_use(*link).is_some()).collect();
        self.setup.peers.retain(|(id, link)| {
            let address = |addresses: &Addresses| addresses.get(&id)?.get(link).copied();
            address(&addresses) == address(&self.setup.addresses) || on_fallback.contains(&(id, link))
        });
        self.backoff.clear();
        self.setup.addresses = addresses;
        // Publishes the routes again, because the old ones keep the former sockets open.
        self.publish();
        (self.bind_at, self.publish_at) = (0, 0);
        self.bind(clock::mono_ms());
        self.setup.sessions.resend_hellos();
    }

    /// Sends the hellos, the probes and the heartbeat that are due, each on every link.
    fn send_heartbeats(&mut self, now: u64) {
        let probes = self.setup.sessions.probes(now);
        for (to, packet) in self.setup.sessions.hellos(now).into_iter().chain(probes) {
            for link in 0..self.sockets.len() {
                self.send_over(to, link, &packet);
            }
        }
        let Some(heartbeat) = self.setup.peers.next_heartbeat(now).map(|heartbeat| heartbeat.write()) else {
            return;
        };
        for to in self.setup.peers.peers().collect::<Vec<_>>() {
            // The first byte is the set of links on which this node receives from the peer.
            let bytes = [&[self.setup.peers.heard_on(now, to)], &heartbeat[..]].concat();
            for link in 0..self.sockets.len() {
                if let Some(packet) = self.setup.sessions.seal(to, Kind::Heartbeat, &bytes) {
                    self.send_over(to, link, &packet);
                }
            }
        }
    }

    fn report_connectivity(&mut self, now: u64) {
        if let Some(connectivity) = self.setup.peers.next_connectivity(now) {
            // A newer report replaces the unsent one, but keeps the greater lateness.
            let late = self.unsent.take().map_or(0, |old| old.late_ms);
            self.unsent = Some(Connectivity { late_ms: connectivity.late_ms.max(late), ..connectivity });
        }
        if let Some(connectivity) = self.unsent.take()
            && let Err(LinkEvent::Connectivity(connectivity)) =
                (self.to_node)(LinkEvent::Connectivity(connectivity))
        {
            self.unsent = Some(connectivity);
        }
    }

    /// The key, sockets and addresses with which the event loop sends data to a peer. `None` if it has no session.
    fn route(&self, now: u64, to: NodeId) -> Option<Route> {
        let ends = self.sockets.iter().zip(self.setup.addresses.get(&to)?).take(LINKS_MAX).enumerate();
        let links: Vec<RouteLink> = ends
            .filter_map(|(number, (socket, address))| {
                let peer_address = self.fallback_in_use((to, number)).or(*address)?;
                Some(RouteLink { number, socket: socket.clone()?, peer_address })
            })
            .collect();
        let usable = links.iter().fold(0_u8, |mask, link| mask | (1 << link.number));
        let working = usable & self.setup.peers.working(now, to);
        Some(Route { key: self.setup.sessions.data_key(to)?, routing: self.setup.routing, working, links })
    }

    /// The link's fallback address, if the peer was last heard from it.
    fn fallback_in_use(&self, link: Link) -> Option<SocketAddr> {
        address_of(&self.fallbacks, link)
            .filter(|address| self.state.sources.get(&link) == Some(&address.ip()))
    }

    /// Sends a packet on one link, unless that link lacks an address or is paused.
    fn send_over(&mut self, to: NodeId, link: usize, packet: &[u8]) {
        let Some(Some(socket)) = self.sockets.get(link) else { return };
        let [given, fallback] =
            [&self.setup.addresses, &self.fallbacks].map(|all| address_of(all, (to, link)));
        let Some(address) = self.fallback_in_use((to, link)).or(given) else { return };
        if let Some(other) = given.into_iter().chain(fallback).find(|other| *other != address)
            && !self.state.is_up((to, link))
        {
            // One of the two is wrong, so an error at either must not hold up the other.
            let _ = socket.send_to(packet, other);
        }
        let now = clock::mono_ms();
        if self.backoff.get(&(to, link)).is_some_and(|backoff| now < backoff.until) {
            return;
        }
        match socket.send_to(packet, address) {
            Ok(_) => self.state.sent += 1,
            // The error belongs to an earlier packet that met a closed port. This packet was not sent, so it is
            // retried.
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                let _ = socket.send_to(packet, address);
                self.state.sent += 1;
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.state.send_errors += 1,
            // The interface is down, or the route or address is gone. The link pauses, for longer each time.
            Err(_) => {
                self.state.send_errors += 1;
                let length_ms = match self.backoff.get(&(to, link)) {
                    Some(last) => (last.length_ms * 2).min(BACKOFF_MAX_MS),
                    None => BACKOFF_MIN_MS,
                };
                self.backoff.insert((to, link), Backoff { until: now + length_ms, length_ms });
            }
        }
    }

    /// Publishes the routes and the state, and reports a changed authkey. Whatever meets a held lock or a full queue is
    /// left for a later call.
    fn publish(&mut self) {
        let now = clock::mono_ms();
        let peers = self.setup.addresses.keys().copied().filter(|id| *id != self.setup.id);
        if let Ok(mut routes) = self.shared.routes.try_lock() {
            *routes = peers.clone().filter_map(|id| Some((id, Arc::new(self.route(now, id)?)))).collect();
            self.publish_at = now + PUBLISH_INTERVAL_MS;
        }
        let (count, links) = (self.sockets.len().min(LINKS_MAX), &self.setup.peers);
        let to_flags = |up: u8| (0..count).map(|link| up & (1 << link) != 0).collect();
        self.state.up = peers.map(|id| (id, to_flags(links.up(now, id)))).collect();
        self.state.latency.clone_from(links.latencies());
        self.state.longest_silence_ms = links.longest_silences_ms(now).collect();
        self.state.loss.clear();
        self.state.loss.extend(links.losses(now));
        self.state.dropping_long = links.dropping_long().collect();
        self.state.on_former_key = self.setup.sessions.on_former_key().collect();
        self.report_new_key();
        let dropped = self.setup.sessions.dropped();
        self.state.dropped = dropped.iter().map(|(reason, count)| (reason.name(), *count)).collect();
        if let Ok(mut shared) = self.shared.state.try_lock() {
            shared.clone_from(&self.state);
        }
    }

    /// Sends [`LinkEvent::NewKey`] if the sessions use another authkey than was last reported.
    fn report_new_key(&mut self) {
        let secret = self.setup.sessions.secret();
        if *secret != self.reported_secret
            && (self.to_node)(LinkEvent::NewKey(secret.authkey().to_vec())).is_ok()
        {
            self.reported_secret = secret.clone();
        }
    }

    /// Sleeps until there is a command, a packet, a change of the interfaces or a deadline to handle.
    fn wait(&mut self) {
        let mut poll_fds = vec![PollFd::new(&self.shared.wake, PollFlags::IN)];
        if let Some(interface_changes) = &self.interface_changes {
            poll_fds.push(PollFd::from_borrowed_fd(interface_changes.as_fd(), PollFlags::IN));
        }
        poll_fds.extend(self.sockets.iter().flatten().map(|socket| PollFd::new(socket, PollFlags::IN)));
        let deadline_us = self.deadline() * 1000;
        let timeout = timespec(Duration::from_micros(deadline_us.saturating_sub(clock::mono_us())));
        let _ = poll(&mut poll_fds, Some(&timeout));
        // If there is a netlink socket, it is the second descriptor.
        if let Some(interface_changes) = &self.interface_changes
            && !poll_fds[1].revents().is_empty()
        {
            interfaces::drain(interface_changes);
            self.bind_at = 0;
            self.backoff.clear();
        }
    }

    fn deadline(&self) -> u64 {
        let bind_at = self.sockets.iter().any(Option::is_none).then_some(self.bind_at);
        let retry_at = self.unsent.is_some().then(|| clock::mono_ms() + UNSENT_RETRY_MS);
        let heartbeat_at = self.setup.peers.deadline();
        [self.setup.sessions.hello_deadline(), bind_at, retry_at]
            .into_iter()
            .flatten()
            .fold(heartbeat_at, u64::min)
    }
}

/// The number of links of the node that has the most.
fn count_links(addresses: &Addresses) -> usize {
    addresses.values().map(Vec::len).max().unwrap_or(0)
}

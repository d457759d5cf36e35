//! Discovers the other nodes if corosync.conf does not list them.
//!
//! Each node announces the nodes that it knows in the network of `bindnetaddr`, and merges the announcements that are
//! sealed with its authkey. So all nodes converge on one list ([`Found`]). The node process decides how to use the
//! list.

use super::crypto::{Secret, cluster_hash};
use super::network::DiscoveryNetwork;
use super::packet::{Header, Kind};
use crate::{clock, log};
use anyhow::Context;
use rhapsody_conf::{Callers, Conf, Found, Search};
use rhapsody_node::NodeId;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Announcements are frequent for this long after the start. Later ones only serve nodes that start later.
const STARTUP_MS: u64 = 5000;
const STARTUP_ANNOUNCE_INTERVAL_MS: u64 = 200;
/// The limit of packets read from one socket in one round. The rest stays queued.
const BATCH_MAX: usize = 64;
const ANNOUNCE_INTERVAL_MS: u64 = 2000;
/// A node that announces another list is answered at once, but with at least this interval between announcements.
const REPLY_INTERVAL_MS: u64 = 50;
/// After this much silence, a node's name and address may be taken by another node.
const SILENCE_TIMEOUT_MS: u64 = 15_000;
/// If no other node is found within this time, a warning is logged: the network may not carry multicast.
const ALONE_WARNING_MS: u64 = 20_000;
const PACKET_BYTES_MAX: usize = 16 << 10;
/// The limit of distinct warnings, because any host can cause them from any number of addresses.
const WARNINGS_MAX: usize = 20;
const KEY_PURPOSE: &[u8] = b"rhapsody call";

/// The state that the thread shares with the event loop.
struct Shared {
    /// The list that the node uses. `None` ends the search.
    in_force: Option<Found>,
    /// The list that the thread has discovered.
    found: Found,
    /// A new authkey that the thread has not picked up yet.
    secret: Option<Secret>,
}

pub struct Discovery {
    shared: Arc<(Mutex<Shared>, Condvar)>,
}

impl Discovery {
    /// Starts the thread. `report` is called repeatedly while the discovered list differs from the one in force.
    pub fn start(
        id: NodeId,
        cluster_name: &str,
        secret: Secret,
        networks: Vec<DiscoveryNetwork>,
        found: Found,
        report: impl Fn(Found) + Send + 'static,
    ) -> anyhow::Result<Discovery> {
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).context("the kernel gives no random bytes")?;
        let shared = Shared { in_force: Some(found.clone()), found: found.clone(), secret: None };
        let shared = Arc::new((Mutex::new(shared), Condvar::new()));
        let now = clock::mono_ms();
        let announcer = Announcer {
            id,
            cluster: cluster_hash(cluster_name),
            secret,
            salt,
            counter: 0,
            endpoints: networks
                .into_iter()
                .map(|network| Endpoint { network, unicast: None, multicast: None })
                .collect(),
            found,
            last_seen: BTreeMap::new(),
            has_received: false,
            started_at: now,
            announced_at: 0,
            announce_at: now,
            report_at: now,
            warned: BTreeSet::new(),
            shared: shared.clone(),
            report: Box::new(report),
        };
        std::thread::Builder::new()
            .name("search".to_owned())
            .stack_size(256 << 10)
            .spawn(move || announcer.run())
            .context("cannot look for other nodes")?;
        Ok(Discovery { shared })
    }

    /// Waits at most `limit` for another node to be discovered, and returns the list.
    pub fn wait_for_other_node(&self, limit: Duration) -> Found {
        let (shared, changed) = &*self.shared;
        let alone = |shared: &mut Shared| shared.found.nodes.len() < 2;
        let waited = changed.wait_timeout_while(lock(shared), limit, alone);
        waited.unwrap_or_else(PoisonError::into_inner).0.found.clone()
    }

    pub fn set_secret(&self, secret: Secret) {
        lock(&self.shared.0).secret = Some(secret);
    }

    /// Sets the list that the node uses. `None` ends the search, as when corosync.conf has got a nodelist.
    pub fn set_in_force(&self, found: Option<Found>) {
        lock(&self.shared.0).in_force = found;
    }
}

impl Drop for Discovery {
    fn drop(&mut self) {
        self.set_in_force(None);
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The sockets for one network. They are opened as soon as its address exists.
struct Endpoint {
    network: DiscoveryNetwork,
    /// Bound to this machine's address, one port below the configured one. It sends all announcements, and receives
    /// unicast ones.
    unicast: Option<UdpSocket>,
    /// Receives multicast or broadcast announcements.
    multicast: Option<UdpSocket>,
}

impl Endpoint {
    fn open(&mut self) -> io::Result<()> {
        let Search { port, ttl, callers, .. } = &self.network.search;
        if self.unicast.is_none() {
            // The source address also selects the outgoing interface.
            let unicast = UdpSocket::bind((self.network.local_address, port - 1))?;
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

    fn announce(&self, packet: &[u8]) {
        let Some(unicast) = &self.unicast else { return };
        let port = self.network.search.port;
        let to: Vec<SocketAddr> = match &self.network.search.callers {
            Callers::Group(group) => vec![(*group, port).into()],
            Callers::Broadcast => vec![(Ipv4Addr::BROADCAST, port).into()],
            Callers::Members(members) => members.iter().map(|member| (*member, port - 1).into()).collect(),
        };
        for address in to {
            // Errors are ignored, because announcements are repeated.
            let _ = unicast.send_to(packet, address);
        }
    }
}

struct Announcer {
    id: NodeId,
    cluster: u64,
    secret: Secret,
    salt: [u8; 16],
    counter: u64,
    endpoints: Vec<Endpoint>,
    found: Found,
    /// The time of each node's last announcement.
    last_seen: BTreeMap<NodeId, u64>,
    /// An announcement has arrived from another node, authentic or not.
    has_received: bool,
    started_at: u64,
    announced_at: u64,
    announce_at: u64,
    report_at: u64,
    /// The warnings that were already logged.
    warned: BTreeSet<String>,
    shared: Arc<(Mutex<Shared>, Condvar)>,
    report: Box<dyn Fn(Found) + Send>,
}

impl Announcer {
    fn run(mut self) {
        while self.sync_with_loop() {
            for endpoint in &mut self.endpoints {
                // Other errors are not logged, because a missing address may appear later.
                if let Err(error) = endpoint.open()
                    && error.kind() == io::ErrorKind::AddrInUse
                {
                    let text =
                        format!("cannot look for other nodes at {}: {error}", endpoint.network.local_address);
                    warn_once(&mut self.warned, text);
                }
            }
            let now = clock::mono_ms();
            if now >= self.announce_at {
                self.announce(now);
            }
            self.wait();
            self.receive();
        }
    }

    /// Exchanges the lists with the event loop. Returns false when the search has ended.
    fn sync_with_loop(&mut self) -> bool {
        let (shared, changed) = &*self.shared;
        let mut shared = lock(shared);
        if let Some(secret) = shared.secret.take() {
            self.secret = secret;
        }
        let Some(in_force) = &shared.in_force else { return false };
        // Merges the list in force. It has no sender (0), and displaces no node as silent.
        self.found.hear(in_force, 0, |_| false);
        let now = clock::mono_ms();
        let has_changed = self.found != shared.found;
        if self.found != *in_force && (has_changed || now >= self.report_at) {
            self.report_at = now + ANNOUNCE_INTERVAL_MS;
            (self.report)(self.found.clone());
        }
        if has_changed {
            shared.found = self.found.clone();
            changed.notify_all();
        }
        true
    }

    fn announce(&mut self, now: u64) {
        self.counter += 1;
        let header = Header {
            kind: Kind::Call,
            encrypted: self.secret.encrypted,
            cluster: self.cluster,
            sender: self.id,
            receiver: 0,
            incarnation: 0,
            salt: self.salt,
            counter: self.counter,
        };
        let key = self.secret.key(&[&self.salt], &[KEY_PURPOSE]);
        let packet = key.seal(&header.write(), header.counter, self.found.to_text().as_bytes());
        self.endpoints.iter().for_each(|endpoint| endpoint.announce(&packet));
        if now >= self.started_at + ALONE_WARNING_MS && !self.has_received && self.found.nodes.len() < 2 {
            let networks: Vec<String> =
                self.endpoints.iter().map(|endpoint| endpoint.network.to_string()).collect();
            let text = format!(
                "corosync.conf lists no nodes, and no other was found yet {}. Is the cluster started there, and does \
                 the network carry this? A `nodelist` in corosync.conf needs no search",
                networks.join(", nor ")
            );
            warn_once(&mut self.warned, text);
        }
        self.announced_at = now;
        self.announce_at = now
            + if now < self.started_at + STARTUP_MS {
                STARTUP_ANNOUNCE_INTERVAL_MS
            } else {
                ANNOUNCE_INTERVAL_MS
            };
    }

    fn wait(&self) {
        let sockets =
            self.endpoints.iter().flat_map(|endpoint| [&endpoint.unicast, &endpoint.multicast]).flatten();
        let mut poll_fds: Vec<PollFd> = sockets.map(|socket| PollFd::new(socket, PollFlags::IN)).collect();
        let ms = self.announce_at.saturating_sub(clock::mono_ms()) as i64;
        let _ = poll(&mut poll_fds, Some(&Timespec { tv_sec: ms / 1000, tv_nsec: ms % 1000 * 1_000_000 }));
    }

    fn receive(&mut self) {
        let mut buffer = vec![0; PACKET_BYTES_MAX];
        let mut packets = Vec::new();
        for socket in
            self.endpoints.iter().flat_map(|endpoint| [&endpoint.unicast, &endpoint.multicast]).flatten()
        {
            for _ in 0..BATCH_MAX {
                let Ok((length, from)) = socket.recv_from(&mut buffer) else { break };
                packets.push((from.ip(), buffer[..length].to_vec()));
            }
        }
        packets.iter().for_each(|(from, packet)| self.handle_packet(*from, packet));
    }

    fn handle_packet(&mut self, from: IpAddr, packet: &[u8]) {
        let Ok(header) = Header::read(packet) else { return };
        if header.kind != Kind::Call || header.cluster != self.cluster || header.salt == self.salt {
            return;
        }
        self.has_received = true;
        let key = self.secret.key(&[&header.salt], &[KEY_PURPOSE]);
        let body = key.open(packet, header.counter).filter(|_| header.encrypted == self.secret.encrypted);
        let Some(body) = body else {
            let text = format!(
                "the machine at {from} looks for nodes here with another key: copy corosync.conf and authkey \
                 from one to the other, and start the cluster there again"
            );
            return warn_once(&mut self.warned, text);
        };
        let announced = std::str::from_utf8(&body).ok().and_then(|text| Found::of(&Conf::parse(text).ok()?));
        let Some(announced) = announced else { return };
        if header.sender == self.id {
            let text = format!(
                "the machine at {from} has our number {} too: `nodeid` in corosync.conf must not be the same on \
                 both, or not be there",
                self.id
            );
            return warn_once(&mut self.warned, text);
        }
        let now = clock::mono_ms();
        self.last_seen.insert(header.sender, now);
        let silent = |id: NodeId| {
            let last = self.last_seen.get(&id).copied().unwrap_or(self.started_at);
            id != self.id && now > last + SILENCE_TIMEOUT_MS
        };
        self.found.hear(&announced, header.sender, silent);
        if !self.found.nodes.iter().any(|node| node.id == header.sender) {
            let text = format!(
                "the machine at {from} is not accepted as a node: its name or address belongs to another; give it \
                 one of its own, and start the cluster there again"
            );
            warn_once(&mut self.warned, text);
        } else if announced != self.found {
            self.announce_at = self.announce_at.min(now.max(self.announced_at + REPLY_INTERVAL_MS));
        }
    }
}

/// Logs each warning only once.
fn warn_once(warned: &mut BTreeSet<String>, text: String) {
    if warned.len() < WARNINGS_MAX && warned.insert(text.clone()) {
        log::warning(text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_conf::Node;

    fn start(local_address: [u8; 4], name: &str, authkey: &[u8], file: &str) -> Discovery {
        let conf = Conf::parse(file).unwrap();
        let local_address = Ipv4Addr::from(local_address);
        let networks = conf
            .searches()
            .into_iter()
            .map(|search| DiscoveryNetwork { local_address, prefix: None, search })
            .collect();
        let mut found = Found::default();
        let (id, addresses) = (conf.derived_id(local_address), vec![(0, local_address.to_string())]);
        found.stand(Node { id, name: name.to_owned(), addresses, votes: 1 });
        Discovery::start(id, "", Secret::new(authkey, false), networks, found, |_| ()).unwrap()
    }

    #[test]
    fn only_nodes_with_the_same_authkey_are_discovered() {
        let file = "totem { interface { mcastport: 17405 member { memberaddr: 127.6.0.1 } \
                    member { memberaddr: 127.6.0.2 } member { memberaddr: 127.6.0.3 } bindnetaddr: 127.0.0.0 } }";
        let one = start([127, 6, 0, 1], "one", b"the key", file);
        let other = start([127, 6, 0, 2], "other", b"another key", file);
        let two = start([127, 6, 0, 3], "two", b"the key", file);
        let names = |searching: &Discovery| -> Vec<String> {
            let found = searching.wait_for_other_node(Duration::from_secs(20));
            found.nodes.into_iter().map(|node| node.name).collect()
        };
        assert_eq!(names(&one), ["one", "two"]);
        assert_eq!(names(&two), ["one", "two"]);
        assert_eq!(lock(&other.shared.0).found.nodes.len(), 1);
    }
}

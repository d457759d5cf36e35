//! The thread that announces this node's list, and merges the lists of the others.

use super::Shared;
use super::endpoint::Endpoint;
use crate::executor::timespec;
use crate::links::crypto::{Secret, cluster_hash};
use crate::links::network::DiscoveryNetwork;
use crate::links::packet::{Header, Kind};
use crate::{clock, log};
use anyhow::Context;
use rhapsody_conf::{Conf, Found};
use rhapsody_node::NodeId;
use rustix::event::{PollFd, PollFlags, poll};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// Announcements are frequent for this long after the start. Later ones only serve nodes that start later.
const STARTUP_MS: u64 = 5000;
const STARTUP_ANNOUNCE_INTERVAL_MS: u64 = 200;
const ANNOUNCE_INTERVAL_MS: u64 = 2000;
/// The limit of packets read from one socket in one round. The rest stays queued.
const BATCH_MAX: usize = 64;
/// A node that announces another list gets this node's list at once, but no sooner than this after the last
/// announcement.
const REPLY_INTERVAL_MS: u64 = 50;
/// After this much silence, a node's name and address may be taken by another node.
const SILENCE_TIMEOUT_MS: u64 = 15_000;
/// If no other node is found within this time, a warning is logged: the network may not carry multicast.
const ALONE_WARNING_MS: u64 = 20_000;
const PACKET_BYTES_MAX: usize = 16 << 10;
/// The limit of distinct warnings, because any host can cause them from any number of addresses.
const WARNINGS_MAX: usize = 20;
const KEY_PURPOSE: &[u8] = b"rhapsody call";
/// No node has this id.
const NO_NODE: NodeId = 0;

/// The state of the thread. Times are milliseconds on the monotonic clock.
pub(super) struct Announcer {
    id: NodeId,
    /// The hash of the cluster's name.
    cluster: u64,
    secret: Secret,
    /// Random, so that the key of the announcements is new, and this node recognises its own.
    salt: [u8; 16],
    /// The counter of the last announcement.
    counter: u64,
    endpoints: Vec<Endpoint>,
    /// The nodes that are known so far.
    found: Found,
    /// The time of each node's last announcement.
    last_seen: BTreeMap<NodeId, u64>,
    /// An announcement has arrived from another node, authentic or not.
    has_received: bool,
    started_at: u64,
    last_announced_at: u64,
    next_announcement_at: u64,
    /// When an unchanged list is reported again, if it is still not in force.
    report_at: u64,
    /// The warnings that were already logged.
    warned: BTreeSet<String>,
    shared: Arc<Shared>,
    report: Box<dyn Fn(Found) + Send>,
}

impl Announcer {
    /// Begins with the list in `shared`.
    pub fn new(
        id: NodeId,
        cluster_name: &str,
        secret: Secret,
        networks: Vec<DiscoveryNetwork>,
        shared: Arc<Shared>,
        report: Box<dyn Fn(Found) + Send>,
    ) -> anyhow::Result<Announcer> {
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).context("the kernel gives no random bytes")?;
        let found = shared.lock().found.clone();
        let now = clock::mono_ms();
        Ok(Announcer {
            id,
            cluster: cluster_hash(cluster_name),
            secret,
            salt,
            counter: 0,
            endpoints: networks.into_iter().map(Endpoint::new).collect(),
            found,
            last_seen: BTreeMap::new(),
            has_received: false,
            started_at: now,
            last_announced_at: 0,
            next_announcement_at: now,
            report_at: now,
            warned: BTreeSet::new(),
            shared,
            report,
        })
    }

    /// Runs until the event loop ends the search.
    pub fn run(mut self) {
        while self.sync_with_loop() {
            self.open_sockets();
            let now = clock::mono_ms();
            if now >= self.next_announcement_at {
                self.announce(now);
            }
            self.wait();
            self.receive();
        }
    }

    fn open_sockets(&mut self) {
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
    }

    /// Exchanges data with the event loop: picks up a new authkey and the list that the node uses, and publishes the
    /// discovered list. While the two lists differ, the discovered one is reported at each change, and periodically in
    /// case a report was dropped. Returns false when the search has ended.
    fn sync_with_loop(&mut self) -> bool {
        let mut shared = self.shared.lock();
        if let Some(secret) = shared.secret.take() {
            self.secret = secret;
        }
        let Some(in_force) = &shared.in_force else { return false };
        // Adds the nodes of the list in force. Unlike an announcement, that list never replaces a conflicting entry.
        self.found.hear(in_force, NO_NODE, |_| false);
        let now = clock::mono_ms();
        let has_changed = self.found != shared.found;
        if self.found != *in_force && (has_changed || now >= self.report_at) {
            self.report_at = now + ANNOUNCE_INTERVAL_MS;
            (self.report)(self.found.clone());
        }
        if has_changed {
            shared.found = self.found.clone();
            self.shared.found_changed.notify_all();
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
            receiver: NO_NODE,
            incarnation: 0,
            salt: self.salt,
            counter: self.counter,
        };
        let key = self.secret.key(&[&self.salt], &[KEY_PURPOSE]);
        let packet = key.seal(&header.write(), header.counter, self.found.to_text().as_bytes());
        self.endpoints.iter().for_each(|endpoint| endpoint.announce(&packet));
        if now >= self.started_at + ALONE_WARNING_MS && !self.has_received && self.found.nodes.len() < 2 {
            self.warn_of_being_alone();
        }
        let is_starting = now < self.started_at + STARTUP_MS;
        let interval_ms = if is_starting { STARTUP_ANNOUNCE_INTERVAL_MS } else { ANNOUNCE_INTERVAL_MS };
        self.last_announced_at = now;
        self.next_announcement_at = now + interval_ms;
    }

    fn warn_of_being_alone(&mut self) {
        let networks: Vec<String> =
            self.endpoints.iter().map(|endpoint| endpoint.network.to_string()).collect();
        let text = format!(
            "corosync.conf lists no nodes, and no other was found yet {}. Is the cluster started there, \
             and does the network carry this? A `nodelist` in corosync.conf needs no search",
            networks.join(", nor ")
        );
        warn_once(&mut self.warned, text);
    }

    /// Sleeps until a packet arrives or the next announcement is due.
    fn wait(&self) {
        let sockets = self.endpoints.iter().flat_map(Endpoint::sockets);
        let mut poll_fds: Vec<PollFd> = sockets.map(|socket| PollFd::new(socket, PollFlags::IN)).collect();
        let timeout = Duration::from_millis(self.next_announcement_at.saturating_sub(clock::mono_ms()));
        let _ = poll(&mut poll_fds, Some(&timespec(timeout)));
    }

    fn receive(&mut self) {
        let mut buffer = vec![0; PACKET_BYTES_MAX];
        let mut packets = Vec::new();
        for socket in self.endpoints.iter().flat_map(Endpoint::sockets) {
            for _ in 0..BATCH_MAX {
                let Ok((length, from)) = socket.recv_from(&mut buffer) else { break };
                packets.push((from.ip(), buffer[..length].to_vec()));
            }
        }
        packets.iter().for_each(|(from, packet)| self.handle_packet(*from, packet));
    }

    /// Authenticates and parses the announcement of another machine in this cluster.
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
                "the machine at {from} has our number {} too: `nodeid` in corosync.conf must not be \
                 the same on both, or not be there",
                self.id
            );
            return warn_once(&mut self.warned, text);
        }
        self.merge(from, header.sender, &announced);
    }

    /// Merges the list that the node `sender` has announced from the address `from`.
    fn merge(&mut self, from: IpAddr, sender: NodeId, announced: &Found) {
        let now = clock::mono_ms();
        self.last_seen.insert(sender, now);
        let is_silent = |id: NodeId| {
            let last = self.last_seen.get(&id).copied().unwrap_or(self.started_at);
            id != self.id && now > last + SILENCE_TIMEOUT_MS
        };
        self.found.hear(announced, sender, is_silent);
        if !self.found.nodes.iter().any(|node| node.id == sender) {
            let text = format!(
                "the machine at {from} is not accepted as a node: its name or address belongs to another; \
                 give it one of its own, and start the cluster there again"
            );
            warn_once(&mut self.warned, text);
        } else if *announced != self.found {
            let reply_at = now.max(self.last_announced_at + REPLY_INTERVAL_MS);
            self.next_announcement_at = self.next_announcement_at.min(reply_at);
        }
    }
}

/// Logs each warning only once.
fn warn_once(warned: &mut BTreeSet<String>, text: String) {
    if warned.len() < WARNINGS_MAX && warned.insert(text.clone()) {
        log::warning(text);
    }
}

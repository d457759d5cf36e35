//! Carries packets between the machines' [`PeerLinks`], in place of the daemon's sockets and handshakes.

use super::{Event, Stream, World};
use crate::checks::Checks;
use crate::machine::{machine_index, node_id};
use crate::plan::Sent;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::format::Versions;
use rhapsody_node::heartbeat::{Beat, interval_ms, usable_consensus_ms};
use rhapsody_node::links::{Admission, Boot, Echo, Incumbent, PeerLinks, Routing};
use rhapsody_node::{Config, Input, NodeId, Start};
use std::rc::Rc;

/// The boot id of a copied machine.
const COPY: u64 = u64::MAX;
/// The number of simulated networks. A node's link has the number of its network.
const NETWORKS: usize = 2;
/// The bit mask of all links.
pub(super) const ALL_LINKS: u8 = u8::MAX;
/// The time until a stand-in sends its first heartbeat.
const STAND_IN_START_MS: u64 = 20;
/// A stand-in or a copy checks at least this often whether a heartbeat is due.
const POLL_MAX_MS: u64 = 100;

/// A packet between two nodes.
#[derive(Clone)]
pub enum Packet {
    /// A heartbeat. The number is the bit mask of the links on which the sender receives the recipient's packets.
    Heartbeat(u8, Rc<Beat>),
    /// Data of the cluster protocol.
    Datagram(Vec<u8>),
    /// A ping that tests a link, or the response to one.
    Echo(Echo),
}

impl Packet {
    /// The size in bytes, which is expensive to compute for a heartbeat.
    fn size(&self) -> usize {
        match self {
            Packet::Heartbeat(_, heartbeat) => heartbeat.write().len(),
            Packet::Datagram(bytes) => bytes.len(),
            Packet::Echo(echo) => echo.bytes(),
        }
    }
}

/// The process that has sent a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sender {
    m: usize,
    boot: u64,
    process_id: u64,
}

impl Sender {
    fn boot_id(self) -> Option<Boot> {
        Some(u128::from(self.boot).to_be_bytes())
    }
}

impl World {
    fn sender(&self, m: usize) -> Sender {
        Sender { m, boot: self.machines[m].boot, process_id: self.machines[m].process_id }
    }

    /// The `consensus` timeout that the program on machine `m` uses with this file.
    pub(super) fn consensus_ms(&self, m: usize, corosync: &CorosyncConf) -> u64 {
        let start = self.with_watchdog(m, Start::default());
        usable_consensus_ms(self.plan.consensus_ms, corosync, start.watchdog.as_ref())
    }

    /// Continues or establishes the session of machine `m` with the sender. Returns false if there can be none.
    fn ensure_session(&mut self, m: usize, now_ms: u64, from: Sender) -> bool {
        // Only a process that still runs can complete a handshake.
        let is_running = from.boot == COPY || from == self.sender(from.m);
        let Some(process) = &mut self.machines[m].process else { return false };
        let token_ms = process.node().corosync().token_ms;
        let is_admitted = match process.sessions.get_mut(&from.m) {
            Some((sender, incumbent)) if *sender == from => {
                incumbent.on_packet(now_ms);
                return true;
            }
            Some((_, incumbent)) => {
                is_running && incumbent.admit(now_ms, from.boot_id(), token_ms) == Admission::Admitted
            }
            None => is_running,
        };
        if is_admitted {
            process.sessions.insert(from.m, (from, Incumbent::new(now_ms, from.boot_id())));
            process.links.on_session(node_id(from.m));
        }
        is_admitted
    }

    /// Delivers a packet to machine `m`.
    pub(super) fn receive_packet(&mut self, m: usize, from: Sender, link: usize, packet: Packet) {
        let now_ms = self.clock(m).mono_ms;
        if self.names.separates(m, from.m) || !self.ensure_session(m, now_ms, from) {
            return;
        }
        let (machine, peer) = (&mut self.machines[m], node_id(from.m));
        let Some(process) = &mut machine.process else { return };
        match packet {
            Packet::Heartbeat(heard_on, heartbeat) => {
                machine.last_received.insert(from.m, self.now);
                process.links.on_heartbeat(now_ms, (peer, link), heard_on, Some(&heartbeat));
                self.run_links(m);
            }
            Packet::Datagram(bytes) => {
                machine.last_received.insert(from.m, self.now);
                process.links.on_data(now_ms, (peer, link));
                self.run_links(m);
                self.drive(m, Input::Datagram { from: peer, bytes });
            }
            Packet::Echo(echo) => {
                if let Some(reply) = process.links.on_echo(now_ms * 1000, (peer, link), echo) {
                    self.send(self.sender(m), from.m, 1 << link, Packet::Echo(reply));
                }
                self.schedule_wake(m);
            }
        }
    }

    /// One round of the daemon's real-time thread.
    pub(super) fn run_links(&mut self, m: usize) {
        let (now_ms, from) = (self.clock(m).mono_ms, self.sender(m));
        let Some(links) = self.machines[m].process.as_mut().map(|process| &mut process.links) else { return };
        let (heartbeat, connectivity) = (links.next_heartbeat(now_ms), links.next_connectivity(now_ms));
        if let Some(heartbeat) = heartbeat {
            let peers: Vec<(NodeId, u8)> = links.peers().map(|id| (id, links.heard_on(now_ms, id))).collect();
            let pings = links.next_pings(now_ms * 1000);
            let heartbeat = Rc::new(self.transcode_heartbeat(m, heartbeat, peers.len()));
            for (to, heard_on) in peers {
                self.send(from, machine_index(to), ALL_LINKS, Packet::Heartbeat(heard_on, heartbeat.clone()));
            }
            for ((to, link), echo) in pings {
                self.send(from, machine_index(to), 1 << link, Packet::Echo(echo));
            }
        }
        if let Some(connectivity) = connectivity {
            self.drive(m, Input::Connectivity(connectivity));
        }
        self.schedule_wake(m);
    }

    /// Serializes and parses a heartbeat, if the plan asks for that.
    fn transcode_heartbeat(&mut self, m: usize, heartbeat: Beat, recipients: usize) -> Beat {
        if !self.plan.encodes_heartbeats && self.plan.listener.is_none() {
            return heartbeat;
        }
        let bytes = self.put_on_wire(m, Sent { beat: true, bytes: heartbeat.write() }, recipients);
        Beat::read(&bytes).unwrap_or_else(|| {
            Checks::fail(self, format!("a heartbeat of n{} cannot be read", m + 1));
            heartbeat
        })
    }

    /// Sends a datagram on the link that the default routing chooses.
    pub(super) fn send_data(&mut self, m: usize, to: NodeId, bytes: Vec<u8>) {
        let bytes = self.put_on_wire(m, Sent { beat: false, bytes }, 1);
        let now_ms = self.clock(m).mono_ms;
        let process = self.machines[m].process.as_ref();
        let working = process.map_or(0, |process| process.links.working(now_ms, to));
        let links = Routing::default().choose(working, 0);
        self.send(self.sender(m), machine_index(to), links, Packet::Datagram(bytes));
    }

    /// Returns the bytes as the program on machine `m` writes them. Counts them, and copies them to the listener.
    fn put_on_wire(&mut self, m: usize, mut sent: Sent, recipients: usize) -> Vec<u8> {
        sent.bytes = imitate_version(self.machines[m].speaks, sent.bytes);
        self.sent_bytes += (sent.bytes.len() * recipients) as u64;
        if let Some(listener) = &self.plan.listener {
            // The run goes on if the listener is gone.
            let _ = listener.send(sent.clone());
        }
        sent.bytes
    }

    /// Sends a packet on each link in the bit mask `links`, subject to the faults of the network.
    fn send(&mut self, from: Sender, to: usize, links: u8, packet: Packet) {
        if matches!(packet, Packet::Heartbeat(..)) && self.network.drops_heartbeats(from.m, to) {
            return;
        }
        if matches!(packet, Packet::Datagram(_)) && self.network.drops_data == Some([from.m, to]) {
            return;
        }
        let queue_ms = match self.network.uplinks.get_mut(&from.m) {
            Some(uplink) => uplink.enqueue(self.now, packet.size()),
            None => Some(0),
        };
        let Some(queue_ms) = queue_ms else { return };
        for link in (0..NETWORKS).filter(|link| (links >> *link) & 1 == 1) {
            let rng = self.streams.get(Stream::Link(from.m, to), &mut self.rng);
            let Some(detour_ms) = self.network.detour_ms(rng, link, [from.m, to], || packet.size()) else {
                continue;
            };
            let delays = self.network.carry(rng, &mut self.tally, from.m, to);
            for delay_ms in delays.into_iter().flatten() {
                let arrival = Event::Packet { m: to, from, link, packet: packet.clone() };
                self.after(queue_ms + detour_ms + delay_ms, arrival);
            }
        }
    }

    /// Starts the stand-in that sends heartbeats for a detached node. Call it after the node process has exited.
    pub(super) fn start_stand_in(&mut self, m: usize, config: &Config) {
        let links = PeerLinks::of_stand_in(config, self.consensus_ms(m, &config.corosync));
        let from = self.sender(m);
        self.later(STAND_IN_START_MS, move |world| world.send_heartbeats(from, links, u64::MAX));
    }

    /// A copy of this machine boots with its identity, and sends heartbeats for a time. Its node never joins.
    pub fn start_copy(&mut self, m: usize, duration_ms: u64) {
        let config = self.node_config(m, self.machines[m].incarnation.max(self.now) + 1);
        let links = PeerLinks::new(&config, self.consensus_ms(m, &config.corosync));
        self.send_heartbeats(Sender { m, boot: COPY, process_id: 0 }, links, self.now + duration_ms);
    }

    /// Sends the heartbeats of a process that has no node and receives nothing. A stand-in ends when the next node
    /// process starts, or its machine loses power.
    fn send_heartbeats(&mut self, from: Sender, mut links: PeerLinks, until: u64) {
        let is_copy = from.boot == COPY;
        if self.now >= until || (!is_copy && from != self.sender(from.m)) {
            return;
        }
        let now_ms = if is_copy { self.now } else { self.clock(from.m).mono_ms };
        if (is_copy || self.now >= self.machines[from.m].paused_until)
            && let Some(heartbeat) = links.next_heartbeat(now_ms).map(Rc::new)
        {
            for to in links.peers() {
                self.send(from, machine_index(to), ALL_LINKS, Packet::Heartbeat(0, heartbeat.clone()));
            }
        }
        let poll_ms = interval_ms(self.plan.token_ms).min(POLL_MAX_MS);
        self.later(poll_ms, move |world| world.send_heartbeats(from, links, until));
    }
}

/// Adds an unknown field to the messages of a program that is newer than this one.
#[cfg(debug_assertions)]
fn imitate_version(speaks: Versions, bytes: Vec<u8>) -> Vec<u8> {
    use rhapsody_node::format::{SPEAKS, with_more};
    if speaks.1 > SPEAKS.1 { with_more(&bytes) } else { bytes }
}

/// Only debug builds of the node crate can imitate a newer program.
#[cfg(not(debug_assertions))]
fn imitate_version(_speaks: Versions, bytes: Vec<u8>) -> Vec<u8> {
    bytes
}

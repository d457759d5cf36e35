//! Carries packets between the machines' [`PeerLinks`], in place of the daemon's sockets and handshakes.

use super::{Event, World};
use crate::checks::Checks;
use crate::plan::Sent;
#[cfg(debug_assertions)]
use rhapsody_node::format::SPEAKS;
use rhapsody_node::heartbeat::{Beat, interval_ms, usable_consensus_ms};
use rhapsody_node::links::{Admission, Boot, Echo, Incumbent, PeerLinks, Routing};
use rhapsody_node::{Config, Input, NodeId};
use std::rc::Rc;

/// The boot id of a copied machine.
const COPY: u64 = u64::MAX;
const ALL_LINKS: u8 = u8::MAX;

/// A packet between two nodes.
#[derive(Clone)]
pub enum Packet {
    /// A heartbeat, with the links on which the sender receives the recipient's packets.
    Heartbeat(u8, Rc<Beat>),
    Datagram(Vec<u8>),
    Echo(Echo),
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

    /// Programs before protocol version 3 do not support `consensus`.
    pub(super) fn consensus_ms(&self, m: usize, corosync: &rhapsody_node::config::CorosyncConf) -> u64 {
        let configured = if self.machines[m].speaks.1 >= 3 { self.plan.consensus_ms } else { 0 };
        usable_consensus_ms(configured, corosync, self.with_watchdog(m, Default::default()).watchdog.as_ref())
    }

    /// Whether machine `m` has a session with the sender, or can establish one.
    fn has_session(&mut self, m: usize, now_ms: u64, from: Sender) -> bool {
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
            process.links.on_session(from.m as NodeId + 1);
        }
        is_admitted
    }

    /// Delivers a packet to machine `m`.
    pub(super) fn packet(&mut self, m: usize, from: Sender, link: usize, packet: Packet) {
        let now_ms = self.clock(m).mono_ms;
        if !self.has_session(m, now_ms, from) {
            return;
        }
        let (machine, peer) = (&mut self.machines[m], from.m as NodeId + 1);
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
        if let Some(mut heartbeat) = heartbeat {
            let peers: Vec<(NodeId, u8)> = links.peers().map(|id| (id, links.heard_on(now_ms, id))).collect();
            let pings = links.next_pings(now_ms * 1000);
            if self.plan.encodes_heartbeats || self.plan.listener.is_some() {
                match Beat::read(&self.on_wire(m, true, heartbeat.write(), peers.len())) {
                    Some(read) => heartbeat = read,
                    None => Checks::fail(self, format!("a heartbeat of n{} cannot be read", m + 1)),
                }
            }
            let heartbeat = Rc::new(heartbeat);
            for (to, heard_on) in peers {
                self.send(from, to as usize - 1, ALL_LINKS, Packet::Heartbeat(heard_on, heartbeat.clone()));
            }
            for ((to, link), echo) in pings {
                self.send(from, to as usize - 1, 1 << link, Packet::Echo(echo));
            }
        }
        if let Some(connectivity) = connectivity {
            self.drive(m, Input::Connectivity(connectivity));
        }
        self.schedule_wake(m);
    }

    pub(super) fn send_data(&mut self, m: usize, to: NodeId, bytes: Vec<u8>) {
        let (bytes, now_ms) = (self.on_wire(m, false, bytes, 1), self.clock(m).mono_ms);
        let working =
            self.machines[m].process.as_ref().map_or(0, |process| process.links.working(now_ms, to));
        self.send(
            self.sender(m),
            to as usize - 1,
            Routing::default().choose(working, 0),
            Packet::Datagram(bytes),
        );
    }

    /// The bytes as the sender's program version writes them. They are counted once for each of the `peers`.
    fn on_wire(&mut self, _from: usize, is_heartbeat: bool, bytes: Vec<u8>, peers: usize) -> Vec<u8> {
        #[cfg(debug_assertions)]
        let is_newer = self.machines[_from].speaks.1 > SPEAKS.1;
        #[cfg(debug_assertions)]
        let bytes = if is_newer { rhapsody_node::format::with_more(&bytes) } else { bytes };
        self.sent_bytes += (bytes.len() * peers) as u64;
        if let Some(listener) = &self.plan.listener {
            let _ = listener.send(Sent { beat: is_heartbeat, bytes: bytes.clone() });
        }
        bytes
    }

    /// Sends a packet on each link in the bit mask `links`, subject to the faults of the network.
    fn send(&mut self, from: Sender, to: usize, links: u8, packet: Packet) {
        let bytes = || match &packet {
            Packet::Heartbeat(_, heartbeat) => heartbeat.write().len(),
            Packet::Datagram(bytes) => bytes.len(),
            Packet::Echo(echo) => echo.bytes(),
        };
        if matches!(packet, Packet::Heartbeat(..)) && self.network.drops_heartbeats(from.m, to) {
            return;
        }
        let uplink = self.network.uplinks.get_mut(&from.m);
        let Some(queued) = uplink.map_or(Some(0), |uplink| uplink.enqueue(self.now, bytes())) else { return };
        for link in (0..2).filter(|link| links & 1 << link != 0) {
            let Some(detour) = self.network.detour_ms(link, [from.m, to], bytes) else { continue };
            for delay in self.network.carry(&mut self.rng, &mut self.tally, from.m, to).into_iter().flatten()
            {
                self.after(
                    queued + detour + delay,
                    Event::Packet { m: to, from, link, packet: packet.clone() },
                );
            }
        }
    }

    /// Starts the stand-in that sends heartbeats for a detached node. Call it after the node process has exited.
    pub(super) fn start_stand_in(&mut self, m: usize, config: &Config) {
        let (links, from) =
            (PeerLinks::of_stand_in(config, self.consensus_ms(m, &config.corosync)), self.sender(m));
        self.later(20, move |world| world.send_heartbeats(from, links, u64::MAX));
    }

    /// A copy of this machine boots with its identity, and sends heartbeats for a time. Its node never joins.
    pub fn start_copy(&mut self, m: usize, duration_ms: u64) {
        let config = self.config(m, self.machines[m].incarnation.max(self.now) + 1);
        let links = PeerLinks::new(&config, self.consensus_ms(m, &config.corosync));
        self.send_heartbeats(Sender { m, boot: COPY, process_id: 0 }, links, self.now + duration_ms);
    }

    /// Sends the heartbeats of a process that has no node and receives nothing.
    fn send_heartbeats(&mut self, from: Sender, mut links: PeerLinks, until: u64) {
        let is_copy = from.boot == COPY;
        if self.now >= until || (!is_copy && from != self.sender(from.m)) {
            return;
        }
        let now_ms = if is_copy { self.now } else { self.clock(from.m).mono_ms };
        if (is_copy || self.now >= self.machines[from.m].paused_until)
            && let Some(heartbeat) = links.next_heartbeat(now_ms).map(Rc::new)
        {
            links.peers().for_each(|to| {
                self.send(from, to as usize - 1, ALL_LINKS, Packet::Heartbeat(0, heartbeat.clone()))
            });
        }
        self.later(interval_ms(self.plan.token_ms).min(100), move |world| {
            world.send_heartbeats(from, links, until)
        });
    }
}

//! The links to the peers: which of them work, which packets are signs of life, and where data is sent.
//!
//! [`PeerLinks`] owns the [`Heartbeat`]. The daemon runs it on its real-time thread, and the simulation on its network.
//! Both pass it packets that are already authenticated, with the number of the link on which they arrived.

mod admission;
mod health;
mod latency;
mod loss;
mod routing;
#[cfg(test)]
mod tests;

pub use admission::{Admission, Boot, Incumbent};
pub use latency::{Echo, Latency};
pub use loss::LinkLoss;
pub use routing::{LinkMode, Routing};

use crate::bugs::planted;
use crate::config::CorosyncConf;
use crate::coverage::cover;
use crate::heartbeat::{Beat, interval_ms};
use crate::{Beacon, Config, Connectivity, Heartbeat, Incarnation, NodeId};
use health::Health;
use loss::{PeerLoss, without_avoided};
use std::collections::BTreeMap;

/// A set of links is a `u8` with one bit for each link.
const LINKS_MAX: usize = 8;
/// A link that misses this many heartbeats is no longer preferred.
const MISSED_HEARTBEATS_MAX: u64 = 3;
/// A link that is silent for longer is down, and has no loss to show.
const LOSS_VALID_MS: u64 = 5000;

/// A peer, and the number of a link to it.
pub type Link = (NodeId, usize);

/// The failure detector, and the health, latency and loss of each link.
pub struct PeerLinks {
    heartbeat: Heartbeat,
    token_ms: u64,
    health: BTreeMap<Link, Health>,
    latency: BTreeMap<Link, Latency>,
    peer_reports: BTreeMap<NodeId, PeerReport>,
    loss: BTreeMap<NodeId, PeerLoss>,
    routing: Routing,
}

/// A peer's latest report of the links on which it receives this node's packets.
struct PeerReport {
    links: u8,
    received_at: u64,
}

impl PeerLinks {
    /// `consensus_ms` is this node's [usable](crate::heartbeat::usable_consensus_ms) one.
    pub fn new(config: &Config, consensus_ms: u64) -> PeerLinks {
        PeerLinks::with_heartbeat(Heartbeat::new(config), config, consensus_ms)
    }

    /// For the [stand-in](crate::driver::StandIn) of a detached node.
    pub fn of_stand_in(config: &Config, consensus_ms: u64) -> PeerLinks {
        PeerLinks::with_heartbeat(Heartbeat::of_stand_in(config), config, consensus_ms)
    }

    fn with_heartbeat(mut heartbeat: Heartbeat, config: &Config, consensus_ms: u64) -> PeerLinks {
        heartbeat.set_consensus(consensus_ms);
        PeerLinks {
            heartbeat,
            token_ms: config.corosync.token_ms,
            health: BTreeMap::new(),
            latency: BTreeMap::new(),
            peer_reports: BTreeMap::new(),
            loss: BTreeMap::new(),
            routing: Routing::default(),
        }
    }

    /// Applies a new corosync.conf, and the usable `consensus` that follows from it.
    pub fn set_corosync_conf(&mut self, corosync: &CorosyncConf, consensus_ms: u64) {
        self.token_ms = corosync.token_ms;
        self.heartbeat.set_corosync_conf(corosync);
        self.heartbeat.set_consensus(consensus_ms);
        self.peer_reports.retain(|id, _| corosync.nodes.iter().any(|peer| peer.id == *id));
        self.loss.retain(|id, _| self.peer_reports.contains_key(id));
    }

    pub fn set_routing(&mut self, routing: Routing) {
        self.routing = routing;
    }

    /// Forgets the links whose addresses have changed.
    pub fn retain(&mut self, is_unchanged: impl Fn(Link) -> bool) {
        self.health.retain(|link, _| is_unchanged(*link));
        self.latency.retain(|link, _| is_unchanged(*link));
        for (peer, loss) in &mut self.loss {
            for number in (0..LINKS_MAX).filter(|number| !is_unchanged((*peer, *number))) {
                loss.incoming.forget(number);
            }
        }
    }

    /// See [`Heartbeat::advertise`].
    pub fn advertise(&mut self, beacon: Beacon) {
        self.heartbeat.advertise(beacon);
    }

    /// A new incarnation of the peer has completed the handshake, and waits for a heartbeat.
    pub fn on_session(&mut self, peer: NodeId) {
        for (_, health) in self.health.range_mut((peer, 0)..=(peer, usize::MAX)) {
            health.peer_restarted();
        }
        if let Some(loss) = self.loss.get_mut(&peer) {
            loss.incoming.peer_restarted();
            loss.outgoing = None;
        }
        self.heartbeat.beat_now();
    }

    /// `heard_on` is the sender's [`heard_on`](Self::heard_on), and `heartbeat` is `None` if it cannot be read. Returns
    /// true if the routes may have changed.
    pub fn on_heartbeat(&mut self, now_ms: u64, link: Link, heard_on: u8, heartbeat: Option<&Beat>) -> bool {
        let (peer, _) = link;
        let previous = self.peer_reports.insert(peer, PeerReport { links: heard_on, received_at: now_ms });
        if let Some(heartbeat) = heartbeat.filter(|_| self.is_sign_of_life(link)) {
            self.heartbeat.take(now_ms, peer, heartbeat);
        }
        self.health.entry(link).or_default().on_packet(now_ms);
        let has_new_verdict = heartbeat.is_some_and(|heartbeat| self.measure_loss(now_ms, link, heartbeat));
        has_new_verdict || previous.is_none_or(|report| report.links != heard_on)
    }

    /// See [`Heartbeat::receive_outdated`]. The link stays down.
    pub fn on_outdated_heartbeat(
        &mut self,
        now_ms: u64,
        peer: NodeId,
        incarnation: Incarnation,
        bytes: &[u8],
    ) {
        self.heartbeat.receive_outdated(now_ms, peer, incarnation, bytes);
    }

    /// Returns true if the link is avoided from now on, or used again.
    fn measure_loss(&mut self, now_ms: u64, (peer, number): Link, heartbeat: &Beat) -> bool {
        if !self.loss.entry(peer).or_default().incoming.record(number, heartbeat.sequence) {
            return false;
        }
        let alternatives = self.links_to(peer, |health| !self.routing.is_redundant() && !health.drops_long());
        let has_changed = self.loss.entry(peer).or_default().incoming.judge(now_ms, number, alternatives);
        if has_changed {
            // The pings tell the peer.
            self.health.range_mut((peer, 0)..(peer, LINKS_MAX)).for_each(|(_, health)| health.ping_now());
        }
        has_changed
    }

    /// Data is a sign of life too, because it can crowd out heartbeats on a narrow link.
    pub fn on_data(&mut self, now_ms: u64, link: Link) {
        let (peer, _) = link;
        if self.is_sign_of_life(link) {
            self.heartbeat.heard(now_ms, peer);
        }
        self.health.entry(link).or_default().on_packet(now_ms);
    }

    /// Handles a ping or a pong. For a ping it returns the pong, which goes back on the same link.
    pub fn on_echo(&mut self, now_us: u64, link: Link, echo: Echo) -> Option<Echo> {
        let Some(sent_us) = echo.returned_us() else {
            let (peer, _) = link;
            self.loss.entry(peer).or_default().outgoing = echo.loss;
            return Some(echo.reply());
        };
        self.health.entry(link).or_default().on_pong(echo.is_long());
        if !echo.is_long() {
            self.latency.entry(link).or_default().record(now_us.saturating_sub(sent_us));
        }
        None
    }

    /// The heartbeat that is due. It goes to each of the [`peers`](Self::peers) on every link, so that a link is known
    /// to work before it is needed.
    pub fn next_heartbeat(&mut self, now_ms: u64) -> Option<Beat> {
        self.heartbeat.due(now_ms)
    }

    /// The nodes to which each heartbeat is sent.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.heartbeat.peers()
    }

    /// The pings that are due. They need no deadline of their own, because heartbeats are more frequent.
    pub fn next_pings(&mut self, now_us: u64) -> Vec<(Link, Echo)> {
        let (now_ms, fresh_ms) = (now_us / 1000, self.fresh_ms());
        let mut pings = Vec::new();
        for (&link, health) in &mut self.health {
            if health.has_received_within(now_ms, fresh_ms) && health.take_ping(now_ms) {
                let (peer, _) = link;
                let loss = self.loss.entry(peer).or_default().incoming.report();
                pings.extend([(link, Echo::short_ping(now_us, loss)), (link, Echo::long_ping(now_us, loss))]);
            }
        }
        pings
    }

    /// The connectivity matrix, if it has changed. Call it after packets and heartbeats.
    pub fn next_connectivity(&mut self, now_ms: u64) -> Option<Connectivity> {
        self.heartbeat.changed(now_ms)
    }

    /// When to call [`next_heartbeat`](Self::next_heartbeat) at the latest.
    pub fn deadline(&self) -> u64 {
        self.heartbeat.deadline()
    }

    /// The links on which this node receives the peer's packets, as a bit set.
    pub fn heard_on(&self, now_ms: u64, peer: NodeId) -> u8 {
        self.links_to(peer, |health| {
            health.has_received_within(now_ms, self.fresh_ms()) && !health.drops_long()
        })
    }

    /// The links on which the peer receives this node's packets, for [`Routing::choose`]. A link may be dead in one
    /// direction. A lossy one is left out while a better one works.
    pub fn working(&self, now_ms: u64, peer: NodeId) -> u8 {
        let is_fresh = |report: &&PeerReport| now_ms.saturating_sub(report.received_at) <= self.fresh_ms();
        let reported = self.peer_reports.get(&peer).filter(is_fresh).map_or(0, |report| report.links);
        let working = reported & !self.links_to(peer, Health::drops_long);
        let preferred = without_avoided(working, self.loss.get(&peer).map_or(0, PeerLoss::avoided_outgoing));
        cover!(LossyLinkAvoided, preferred != working);
        if planted!(UsesLossyLinks) { working } else { preferred }
    }

    /// The links that work in both directions, as a bit set.
    pub fn up(&self, now_ms: u64, peer: NodeId) -> u8 {
        self.peer_reports.get(&peer).map_or(0, |report| report.links) & self.heard_on(now_ms, peer)
    }

    /// The round-trip times of the links on which a ping was answered.
    pub fn latencies(&self) -> &BTreeMap<Link, Latency> {
        &self.latency
    }

    /// Each link's longest recent gap between two packets.
    pub fn longest_silences_ms(&self, now_ms: u64) -> impl Iterator<Item = (Link, u64)> {
        self.health.iter().filter_map(move |(link, health)| Some((*link, health.longest_silence_ms(now_ms)?)))
    }

    /// The loss of each link on which packets arrive.
    pub fn losses(&self, now_ms: u64) -> impl Iterator<Item = (Link, LinkLoss)> {
        self.health.iter().filter_map(move |(&(peer, number), health)| {
            let is_measured = number < LINKS_MAX && health.has_received_within(now_ms, LOSS_VALID_MS);
            let loss = self.loss.get(&peer).filter(|_| is_measured)?;
            Some(((peer, number), loss.of_link(number, self.up(now_ms, peer))))
        })
    }

    /// The links that are down because they lose long datagrams.
    pub fn dropping_long(&self) -> impl Iterator<Item = Link> {
        self.health.iter().filter(|(_, health)| health.drops_long()).map(|(link, _)| *link)
    }

    /// Whether packets on this link are signs of life. A peer that only short datagrams reach would otherwise stay a
    /// member, and hold up every change.
    fn is_sign_of_life(&self, link: Link) -> bool {
        let drops_long = self.health.get(&link).is_some_and(Health::drops_long);
        cover!(NarrowLinkNotCounted, drops_long);
        !drops_long || planted!(CountsNarrowLinks)
    }

    /// The bit set of the links to the peer whose health matches.
    fn links_to(&self, peer: NodeId, matches: impl Fn(&Health) -> bool) -> u8 {
        let links = self.health.range((peer, 0)..(peer, LINKS_MAX)).filter(|(_, health)| matches(health));
        links.fold(0, |set, ((_, number), _)| set | (1 << number))
    }

    /// For how long a packet shows that its link works.
    fn fresh_ms(&self) -> u64 {
        MISSED_HEARTBEATS_MAX * interval_ms(self.token_ms)
    }
}

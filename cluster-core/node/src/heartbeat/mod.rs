//! Failure detection by heartbeats.
//!
//! This is a separate state machine, so that the daemon can run it on a real-time thread that touches neither disk nor
//! XML. Each heartbeat carries the sender's row of the connectivity matrix and the rows that it has received. All nodes
//! therefore see the same matrix, even with missing or one-way links.
//!
//! A peer is lost after `token` plus `consensus`. All nodes use the shortest `consensus` that any of them advertises,
//! so that both sides of a split notice it together.
//!
//! After a local stall, each peer gets three heartbeat intervals before it is suspected, since its packets may be
//! queued or dropped. It gets no more, so that a stall cannot hide a loss of quorum.
//!
//! A peer with no [protocol version](crate::format) in common counts as disconnected, and disturbs no view.

mod matrix;
mod silence;
mod timing;
mod touch;
mod version0;
mod wire;

use crate::bugs::planted;
use crate::config::CorosyncConf;
use crate::coverage::cover;
use crate::{Config, Incarnation, NodeId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use touch::TwoWayContact;

pub use matrix::{Beacon, Connectivity, Row};
pub(crate) use silence::silent_after_ms;
pub use timing::{grace_ms, interval_ms, lost_after_ms, suspect_after_ms, usable_consensus_ms};
pub use wire::Beat;

/// With more peers, only rows that some node does not receive directly are relayed. Relaying all grows cubically.
const FEW_PEERS: usize = 7;
/// For how many heartbeats the sending time is kept.
const SENT_MAX: usize = 64;
/// The scheduling delay that does not count as a stall.
const STALL_MARGIN_MS: u64 = 20;

/// The failure detector of one node.
#[derive(Debug)]
pub struct Heartbeat {
    id: NodeId,
    peers: BTreeMap<NodeId, PeerState>,
    token_ms: u64,
    /// See [`Connectivity::consensus_ms`].
    consensus_ms: u64,
    interval_ms: u64,
    /// The time between two heartbeats, which is at most `interval_ms`.
    send_interval_ms: u64,
    /// Whether the planted bug `ExcusesSilence` is active.
    excuses_silence: bool,
    /// This node's own row.
    own: Arc<Row>,
    sequence: u64,
    /// When the last heartbeats were sent, the latest first.
    sent: VecDeque<u64>,
    next_send_at: u64,
    last_poll: Option<u64>,
    late_ms: u64,
    reported: Option<BTreeMap<NodeId, Arc<Row>>>,
    /// The matrix may have changed since the last report.
    dirty: bool,
    /// The latest row of each other node.
    rows: BTreeMap<NodeId, ReceivedRow>,
    /// See [`Connectivity::later_lives`].
    later_lives: BTreeMap<NodeId, Incarnation>,
}

#[derive(Debug, Default)]
struct PeerState {
    last_heard: Option<u64>,
    /// The value of `last_heard` when the peer was last lost.
    heard_before_loss: Option<u64>,
    /// The number of our latest heartbeat that the peer has relayed, and when that was sent.
    echo: Option<(u64, u64)>,
    touch: TwoWayContact,
    /// The peer does not count as connected before this time, because a link that was lost must be stable for a while.
    trusted_from: u64,
    is_connected: bool,
    /// See [`Connectivity::silent`].
    silent_since: Option<u64>,
    /// See [`Connectivity::powered_off`].
    found_off_by: Option<NodeId>,
}

#[derive(Debug)]
struct ReceivedRow {
    row: Arc<Row>,
    sequence: u64,
    seen: u64,
}

impl Heartbeat {
    pub fn new(config: &Config) -> Heartbeat {
        Heartbeat {
            id: config.id,
            peers: config
                .corosync
                .nodes
                .iter()
                .filter(|p| p.id != config.id)
                .map(|p| (p.id, PeerState::default()))
                .collect(),
            token_ms: config.corosync.token_ms,
            consensus_ms: 0,
            interval_ms: interval_ms(config.corosync.token_ms),
            send_interval_ms: interval_ms(config.corosync.token_ms),
            excuses_silence: planted!(config, ExcusesSilence),
            own: Arc::new(Row { hears: BTreeSet::new(), beacon: Beacon::first(config) }),
            sequence: 0,
            sent: VecDeque::new(),
            next_send_at: 0,
            last_poll: None,
            late_ms: 0,
            reported: None,
            dirty: true,
            rows: BTreeMap::new(),
            later_lives: BTreeMap::new(),
        }
    }

    /// Sets the beacon of an [`crate::Output::Advertise`]. The next [`poll`](Self::poll) sends it at once.
    pub fn advertise(&mut self, beacon: Beacon) {
        let beacon = Beacon { consensus_ms: self.own.beacon.consensus_ms, ..beacon };
        if beacon != self.own.beacon {
            Arc::make_mut(&mut self.own).beacon = beacon;
            self.dirty = true;
            self.next_send_at = 0;
        }
    }

    /// Sets this node's [`usable_consensus_ms`]: at the start, and with each new corosync.conf.
    pub fn set_consensus(&mut self, consensus_ms: u64) {
        Arc::make_mut(&mut self.own).beacon.consensus_ms = consensus_ms;
        (self.next_send_at, self.dirty) = (0, true);
        self.agree_on_consensus();
    }

    /// Adopts the shortest advertised `consensus`. A peer's value expires only relative to the heartbeats of other
    /// peers, so both nodes of a split two-node cluster keep the same one.
    fn agree_on_consensus(&mut self) {
        let own = self.own.beacon.consensus_ms;
        let latest = self.rows.values().map(|received| received.seen).max().unwrap_or(0);
        let recent =
            self.rows.values().filter(|received| latest - received.seen <= 2 * (self.token_ms + own));
        let shortest = recent.map(|received| received.row.beacon.consensus_ms).fold(own, u64::min);
        if std::mem::replace(&mut self.consensus_ms, shortest) != shortest {
            (self.reported, self.dirty) = (None, true);
        }
    }

    /// After this much silence a peer is lost.
    pub fn lost_after_ms(&self) -> u64 {
        lost_after_ms(self.token_ms, self.consensus_ms)
    }

    /// A row that is not renewed for this long is dropped from the matrix.
    fn row_lifetime_ms(&self) -> u64 {
        self.lost_after_ms().max(self.token_ms)
    }

    /// Applies the file of an [`crate::Output::CorosyncConf`].
    pub fn set_corosync_conf(&mut self, corosync: &CorosyncConf) {
        let listed = |id: &NodeId| corosync.nodes.iter().any(|peer| peer.id == *id);
        self.peers.retain(|id, _| listed(id));
        self.rows.retain(|id, _| listed(id));
        self.later_lives.retain(|id, _| listed(id));
        Arc::make_mut(&mut self.own).hears.retain(listed);
        for peer in corosync.nodes.iter().filter(|peer| peer.id != self.id) {
            self.peers.entry(peer.id).or_default();
        }
        self.token_ms = corosync.token_ms;
        self.interval_ms = interval_ms(corosync.token_ms);
        self.next_send_at = 0;
        self.dirty = true;
    }

    /// Makes the next [`poll`](Self::poll) send at once, for a peer that has just completed the handshake.
    pub fn beat_now(&mut self) {
        self.next_send_at = 0;
    }

    /// Handles an authenticated heartbeat. An unreadable one is ignored.
    pub fn receive(&mut self, now_ms: u64, from: NodeId, bytes: &[u8]) {
        if let Some(heartbeat) = Beat::read(bytes) {
            self.take(now_ms, from, &heartbeat);
        }
    }

    /// Like [`receive`](Self::receive), for a heartbeat that is already decoded.
    pub fn take(&mut self, now_ms: u64, from: NodeId, heartbeat: &Beat) {
        if !self.peers.contains_key(&from) {
            return;
        }
        self.detect_stall(now_ms);
        let known = self.rows.get(&from).map_or(0, |r| r.row.beacon.incarnation);
        let is_outdated = heartbeat.row.beacon.incarnation < known;
        let was =
            if is_outdated { self.later_lives.insert(from, known) } else { self.later_lives.remove(&from) };
        if was.is_some() != is_outdated {
            (self.reported, self.dirty) = (None, true);
        }
        if is_outdated {
            return;
        }
        self.update_row(now_ms, from, heartbeat.sequence, &heartbeat.row);
        if heartbeat.row.beacon.is_of_stand_in()
            && self.peers.get_mut(&from).and_then(|peer| peer.found_off_by.take()).is_some()
        {
            (self.reported, self.dirty) = (None, true);
        }
        for &(id, sequence, ref row) in &heartbeat.rows {
            if id != self.id && id != from && self.peers.contains_key(&id) {
                self.update_row(now_ms, id, sequence, row);
            }
            if id == self.id
                && row.beacon.incarnation == self.own.beacon.incarnation
                && let Some(peer) = self.peers.get_mut(&from)
                && peer.echo.is_none_or(|(known, _)| known < sequence)
            {
                let age = usize::try_from(self.sequence.saturating_sub(sequence)).unwrap_or(usize::MAX);
                peer.echo = self.sent.get(age).or(self.sent.back()).map(|sent| (sequence, *sent));
            }
        }
        self.agree_on_consensus();
        self.heard(now_ms, from);
        cover!(UntrustedLinkNotCounted, self.peers.get(&from).is_some_and(|peer| now_ms < peer.trusted_from));
        // A link that is not trusted yet does not count as contact, because the peer gets no echo over it.
        if let Some(peer) = self.peers.get_mut(&from).filter(|peer| peer.is_connected)
            && let Some((_, sent)) = peer.echo
        {
            peer.touch.renew(
                now_ms.min(sent + self.send_interval_ms),
                self.send_interval_ms,
                self.token_ms,
                self.consensus_ms,
            );
        }
    }

    /// Records a sign of life: any authenticated packet of the peer's current incarnation.
    pub fn heard(&mut self, now_ms: u64, from: NodeId) {
        let speaks = self.rows.get(&from).map(|received| received.row.beacon.speaks);
        let understood = speaks.is_some_and(|speaks| self.own.beacon.speaks.common(speaks).is_some());
        if let Some(peer) = self.peers.get_mut(&from) {
            if !understood {
                // This also discards a compatible earlier incarnation.
                peer.last_heard = None;
                return;
            }
            peer.last_heard = Some(now_ms);
        }
    }

    /// Heartbeats to send now. Call it at [`deadline`](Self::deadline) at the latest, and after
    /// [`receive`](Self::receive).
    pub fn poll(&mut self, now_ms: u64) -> Vec<(NodeId, Vec<u8>)> {
        let Some(bytes) = self.due(now_ms).map(|heartbeat| heartbeat.write()) else { return Vec::new() };
        self.peers().map(|id| (id, bytes.clone())).collect()
    }

    /// The nodes to which each heartbeat is sent.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.peers.keys().copied()
    }

    /// Like [`poll`](Self::poll), but returns the heartbeat before it is encoded.
    pub fn due(&mut self, now_ms: u64) -> Option<Beat> {
        self.detect_stall(now_ms);
        self.update_connections(now_ms);
        if now_ms < self.next_send_at {
            return None;
        }
        self.next_send_at = now_ms + self.send_interval_ms;
        self.sequence += 1;
        self.sent.truncate(SENT_MAX - 1);
        self.sent.push_front(now_ms);
        let connected_rows = || self.rows.iter().filter(|(id, _)| self.own.hears.contains(id));
        let is_missed = |id: &NodeId| {
            connected_rows().any(|(other, received)| other != id && !received.row.hears.contains(id))
        };
        let rows = connected_rows().filter(|(id, _)| self.peers.len() <= FEW_PEERS || is_missed(id));
        let rows = rows.map(|(id, received)| (*id, received.sequence, received.row.clone())).collect();
        Some(Beat { sequence: self.sequence, row: self.own.clone(), rows })
    }

    /// When to call [`poll`](Self::poll) next.
    pub fn deadline(&self) -> u64 {
        let timeout_ms = self.lost_after_ms();
        let expiry = self.peers.values().filter(|p| p.is_connected).filter_map(|p| p.last_heard).min();
        let trust = self.peers.values().filter(|p| !p.is_connected && p.last_heard.is_some());
        let trust = trust.map(|p| p.trusted_from).filter(|t| *t > self.last_poll.unwrap_or(0)).min();
        [Some(self.next_send_at), expiry.map(|at| at + timeout_ms), trust, self.silence_deadline()]
            .into_iter()
            .flatten()
            .min()
            .unwrap_or(0)
    }

    /// The matrix for [`crate::Input::Connectivity`], if it has changed since the last call or this machine has
    /// stalled. Call it after `receive` and `poll`.
    pub fn changed(&mut self, now_ms: u64) -> Option<Connectivity> {
        self.update_connections(now_ms);
        let lifetime = self.row_lifetime_ms();
        let is_reported = |id| self.reported.as_ref().is_some_and(|rows| rows.contains_key(id));
        let expired =
            self.rows.iter().any(|(id, r)| now_ms.saturating_sub(r.seen) > lifetime && is_reported(id));
        if !self.dirty && !expired && self.late_ms == 0 {
            return None;
        }
        self.dirty = false;
        let mut rows = BTreeMap::from([(self.id, self.own.clone())]);
        for (id, received) in &self.rows {
            // Rows that were not renewed within their lifetime are left out, and so are stand-ins that were found off.
            let is_off = received.row.beacon.is_of_stand_in() && self.peers[id].found_off_by.is_some();
            if now_ms.saturating_sub(received.seen) <= lifetime && !is_off {
                rows.insert(*id, received.row.clone());
            }
        }
        if self.late_ms == 0 && self.reported.as_ref() == Some(&rows) {
            return None;
        }
        let late_ms = std::mem::take(&mut self.late_ms);
        self.reported = Some(rows.clone());
        let counted = |p: &PeerState| if p.is_connected { p.last_heard } else { p.heard_before_loss };
        let last_heard = self.peers.iter().filter_map(|(id, p)| Some((*id, counted(p)?))).collect();
        let in_touch = self.peers.iter().filter_map(|(id, p)| Some((*id, p.touch.until()?))).collect();
        Some(Connectivity {
            rows,
            last_heard,
            in_touch,
            later_lives: self.later_lives.clone(),
            late_ms,
            silent: self.peers.iter().filter_map(|(id, p)| Some((*id, p.silent_since?))).collect(),
            powered_off: self.peers.iter().filter_map(|(id, p)| Some((*id, p.found_off_by?))).collect(),
            consensus_ms: self.consensus_ms,
        })
    }

    fn update_row(&mut self, now_ms: u64, id: NodeId, sequence: u64, row: &Arc<Row>) {
        let lifetime = self.row_lifetime_ms();
        let Some(old) = self.rows.get_mut(&id) else {
            self.rows.insert(id, ReceivedRow { row: row.clone(), sequence, seen: now_ms });
            self.dirty = true;
            return;
        };
        if row.beacon.incarnation > old.row.beacon.incarnation
            && let Some(peer) = self.peers.get_mut(&id)
        {
            // A new incarnation does not inherit the flapping penalty.
            peer.trusted_from = peer.trusted_from.min(now_ms);
            peer.touch.forget_gaps();
        }
        if (row.beacon.incarnation, sequence) > (old.row.beacon.incarnation, old.sequence) {
            self.dirty |= now_ms.saturating_sub(old.seen) > lifetime;
            (old.sequence, old.seen) = (sequence, now_ms);
            if old.row != *row {
                old.row = row.clone();
                self.dirty = true;
            }
        }
    }

    /// Detects a local stall of more than two heartbeat intervals, and extends the peers' timeouts for it.
    fn detect_stall(&mut self, now_ms: u64) {
        let last = self.last_poll.replace(now_ms).unwrap_or(now_ms);
        let gap = now_ms.saturating_sub(last);
        if gap > 2 * self.interval_ms + STALL_MARGIN_MS {
            self.late_ms = self.late_ms.max(gap);
            let timeout_ms = self.lost_after_ms();
            let excused = (now_ms + grace_ms(self.token_ms)).saturating_sub(timeout_ms);
            let excused = if self.excuses_silence { now_ms } else { excused };
            for peer in self.peers.values_mut().filter(|peer| peer.is_connected) {
                peer.last_heard = peer.last_heard.map(|at| (at + gap).min(excused).max(at));
            }
            for row in self.rows.values_mut() {
                row.seen = (row.seen + gap).min(now_ms);
            }
        }
    }

    fn update_connections(&mut self, now_ms: u64) {
        let timeout_ms = self.lost_after_ms();
        for (id, peer) in &mut self.peers {
            let fresh = peer.last_heard.is_some_and(|at| now_ms.saturating_sub(at) < timeout_ms);
            if peer.is_connected && !fresh {
                (peer.is_connected, peer.heard_before_loss) = (false, peer.last_heard);
                Arc::make_mut(&mut self.own).hears.remove(id);
                self.dirty = true;
                // This is about as long as Corosync tests a link. A longer time would get a node fenced after its
                // return.
                peer.trusted_from = now_ms + self.token_ms / 2;
                // Advertise the change at once.
                self.next_send_at = 0;
            } else if !peer.is_connected && fresh && now_ms >= peer.trusted_from {
                (peer.is_connected, peer.found_off_by) = (true, None);
                Arc::make_mut(&mut self.own).hears.insert(*id);
                self.dirty = true;
                // The peer is waiting for this confirmation.
                self.next_send_at = 0;
            }
        }
        self.update_silence(now_ms);
    }
}

#[cfg(test)]
mod tests;

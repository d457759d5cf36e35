//! Reports peers that miss a few heartbeats, and loses them early if a power check has found them off.
//!
//! A peer is *silent* long before its timeout ends. The power check then asks its fence device whether the machine is
//! off. A node that learns so advertises it in its heartbeats, and no node to which the peer is silent waits any
//! longer. This also applies to the *stand-in*, the process that sends the heartbeats of a detached node.

use super::{Heartbeat, PeerState, ReceivedRow, interval_ms};
use crate::NodeId;
use std::sync::Arc;

/// The longest time between two heartbeats in a small cluster, so that a long `token` does not delay the power check.
const SEND_MS: u64 = 100;
/// In a larger cluster the time grows by this much for each peer, which keeps the traffic linear.
const SEND_PER_PEER_MS: u64 = 25;

/// The time between two heartbeats. It may be shorter than [`interval_ms`], on which the timeouts rely.
pub(super) fn send_interval_ms(token_ms: u64, peers: usize) -> u64 {
    interval_ms(token_ms).min(SEND_MS.max(SEND_PER_PEER_MS * peers as u64))
}

/// A peer is silent when its third heartbeat is overdue by half an interval.
fn overdue_ms(send_interval_ms: u64) -> u64 {
    send_interval_ms * 7 / 2
}

/// The time without a packet after which a node with this many peers reports one as silent.
pub(crate) fn silent_after_ms(token_ms: u64, peers: usize) -> u64 {
    overdue_ms(send_interval_ms(token_ms, peers))
}

impl Heartbeat {
    /// Finds the peers that are silent now, and loses those among them that were found off.
    pub(super) fn update_silence(&mut self, now_ms: u64) {
        let (silent_after_ms, lifetime_ms) = (overdue_ms(self.send_interval_ms), self.row_lifetime_ms());
        let mut silent = Vec::new();
        let mut has_changed = false;
        for (id, peer) in &mut self.peers {
            // A stand-in is never connected, so its silence ends when its row expires.
            let silent_since = peer.last_watched_packet(self.rows.get(id)).filter(|at| {
                now_ms >= at + silent_after_ms && (peer.is_connected || now_ms <= at + lifetime_ms)
            });
            has_changed |= peer.silent_since != silent_since;
            peer.silent_since = silent_since;
            if silent_since.is_some() {
                silent.push(*id);
            }
        }
        if has_changed {
            self.force_report();
        }
        for id in silent {
            self.lose_if_found_off(id);
        }
    }

    /// Disconnects a silent peer at once if a power check has found it off. Unlike a timeout, this leaves
    /// `trusted_from` as it is, so that the peer's next heartbeat reconnects it if the device was wrong.
    fn lose_if_found_off(&mut self, id: NodeId) {
        let Some(reporter) = self.found_off_by(id) else { return };
        let Some(peer) = self.peers.get_mut(&id) else { return };
        peer.is_connected = false;
        peer.heard_before_loss = peer.silent_since.take();
        peer.last_heard = None;
        peer.found_off_by = Some(reporter);
        Arc::make_mut(&mut self.own_row).hears.remove(&id);
        self.next_send_at = 0;
        self.dirty = true;
    }

    /// This node or a connected one, if it advertises that the peer's current incarnation is off.
    fn found_off_by(&self, peer: NodeId) -> Option<NodeId> {
        let incarnation = self.rows.get(&peer)?.row.beacon.incarnation;
        let connected = self.connected_rows().map(|(id, received)| (id, &received.row));
        let mut rows = connected.chain([(self.id, &self.own_row)]);
        rows.find(|(_, row)| row.beacon.powered_off.get(&peer) == Some(&incarnation)).map(|(id, _)| id)
    }

    /// When the next peer becomes silent, unless a packet arrives.
    pub(super) fn silence_deadline(&self) -> Option<u64> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.silent_since.is_none())
            .filter_map(|(id, peer)| peer.last_watched_packet(self.rows.get(id)))
            .map(|at| at + overdue_ms(self.send_interval_ms))
            .filter(|at| self.last_poll.is_none_or(|polled_at| *at > polled_at))
            .min()
    }
}

impl PeerState {
    /// The time of the last packet from a connected peer, or from the stand-in of a detached one.
    fn last_watched_packet(&self, row: Option<&ReceivedRow>) -> Option<u64> {
        match row.filter(|received| received.row.beacon.is_of_stand_in()) {
            Some(received) => {
                // A stand-in sets `broken` in its last heartbeat to announce that it ends, so its silence is expected.
                (!received.row.beacon.broken && self.found_off_by.is_none()).then_some(received.seen)
            }
            None => self.last_heard.filter(|_| self.is_connected),
        }
    }
}

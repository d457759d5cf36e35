//! Reports peers that miss a few heartbeats, and loses them early if a power check has found them off.

use super::{Heartbeat, PeerState, ReceivedRow, Row, interval_ms};
use crate::NodeId;
use std::sync::Arc;

/// The longest time between two heartbeats in a small cluster, so that a long `token` does not delay the power check.
const SEND_MS: u64 = 100;
/// In a larger cluster the time grows by this much for each peer, which keeps the traffic linear.
const SEND_PER_PEER_MS: u64 = 25;
/// The first protocol version that sends heartbeats this often.
const VERSION: u16 = 3;

/// The time between two heartbeats. Timeouts rely only on [`interval_ms`], which older nodes keep to.
fn send_interval_ms(token_ms: u64, peers: usize) -> u64 {
    interval_ms(token_ms).min(SEND_MS.max(SEND_PER_PEER_MS * peers as u64))
}

/// A peer is silent when its third heartbeat is overdue.
fn overdue_ms(send_interval_ms: u64) -> u64 {
    send_interval_ms * 7 / 2
}

pub(crate) fn silent_after_ms(token_ms: u64, peers: usize) -> u64 {
    overdue_ms(send_interval_ms(token_ms, peers))
}

impl Heartbeat {
    /// Falls back to the slower interval beside an older peer, because both nodes of a fence race must use the same
    /// one.
    fn agree_on_interval(&mut self) {
        let is_older = |row: &Row| row.beacon.speaks.1 < VERSION;
        let has_older = is_older(&self.own)
            || self.rows.iter().any(|(id, received)| is_older(&received.row) && self.own.hears.contains(id));
        self.send_interval_ms =
            if has_older { self.interval_ms } else { send_interval_ms(self.token_ms, self.peers.len()) };
    }

    pub(super) fn update_silence(&mut self, now_ms: u64) {
        if self.dirty {
            self.agree_on_interval();
        }
        let silent_after = overdue_ms(self.send_interval_ms);
        let (mut silent, lifetime) = (Vec::new(), self.row_lifetime_ms());
        for (id, peer) in &mut self.peers {
            let since = peer.watched_since(self.rows.get(id));
            let since = since
                .filter(|at| now_ms >= at + silent_after && (peer.is_connected || now_ms <= at + lifetime));
            if std::mem::replace(&mut peer.silent_since, since) != since {
                (self.reported, self.dirty) = (None, true);
            }
            silent.extend(since.map(|_| *id));
        }
        for id in silent {
            let (Some(by), Some(peer)) = (self.found_off_by(id), self.peers.get_mut(&id)) else { continue };
            // The link is not penalised: if the device was wrong, the peer's next heartbeat counts.
            (peer.is_connected, peer.heard_before_loss) = (false, peer.silent_since.take());
            (peer.last_heard, peer.found_off_by) = (None, Some(by));
            Arc::make_mut(&mut self.own).hears.remove(&id);
            (self.next_send_at, self.dirty) = (0, true);
        }
    }

    /// This node or a connected one, if it advertises that the peer's current incarnation is off.
    fn found_off_by(&self, peer: NodeId) -> Option<NodeId> {
        let incarnation = self.rows.get(&peer)?.row.beacon.incarnation;
        let connected = self.rows.iter().filter(|(id, _)| self.own.hears.contains(id));
        let mut rows = connected.map(|(id, received)| (*id, &received.row)).chain([(self.id, &self.own)]);
        rows.find(|(_, row)| row.beacon.powered_off.get(&peer) == Some(&incarnation)).map(|(id, _)| id)
    }

    pub(super) fn silence_deadline(&self) -> Option<u64> {
        let responsive = self.peers.iter().filter(|(_, peer)| peer.silent_since.is_none());
        let overdue = responsive.filter_map(|(id, peer)| peer.watched_since(self.rows.get(id)));
        let overdue = overdue.map(|at| at + overdue_ms(self.send_interval_ms));
        overdue.filter(|at| Some(*at) > self.last_poll).min()
    }
}

impl PeerState {
    /// The time of the last packet from a connected peer, or from the stand-in of a detached one.
    fn watched_since(&self, row: Option<&ReceivedRow>) -> Option<u64> {
        match row.filter(|received| received.row.beacon.is_of_stand_in()) {
            Some(received) => {
                (!received.row.beacon.broken && self.found_off_by.is_none()).then_some(received.seen)
            }
            None => self.last_heard.filter(|_| self.is_connected),
        }
    }
}

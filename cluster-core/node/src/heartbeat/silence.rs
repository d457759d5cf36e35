//! Reports peers that miss a few heartbeats, and loses them early if a power check has found them off.

use super::{Heartbeat, Row, interval_ms};
use crate::NodeId;
use std::sync::Arc;

/// A long `token` does not make heartbeats rarer than this, so that it does not delay the power check.
const SEND_MS: u64 = 100;
/// The same for each peer, which keeps the traffic of a large cluster linear.
const SEND_PER_PEER_MS: u64 = 25;
/// The first protocol version that sends so often.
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
    /// The two nodes of a fence race must have used the same interval, so an older peer's counts.
    fn agree_on_interval(&mut self) {
        let is_older = |row: &Row| row.beacon.speaks.1 < VERSION;
        let has_older = is_older(&self.own)
            || self.rows.iter().any(|(id, heard)| is_older(&heard.row) && self.own.hears.contains(id));
        self.send_interval_ms =
            if has_older { self.interval_ms } else { send_interval_ms(self.token_ms, self.peers.len()) };
    }

    pub(super) fn judge_silence(&mut self, now_ms: u64) {
        if self.dirty {
            self.agree_on_interval();
        }
        let silent_after = overdue_ms(self.send_interval_ms);
        let mut silent = Vec::new();
        for (id, peer) in &mut self.peers {
            let since = peer.last_heard.filter(|at| peer.heard && now_ms >= at + silent_after);
            if std::mem::replace(&mut peer.silent_since, since) != since {
                (self.reported, self.dirty) = (None, true);
            }
            silent.extend(since.map(|_| *id));
        }
        for id in silent {
            let (Some(by), Some(peer)) = (self.found_off_by(id), self.peers.get_mut(&id)) else { continue };
            // The link is not penalised: if the device was wrong, the peer's next heartbeat counts.
            (peer.heard, peer.heard_before_loss) = (false, peer.last_heard.take());
            (peer.silent_since, peer.found_off_by) = (None, Some(by));
            Arc::make_mut(&mut self.own).hears.remove(&id);
            (self.next_beat, self.dirty) = (0, true);
        }
    }

    /// This node or a connected one, if it advertises that the peer's current incarnation is off.
    fn found_off_by(&self, peer: NodeId) -> Option<NodeId> {
        let incarnation = self.rows.get(&peer)?.row.beacon.incarnation;
        let connected = self.rows.iter().filter(|(id, _)| self.own.hears.contains(id));
        let mut rows = connected.map(|(id, heard)| (*id, &heard.row)).chain([(self.id, &self.own)]);
        rows.find(|(_, row)| row.beacon.powered_off.get(&peer) == Some(&incarnation)).map(|(id, _)| id)
    }

    pub(super) fn silence_deadline(&self) -> Option<u64> {
        let responsive = self.peers.values().filter(|peer| peer.heard && peer.silent_since.is_none());
        Some(responsive.filter_map(|peer| peer.last_heard).min()? + overdue_ms(self.send_interval_ms))
    }
}

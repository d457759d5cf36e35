//! Builds the [`Connectivity`] that the failure detector reports, and decides when a new one is needed.

use super::{Connectivity, Heartbeat, PeerState, ReceivedRow, Row};
use crate::NodeId;
use std::collections::BTreeMap;
use std::sync::Arc;

impl Heartbeat {
    /// Takes the next report for [`crate::Input::Connectivity`]: there is one if the matrix has changed since the last
    /// call, or this machine has stalled. It first applies the timeouts that have ended by `now_ms`, and returns each
    /// change only once. Call it after `receive` and `poll`.
    pub fn changed(&mut self, now_ms: u64) -> Option<Connectivity> {
        self.update_connections(now_ms);
        let has_stalled = self.late_ms > 0;
        if !self.dirty && !has_stalled && !self.has_reported_row_expired(now_ms) {
            return None;
        }
        self.dirty = false;
        let rows = self.current_rows(now_ms);
        if !has_stalled && self.reported.as_ref() == Some(&rows) {
            return None;
        }
        self.reported = Some(rows.clone());
        let late_ms = std::mem::take(&mut self.late_ms);
        Some(Connectivity {
            rows,
            last_heard: self.by_peer(PeerState::last_heard_while_connected),
            in_touch: self.by_peer(|peer| peer.contact.until()),
            later_lives: self.later_incarnations.clone(),
            late_ms,
            silent: self.by_peer(|peer| peer.silent_since),
            powered_off: self.by_peer(|peer| peer.found_off_by),
            consensus_ms: self.consensus_ms,
        })
    }

    /// Makes the next [`changed`](Self::changed) report, for a change that does not show in the rows.
    pub(super) fn force_report(&mut self) {
        self.reported = None;
        self.dirty = true;
    }

    fn has_reported_row_expired(&self, now_ms: u64) -> bool {
        let Some(reported) = &self.reported else { return false };
        let lifetime_ms = self.row_lifetime_ms();
        self.rows
            .iter()
            .any(|(id, received)| received.has_expired(now_ms, lifetime_ms) && reported.contains_key(id))
    }

    /// This node's row and the received ones, without those that have expired, or are of a stand-in that was found off.
    fn current_rows(&self, now_ms: u64) -> BTreeMap<NodeId, Arc<Row>> {
        let lifetime_ms = self.row_lifetime_ms();
        let mut rows = BTreeMap::from([(self.id, self.own_row.clone())]);
        for (id, received) in &self.rows {
            let is_off = received.row.beacon.is_of_stand_in() && self.peers[id].found_off_by.is_some();
            if !received.has_expired(now_ms, lifetime_ms) && !is_off {
                rows.insert(*id, received.row.clone());
            }
        }
        rows
    }

    /// A value of each peer that has one.
    fn by_peer<T>(&self, value_of: impl Fn(&PeerState) -> Option<T>) -> BTreeMap<NodeId, T> {
        self.peers.iter().filter_map(|(id, peer)| Some((*id, value_of(peer)?))).collect()
    }
}

impl PeerState {
    /// See [`Connectivity::last_heard`].
    fn last_heard_while_connected(&self) -> Option<u64> {
        if self.is_connected { self.last_heard } else { self.heard_before_loss }
    }
}

impl ReceivedRow {
    pub(super) fn has_expired(&self, now_ms: u64, lifetime_ms: u64) -> bool {
        now_ms.saturating_sub(self.seen) > lifetime_ms
    }
}

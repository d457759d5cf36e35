//! The last moment of two-way contact, from which a two-node cluster counts its fencing time slots.
//!
//! Neither node knows whether its last heartbeat arrived, so their values may differ by as much as one heartbeat
//! advances that moment. After a gap in the heartbeats that would be the whole gap, so the value catches up gradually.

use crate::coverage::cover;

#[derive(Debug, Default)]
pub(super) struct TwoWayContact {
    /// Until when heartbeats went both ways, without smoothing.
    latest: Option<u64>,
    /// The peer has a new incarnation, and knows of no gap before it.
    peer_has_restarted: bool,
    /// The part of a gap that has not been caught up yet.
    lag_ms: u64,
}

impl TwoWayContact {
    /// Records that heartbeats have gone both ways until `at`. Both nodes send one each `interval_ms`.
    pub fn renew(&mut self, at: u64, interval_ms: u64, token_ms: u64, consensus_ms: u64) {
        let step_ms = at.saturating_sub(self.latest.unwrap_or(at));
        // After the timeout plus a margin, one node has lost the other, and both start over.
        let has_lost_contact = step_ms > token_ms + consensus_ms + token_ms / 3;
        self.lag_ms = if self.peer_has_restarted || has_lost_contact {
            0
        } else {
            // A step counts as a gap from two intervals on. An earlier gap is caught up at half the speed of the clock.
            let gap_ms = step_ms.saturating_sub(2 * interval_ms);
            gap_ms.max(self.lag_ms.saturating_sub(step_ms / 2))
        };
        if step_ms > 0 {
            self.peer_has_restarted = false;
        }
        cover!(HeartbeatGapSmoothed, self.lag_ms > 0);
        self.latest = self.latest.max(Some(at));
    }

    /// Discards the gaps up to the next contact, because the peer has a new incarnation.
    pub fn forget_gaps(&mut self) {
        self.peer_has_restarted = true;
    }

    /// The smoothed moment of the last contact.
    pub fn until(&self) -> Option<u64> {
        self.latest.map(|at| at.saturating_sub(self.lag_ms))
    }
}

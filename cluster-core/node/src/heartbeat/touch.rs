//! The last moment of two-way contact, from which a two-node cluster counts its fencing time slots.
//!
//! Neither node knows whether its last heartbeat arrived, so their values may differ by as much as one heartbeat
//! advances that moment. After a gap in the heartbeats that would be the whole gap, so the value catches up gradually.

use crate::coverage::cover;

#[derive(Debug, Default)]
pub(super) struct TwoWayContact {
    latest: Option<u64>,
    /// The peer has a new incarnation, and knows of no gap before it.
    is_new: bool,
    /// The part of a gap that has not been caught up yet.
    lag_ms: u64,
}

impl TwoWayContact {
    /// Records that heartbeats have gone both ways until `at`. Both nodes send one each `interval_ms`.
    pub fn renew(&mut self, at: u64, interval_ms: u64, token_ms: u64, consensus_ms: u64) {
        let step = at.saturating_sub(self.latest.unwrap_or(at));
        // After this long one node has lost the other, and both start over.
        let is_new = self.is_new || step > token_ms + consensus_ms + token_ms / 3;
        self.is_new &= step == 0;
        let gap = step.saturating_sub(2 * interval_ms);
        self.lag_ms = if is_new { 0 } else { gap.max(self.lag_ms.saturating_sub(step / 2)) };
        cover!(HeartbeatGapSmoothed, self.lag_ms > 0);
        self.latest = self.latest.max(Some(at));
    }

    pub fn forget_gaps(&mut self) {
        self.is_new = true;
    }

    pub fn until(&self) -> Option<u64> {
        self.latest.map(|at| at.saturating_sub(self.lag_ms))
    }
}

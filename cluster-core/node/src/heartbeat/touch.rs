//! Until when two nodes were in touch both ways, as each of them can know it.
//!
//! A pair counts its turns to fence from that moment (`fencing::race`). Nobody knows whether his last beat has
//! arrived, so that the two may differ by what one beat moves the moment on. After a gap, as a short pause leaves it,
//! that would be the whole gap: it is made up for bit by bit.

use super::interval_ms;

#[derive(Debug, Default)]
pub(super) struct Touch {
    latest: Option<u64>,
    /// The peer has a new incarnation, and knows of no gap before it.
    is_new: bool,
    /// What is not made up for yet.
    lag_ms: u64,
}

impl Touch {
    /// Beats have gone both ways until `at`.
    pub fn renew(&mut self, at: u64, token_ms: u64) {
        let step = at.saturating_sub(self.latest.unwrap_or(at));
        // After so long one has lost the other: both begin anew.
        let is_new = self.is_new || step > token_ms + token_ms / 3;
        self.is_new &= step == 0;
        let gap = step.saturating_sub(2 * interval_ms(token_ms));
        self.lag_ms = if is_new { 0 } else { gap.max(self.lag_ms.saturating_sub(step / 2)) };
        self.latest = self.latest.max(Some(at));
    }

    pub fn forget_gaps(&mut self) {
        self.is_new = true;
    }

    pub fn until(&self) -> Option<u64> {
        self.latest.map(|at| at.saturating_sub(self.lag_ms))
    }
}

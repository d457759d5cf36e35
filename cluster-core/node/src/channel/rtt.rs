//! The round-trip time to a peer, and the timeouts that follow from it (RFC 6298).

/// Covers the receiver's delayed acknowledgement and the scheduling of both processes.
const TIMEOUT_MIN_MS: u64 = 20;
const BACKOFF_MAX: u32 = 8;

pub(super) struct Rtt {
    /// In microseconds, so that small steps are not rounded away. `None` before the first sample.
    smoothed_us: Option<u64>,
    variation_us: u64,
    latest_ms: u64,
    /// Timeouts since the last sample.
    backoff: u32,
    /// The upper limit of all timeouts. It lets several probes go out before a peer counts as unresponsive.
    pub timeout_max_ms: u64,
}

impl Default for Rtt {
    fn default() -> Rtt {
        Rtt { smoothed_us: None, variation_us: 0, latest_ms: 0, backoff: 0, timeout_max_ms: 250 }
    }
}

impl Rtt {
    pub fn sample(&mut self, rtt_ms: u64) {
        let us = rtt_ms * 1000;
        self.variation_us =
            self.smoothed_us.map_or(us / 2, |old| (3 * self.variation_us + old.abs_diff(us)) / 4);
        self.smoothed_us = Some(self.smoothed_us.map_or(us, |old| (7 * old + us) / 8));
        (self.latest_ms, self.backoff) = (rtt_ms, 0);
    }

    pub fn back_off(&mut self) {
        self.backoff = (self.backoff + 1).min(BACKOFF_MAX);
    }

    pub fn smoothed_ms(&self) -> u64 {
        self.smoothed_us.unwrap_or(0) / 1000
    }

    /// How long to wait for any acknowledgement before a probe.
    pub fn timeout_ms(&self) -> u64 {
        let measured = self.smoothed_ms() + (4 * self.variation_us / 1000).max(TIMEOUT_MIN_MS);
        (measured << self.backoff).min(self.timeout_max_ms)
    }

    /// The age at which a segment that a later one has overtaken counts as lost.
    pub fn loss_delay_ms(&self) -> u64 {
        (self.smoothed_ms().max(self.latest_ms) * 9 / 8 + self.variation_us / 1000 + 1)
            .min(self.timeout_max_ms)
    }
}

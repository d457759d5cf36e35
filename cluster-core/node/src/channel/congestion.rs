//! The congestion window: NewReno as in RFC 9002, section 7.
//!
//! Queueing delay counts as congestion too. Heartbeats share the queues of the path, and a deep queue would delay them
//! for seconds before it drops anything.

use super::PAYLOAD;

/// The approximate size of the headers that all layers add to a segment.
pub(super) const OVERHEAD: usize = 160;
const DATAGRAM: usize = PAYLOAD + OVERHEAD;
const INITIAL: usize = 10 * DATAGRAM;
const MINIMUM: usize = 3 * DATAGRAM;
/// A round trip that exceeds the shortest one by more than this counts as congestion.
const QUEUEING_MAX_MS: u64 = 100;
/// A window that was not filled for this long is out of date, and is reset.
const VALID_MS: u64 = 1000;

pub(super) struct Window {
    bytes: usize,
    slow_start_until: usize,
    /// Transmissions up to this one were made before the last reduction.
    recovery: u64,
    /// The last transmission that filled the window, and when.
    filled: (u64, u64),
    least_rtt_ms: u64,
}

impl Default for Window {
    fn default() -> Window {
        Window {
            bytes: INITIAL,
            slow_start_until: usize::MAX,
            recovery: 0,
            filled: (0, 0),
            least_rtt_ms: u64::MAX,
        }
    }
}

impl Window {
    /// Whether a waiting segment may be sent. `latest` is the number of the last transmission.
    pub fn admits(&mut self, now: u64, in_flight: usize, latest: u64) -> bool {
        if now > self.filled.1 + VALID_MS {
            (self.bytes, self.slow_start_until) = (self.bytes.min(INITIAL), usize::MAX);
        }
        if in_flight >= self.bytes {
            self.filled = (latest, now);
        }
        in_flight < self.bytes
    }

    pub fn on_acknowledged(&mut self, transmission: u64, bytes: usize) {
        if self.recovery < transmission && transmission <= self.filled.0 {
            self.bytes +=
                if self.bytes < self.slow_start_until { bytes } else { DATAGRAM * bytes / self.bytes };
        }
    }

    pub fn on_rtt(&mut self, rtt_ms: u64, transmission: u64, latest: u64) {
        // With the smallest window, the delay is that of the path and not of our own data.
        let is_path = self.bytes == MINIMUM && transmission > self.recovery;
        self.least_rtt_ms = if is_path { rtt_ms } else { self.least_rtt_ms.min(rtt_ms) };
        if rtt_ms > self.least_rtt_ms + QUEUEING_MAX_MS {
            self.on_congestion(transmission, latest);
        }
    }

    /// Halves the window, at most once in a round trip.
    pub fn on_congestion(&mut self, transmission: u64, latest: u64) {
        if transmission > self.recovery {
            self.bytes = (self.bytes / 2).max(MINIMUM);
            (self.slow_start_until, self.recovery) = (self.bytes, latest);
        }
    }
}

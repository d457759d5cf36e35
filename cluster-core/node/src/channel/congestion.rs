//! The congestion window: NewReno as in RFC 9002, section 7.
//!
//! Queueing delay counts as congestion too. Heartbeats share the queues of the path, and a deep queue would delay them
//! for seconds before it drops anything.

use super::PAYLOAD;

/// The approximate size of the headers that all layers add to a segment.
pub(super) const OVERHEAD: usize = 160;
const DATAGRAM_BYTES: usize = PAYLOAD + OVERHEAD;
const INITIAL_BYTES: usize = 10 * DATAGRAM_BYTES;
const MINIMUM_BYTES: usize = 3 * DATAGRAM_BYTES;
/// A round trip that exceeds the shortest one by more than this counts as congestion.
const QUEUEING_MAX_MS: u64 = 100;
/// A window that was not filled for this long is out of date, and is reset.
const VALID_MS: u64 = 1000;

/// Limits the bytes in flight. In all methods, `latest` is the number of the sender's last transmission.
pub(super) struct Window {
    bytes: usize,
    slow_start_until: usize,
    /// Transmissions up to this one were made before the last reduction.
    recovery: u64,
    /// The last transmission that filled the window.
    filled_by: u64,
    filled_at: u64,
    least_rtt_ms: u64,
}

impl Default for Window {
    fn default() -> Window {
        Window {
            bytes: INITIAL_BYTES,
            slow_start_until: usize::MAX,
            recovery: 0,
            filled_by: 0,
            filled_at: 0,
            least_rtt_ms: u64::MAX,
        }
    }
}

impl Window {
    /// Whether a waiting segment may be sent. If not, the window counts as filled.
    pub fn try_admit(&mut self, now: u64, in_flight_bytes: usize, latest: u64) -> bool {
        if now > self.filled_at + VALID_MS {
            self.bytes = self.bytes.min(INITIAL_BYTES);
            self.slow_start_until = usize::MAX;
        }
        let is_full = in_flight_bytes >= self.bytes;
        if is_full {
            self.filled_by = latest;
            self.filled_at = now;
        }
        !is_full
    }

    /// Grows the window, but only for transmissions that helped to fill it since the last reduction.
    pub fn on_acknowledged(&mut self, transmission: u64, bytes: usize) {
        if self.recovery < transmission && transmission <= self.filled_by {
            let is_slow_start = self.bytes < self.slow_start_until;
            self.bytes += if is_slow_start { bytes } else { DATAGRAM_BYTES * bytes / self.bytes };
        }
    }

    pub fn on_rtt(&mut self, rtt_ms: u64, transmission: u64, latest: u64) {
        // With the smallest window, the delay is that of the path and not of our own data.
        let is_path_delay = self.bytes == MINIMUM_BYTES && transmission > self.recovery;
        self.least_rtt_ms = if is_path_delay { rtt_ms } else { self.least_rtt_ms.min(rtt_ms) };
        if rtt_ms > self.least_rtt_ms + QUEUEING_MAX_MS {
            self.on_congestion(transmission, latest);
        }
    }

    /// Halves the window, at most once in a round trip.
    pub fn on_congestion(&mut self, transmission: u64, latest: u64) {
        if transmission > self.recovery {
            self.bytes = (self.bytes / 2).max(MINIMUM_BYTES);
            self.slow_start_until = self.bytes;
            self.recovery = latest;
        }
    }
}

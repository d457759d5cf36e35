//! The round-trip time of each link, and the pings that measure it.
//!
//! A ping carries its sender's clock, and the pong returns it over the same link.
//! A ping also carries its sender's [`LossReport`].

use super::loss::LossReport;
use serde_json::{Value, json};

pub(super) const PING_INTERVAL_MS: u64 = 2000;
/// The average follows about this many of the latest samples.
const WINDOW: u64 = 32;
/// The length of a tag and the clock.
const ECHO_BYTES: usize = 9;
/// The length of a loss report with its tag.
const REPORT_BYTES: usize = 2 + super::LINKS_MAX;
const REPORT_TAG: u8 = 1;
const PING_TAG: u8 = 0;
const PONG_TAG: u8 = 1;
/// The bit of the clock that marks a ping as padded to the longest datagram. A pong returns nothing but the clock.
const LONG_BIT: u64 = 1;

/// A ping or a pong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Echo {
    is_pong: bool,
    /// When the ping was sent, except for the [`LONG_BIT`].
    sent_us: u64,
    pub(super) loss: Option<LossReport>,
}

impl Echo {
    pub(super) fn short_ping(now_us: u64, loss: LossReport) -> Echo {
        Echo { is_pong: false, sent_us: now_us & !LONG_BIT, loss: Some(loss) }
    }

    pub(super) fn long_ping(now_us: u64, loss: LossReport) -> Echo {
        Echo { is_pong: false, sent_us: now_us | LONG_BIT, loss: Some(loss) }
    }

    pub(super) fn reply(self) -> Echo {
        Echo { is_pong: true, loss: None, ..self }
    }

    /// When the ping was sent, if this is its pong.
    pub(super) fn returned_us(self) -> Option<u64> {
        self.is_pong.then_some(self.sent_us)
    }

    pub(super) fn is_long(self) -> bool {
        self.sent_us & LONG_BIT != 0
    }

    /// The length of its encoding.
    pub fn bytes(self) -> usize {
        if self.is_long() && !self.is_pong {
            crate::DATAGRAM_SENT_MAX
        } else {
            ECHO_BYTES + self.loss.map_or(0, |_| REPORT_BYTES)
        }
    }

    /// The body of its packet, with the padding of a long ping.
    pub fn encode(self) -> Vec<u8> {
        let mut body = Vec::with_capacity(self.bytes());
        body.push(if self.is_pong { PONG_TAG } else { PING_TAG });
        body.extend(self.sent_us.to_be_bytes());
        if let Some(loss) = self.loss {
            body.extend([REPORT_TAG, loss.avoided]);
            body.extend(loss.percents);
        }
        body.resize(self.bytes(), 0);
        body
    }

    /// `None` if the body is too short, or has an unknown tag.
    pub fn decode(body: &[u8]) -> Option<Echo> {
        let (tag, rest) = body.split_first()?;
        let is_pong = match *tag {
            PING_TAG => false,
            PONG_TAG => true,
            _ => return None,
        };
        let (clock, rest) = rest.split_first_chunk()?;
        let loss = match rest.first_chunk::<REPORT_BYTES>() {
            Some(&[REPORT_TAG, avoided, percents @ ..]) => Some(LossReport { avoided, percents }),
            _ => None,
        };
        Some(Echo { is_pong, sent_us: u64::from_be_bytes(*clock), loss })
    }
}

/// The round-trip times of one link.
#[derive(Debug, Default, Clone, Copy)]
pub struct Latency {
    samples: u64,
    min_us: u64,
    max_us: u64,
    average_us: u64,
}

impl Latency {
    pub(super) fn record(&mut self, round_trip_us: u64) {
        self.min_us = if self.samples == 0 { round_trip_us } else { self.min_us.min(round_trip_us) };
        self.max_us = self.max_us.max(round_trip_us);
        self.samples += 1;
        let weight = self.samples.min(WINDOW);
        self.average_us = (self.average_us * (weight - 1) + round_trip_us) / weight;
    }

    /// The number of samples, and the times in microseconds.
    pub fn to_json(self) -> Value {
        json!({
            "samples": self.samples,
            "min_us": self.min_us,
            "max_us": self.max_us,
            "average_us": self.average_us,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_echo_is_decoded() {
        let loss = LossReport { avoided: 2, percents: [1, 50, 0, 0, 0, 0, 0, 9] };
        let of_0_5_0 = Echo { loss: None, ..Echo::long_ping(6, loss) };
        for echo in [Echo::short_ping(6, loss), of_0_5_0, Echo::long_ping(u64::MAX, loss).reply()] {
            let body = echo.encode();
            assert_eq!(Echo::decode(&body), Some(echo));
            assert!((0..ECHO_BYTES).all(|length| Echo::decode(&body[..length]).is_none()));
        }
    }

    #[test]
    fn the_average_follows_recent_samples() {
        let mut latency = Latency::default();
        [300, 100, 200].into_iter().for_each(|sample| latency.record(sample));
        assert_eq!((latency.min_us, latency.average_us, latency.max_us), (100, 200, 300));
        (0..200).for_each(|_| latency.record(5000));
        assert!(latency.average_us > 4900);
    }
}

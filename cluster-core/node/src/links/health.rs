//! The recent record of one link to one peer: its silences, and whether it carries long datagrams.
//!
//! Heartbeats are short, so a path with a wrong MTU passes them and loses all bulk data. Each ping is therefore sent
//! twice, once padded to the longest datagram. If only the short ones are answered, the cause is neither random loss
//! nor silence.

use super::latency::PING_INTERVAL_MS;
use std::collections::VecDeque;

/// The interval of pings while a long one is unanswered.
const RETRY_MS: u64 = 250;
/// A link drops long datagrams if this many short pings are answered without a long one. Random loss practically never
/// causes that.
const SHORT_ONLY_MAX: u32 = 20;
/// For how many minutes a silence is remembered.
const RECENT_MINUTES: u64 = 10;

#[derive(Debug, Default)]
pub(super) struct Health {
    received_at: Option<u64>,
    /// The longest silence that ended in each recent minute.
    silences: VecDeque<(u64, u64)>,
    pinged_at: Option<u64>,
    /// Short pings that were answered since the last long one.
    short_only: u32,
}

impl Health {
    pub fn on_packet(&mut self, now: u64) {
        let Some(before) = self.received_at.replace(now) else { return };
        let (minute, silence_ms) = (now / 60_000, now.saturating_sub(before));
        match self.silences.back_mut() {
            Some((last, longest)) if *last == minute => *longest = silence_ms.max(*longest),
            _ => {
                self.silences.retain(|(old, _)| old + RECENT_MINUTES >= minute);
                self.silences.push_back((minute, silence_ms));
            }
        }
    }

    /// Discards the current silence, because the peer's core was not running and the link is not at fault.
    pub fn peer_restarted(&mut self) {
        self.received_at = None;
    }

    pub fn has_received_within(&self, now: u64, ms: u64) -> bool {
        self.received_at.is_some_and(|at| now.saturating_sub(at) <= ms)
    }

    /// The longest of the silences that have ended recently.
    pub fn longest_silence_ms(&self, now: u64) -> Option<u64> {
        let recent = self.silences.iter().filter(|(minute, _)| minute + RECENT_MINUTES >= now / 60_000);
        recent.map(|(_, ms)| *ms).max()
    }

    /// Returns true if a short and a long ping are to be sent now.
    pub fn take_ping(&mut self, now: u64) -> bool {
        let interval = if self.short_only > 0 { RETRY_MS } else { PING_INTERVAL_MS };
        let is_due = self.pinged_at.is_none_or(|at| now >= at + interval);
        if is_due {
            self.pinged_at = Some(now);
        }
        is_due
    }

    pub fn on_pong(&mut self, is_long: bool) {
        self.short_only = if is_long { 0 } else { self.short_only.saturating_add(1) };
    }

    pub fn drops_long(&self) -> bool {
        self.short_only >= SHORT_ONLY_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silence_is_remembered_for_ten_minutes_unless_the_peer_restarted() {
        let mut link = Health::default();
        [0, 100, 2100, 2200].into_iter().for_each(|at| link.on_packet(at));
        link.peer_restarted();
        (300..7000).for_each(|tenth| {
            link.on_packet(tenth * 100);
            assert_eq!(link.longest_silence_ms(tenth * 100), Some(if tenth < 6600 { 2000 } else { 100 }));
        });
    }

    #[test]
    fn only_a_link_that_answers_short_pings_alone_drops_long_datagrams() {
        for (answers, drops) in [(&[false][..], true), (&[false, true], false), (&[], false)] {
            let mut link = Health::default();
            for now in 0..6000 {
                if link.take_ping(now) {
                    answers.iter().for_each(|is_long| link.on_pong(*is_long));
                }
            }
            assert_eq!(link.drops_long(), drops);
            link.on_pong(true);
            assert!(!link.drops_long());
        }
    }
}

//! A reliable, ordered message stream to one peer, over datagrams that may be lost, duplicated and reordered.
//!
//! It uses a sliding window with cumulative and selective acknowledgements. Each datagram names both incarnations, so
//! data from an earlier one is dropped. A session number lets the sender discard its queue when the peer is lost. A
//! node that resets a session has lost messages of its view, and must leave that view.

mod congestion;
mod rtt;
mod sender;

use crate::{DATAGRAM_MAX, Incarnation, format};
use sender::Sender;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The maximum number of unacknowledged segments.
const WINDOW: u64 = 256;
/// How many segments after a gap an acknowledgement can name.
const SACK_BITS: u64 = 64;
/// The payload bytes of a datagram, allowing for the longest header.
const PAYLOAD: usize = DATAGRAM_MAX - 96;
/// A peer with a longer backlog is treated as not receiving.
const QUEUE_BYTES_MAX: usize = 128 << 20;
/// The maximum size of a message.
const MESSAGE_BYTES_MAX: usize = 64 << 20;
const ACK_DELAY_MS: u64 = 4;
/// This many unacknowledged segments are acknowledged without the delay.
const ACK_EVERY_SEGMENTS: u32 = 3;

/// The queue to this peer is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the queue to the peer is full")]
pub struct Full;

/// Counters for statistics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    pub sent: u64,
    pub resent: u64,
    pub received: u64,
    pub duplicates: u64,
    /// Datagrams that were unreadable, or from an earlier incarnation or session.
    pub stale: u64,
}

/// Field names have one letter, because this header is in every datagram.
#[derive(Serialize, Deserialize)]
struct Packet {
    #[serde(rename = "f")]
    from: Incarnation,
    #[serde(rename = "t")]
    to: Incarnation,
    #[serde(rename = "s")]
    session: u64,
    #[serde(rename = "p")]
    ack_session: u64,
    /// The next segment that the sender of this packet expects.
    #[serde(rename = "a")]
    ack: u64,
    /// Bit i is set if segment `ack + 1 + i` has arrived.
    #[serde(rename = "m")]
    sack: u64,
    #[serde(rename = "d", default, skip_serializing_if = "Option::is_none")]
    data: Option<Segment>,
    /// The sender has more than its window admits.
    #[serde(rename = "q", default, skip_serializing_if = "format::is_default")]
    queued: bool,
    /// A whole message outside of the stream.
    #[serde(rename = "u", default, skip_serializing_if = "Vec::is_empty", with = "serde_bytes")]
    urgent: Vec<u8>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Segment {
    #[serde(rename = "n")]
    number: u64,
    /// This is the last segment of its message.
    #[serde(rename = "l")]
    last: bool,
    #[serde(rename = "b", with = "serde_bytes")]
    bytes: Vec<u8>,
}

/// One end of the stream to a peer. It performs no I/O, and all times are in monotonic milliseconds.
#[derive(Default)]
pub struct Channel {
    own_incarnation: Incarnation,
    peer: Incarnation,
    // Sending.
    session: u64,
    sender: Sender,
    urgent: Vec<Vec<u8>>,
    // Receiving.
    peer_session: u64,
    expected: u64,
    /// Segments that have arrived after a gap.
    early: BTreeMap<u64, Segment>,
    partial: Vec<u8>,
    unacked: u32,
    ack_at: Option<u64>,
    progress_at: u64,
    pub counters: Counters,
}

impl Channel {
    pub fn new(own_incarnation: Incarnation) -> Channel {
        Channel { own_incarnation, session: 1, ..Channel::default() }
    }

    /// A new incarnation of the peer starts with empty streams.
    pub fn set_peer(&mut self, peer: Incarnation) {
        if self.peer != peer {
            self.peer = peer;
            self.peer_session = 0;
            self.reset();
            self.restart_receiving();
        }
    }

    /// The peer's incarnation; 0 while it is unknown.
    pub fn peer(&self) -> Incarnation {
        self.peer
    }

    /// Drops everything that the peer has not acknowledged.
    pub fn reset(&mut self) {
        self.session += 1;
        self.sender.reset();
        self.urgent.clear();
    }

    pub(crate) fn set_token(&mut self, token_ms: u64) {
        self.sender.rtt.timeout_max_ms = (token_ms / 4).clamp(50, 1000);
    }

    /// When a long message or a queue last advanced, in either direction. Single short messages do not count, so
    /// periodic ones cannot keep a timeout from ending.
    pub(crate) fn progress_at(&self) -> u64 {
        self.progress_at
    }

    pub(crate) fn backlog_bytes(&self) -> usize {
        self.sender.backlog_bytes
    }

    fn restart_receiving(&mut self) {
        self.expected = 0;
        self.early.clear();
        self.partial = Vec::new();
        self.ack_at = None;
        self.unacked = 0;
    }

    /// Queues a message. [`poll`](Self::poll) returns its datagrams.
    pub fn send(&mut self, message: &[u8]) -> Result<(), Full> {
        if self.sender.backlog_bytes + message.len() > QUEUE_BYTES_MAX || message.len() > MESSAGE_BYTES_MAX {
            return Err(Full);
        }
        self.sender.push(message);
        Ok(())
    }

    /// Lets a short message overtake a backlog. It may then be lost or reordered, so it must be one that is repeated.
    /// Returns false if it should be sent as usual.
    pub(crate) fn overtake(&mut self, message: &[u8]) -> bool {
        let overtakes = self.peer != 0 && self.sender.backlog_bytes > PAYLOAD && message.len() <= PAYLOAD;
        self.urgent.extend(overtakes.then(|| message.to_vec()));
        overtakes
    }

    /// Handles a datagram, and returns the messages that it completes.
    pub fn receive(&mut self, now: u64, bytes: &[u8]) -> Vec<Vec<u8>> {
        let Some(packet) = format::read::<Packet>(bytes) else {
            self.counters.stale += 1;
            return Vec::new();
        };
        if packet.to != self.own_incarnation || packet.from != self.peer || packet.session < self.peer_session
        {
            self.counters.stale += 1;
            return Vec::new();
        }
        self.counters.received += 1;
        if packet.session > self.peer_session {
            self.peer_session = packet.session;
            self.restart_receiving();
        }
        if packet.ack_session == self.session && self.sender.acknowledge(now, packet.ack, packet.sack) {
            self.progress_at = now;
        }
        match packet.data {
            Some(segment) => self.handle_segment(now, segment, packet.queued),
            None if packet.urgent.is_empty() => Vec::new(),
            None => vec![packet.urgent],
        }
    }

    fn handle_segment(&mut self, now: u64, segment: Segment, more_is_queued: bool) -> Vec<Vec<u8>> {
        let number = segment.number;
        let in_window = number >= self.expected && number < self.expected + 2 * WINDOW;
        if !in_window || self.early.contains_key(&number) {
            // The peer has retransmitted it, so our acknowledgement was lost.
            self.counters.duplicates += 1;
            self.ack_at = Some(now);
            return Vec::new();
        }
        if more_is_queued || !segment.last {
            self.progress_at = now;
        }
        self.unacked += 1;
        let has_gap = number != self.expected || !self.early.is_empty();
        let urgent = segment.last || has_gap || self.unacked >= ACK_EVERY_SEGMENTS;
        let at = if urgent { now } else { now + ACK_DELAY_MS };
        self.ack_at = Some(self.ack_at.map_or(at, |old| old.min(at)));
        self.early.insert(number, segment);
        let mut messages = Vec::new();
        while let Some(segment) = self.early.remove(&self.expected) {
            self.expected += 1;
            if self.partial.len() + segment.bytes.len() > MESSAGE_BYTES_MAX {
                self.partial = Vec::new();
                continue;
            }
            self.partial.extend_from_slice(&segment.bytes);
            if segment.last {
                messages.push(std::mem::take(&mut self.partial));
            }
        }
        messages
    }

    /// Datagrams to send now.
    pub fn poll(&mut self, now: u64) -> Vec<Vec<u8>> {
        self.datagrams(now, false)
    }

    /// Returns the last datagrams of an exiting process, which cannot wait for the congestion window.
    pub(crate) fn flush(&mut self, now: u64) -> Vec<Vec<u8>> {
        self.datagrams(now, true)
    }

    fn datagrams(&mut self, now: u64, ignores_window: bool) -> Vec<Vec<u8>> {
        if self.peer == 0 {
            return Vec::new();
        }
        let segments: Vec<_> = std::iter::from_fn(|| self.sender.next_segment(now, ignores_window)).collect();
        let urgent = std::mem::take(&mut self.urgent);
        let mut packets: Vec<_> = urgent.into_iter().map(|message| self.packet(None, message)).collect();
        for (segment, repeated) in segments {
            self.counters.resent += u64::from(repeated);
            packets.push(self.packet(Some(segment), Vec::new()));
        }
        if packets.is_empty() && self.ack_at.is_some_and(|at| now >= at) {
            packets.push(self.packet(None, Vec::new()));
        }
        if !packets.is_empty() {
            self.ack_at = None;
            self.unacked = 0;
            self.counters.sent += packets.len() as u64;
        }
        packets
    }

    /// When to call [`poll`](Self::poll) at the latest.
    pub fn deadline(&self) -> Option<u64> {
        if self.peer == 0 {
            return None;
        }
        [self.sender.deadline(), self.ack_at].into_iter().flatten().min()
    }

    fn packet(&self, data: Option<Segment>, urgent: Vec<u8>) -> Vec<u8> {
        let mut sack = 0;
        for number in self.early.keys() {
            let ahead = number.saturating_sub(self.expected + 1);
            if *number > self.expected && ahead < SACK_BITS {
                sack |= 1 << ahead;
            }
        }
        format::write(&Packet {
            from: self.own_incarnation,
            to: self.peer,
            session: self.session,
            ack_session: self.peer_session,
            ack: self.expected,
            sack,
            data,
            queued: self.sender.has_queue(),
            urgent,
        })
    }
}

#[cfg(test)]
mod tests;

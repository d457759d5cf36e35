//! Sends messages to other nodes, and gives entries their sequence numbers when this node is the DC.

use super::{Lifecycle, Node};
use crate::NodeId;
#[cfg(debug_assertions)]
use crate::format;
use crate::membership::view::View;
use crate::outbox::linger_ms;
use crate::replica::entry::Entry;
use crate::wire::{Message, Submission};

/// A round holds acknowledgements back, so it must be much shorter than any retransmission timeout.
const ROUND_MS: u64 = 5;

impl Node {
    /// See [`Driver::begin_round`](crate::driver::Driver::begin_round).
    pub(crate) fn begin_round(&mut self, now_ms: u64) {
        self.round_began.get_or_insert(now_ms);
    }

    pub(crate) fn is_round_over(&self, now_ms: u64) -> bool {
        self.round_began.is_none_or(|began| now_ms >= began + ROUND_MS)
    }

    pub(crate) fn end_round(&mut self) {
        self.round_began = None;
        self.transmit();
    }

    /// Outputs the datagrams that were due at the last input.
    pub(super) fn transmit(&mut self) {
        if self.lifecycle != Lifecycle::Exited {
            let now_ms = self.env.now.mono_ms;
            self.send_batches(now_ms);
            self.transport.poll(now_ms, &mut self.outputs);
        }
    }

    /// Asks the DC to sequence the entry. Without a view, the entry is dropped.
    pub(super) fn submit(&mut self, entry: Entry) {
        let Some(&View { id: view, dc, .. }) = self.membership.view() else { return };
        if dc == self.env.me() {
            self.controller(|c, cx| c.handle_submitted(cx, entry));
        } else {
            let message = Message::Submit { view, submission: Submission::Entry(entry) };
            self.add_to_batch(dc, &message.write(), 0);
        }
    }

    /// Appends the entry to the log, and queues it for all other members.
    pub(super) fn sequence(&mut self, entry: Entry) {
        let Some(&View { id: view, .. }) = self.membership.view() else { return };
        let message = Message::Ordered { view, number: self.log.last() + 1, entry };
        let bytes = message.write();
        // Moves the entry back out of the message, to avoid a copy.
        let Message::Ordered { entry, .. } = message else { return };
        for member in self.cluster().other_members().collect::<Vec<_>>() {
            self.add_to_batch(member, &bytes, linger_ms(&entry, member));
        }
        self.log.append(entry);
    }

    /// Queues an encoded message for a member.
    fn add_to_batch(&mut self, to: NodeId, bytes: &[u8], linger_ms: u64) {
        self.messages_sent += 1;
        let is_full = self.outbox.push(to, bytes, self.env.now.mono_ms + linger_ms);
        if is_full {
            self.send_batch(to);
        }
    }

    /// Sequences an entry that the running transition causes, and that must therefore not abort it.
    pub(super) fn sequence_for_transition(&mut self, entry: Entry) {
        self.sequence(entry);
        self.controller(|c, cx| c.expect_entry(cx.log.last()));
    }

    /// Sends a message on the reliable channel, or past its backlog if the message allows that.
    pub(super) fn send(&mut self, to: NodeId, message: &Message) {
        let bytes = message.write();
        if message.may_overtake() && self.transport.overtake(to, &bytes) {
            return;
        }
        self.send_encoded(to, &bytes);
    }

    /// Sends an encoded message on the reliable channel, after the entries that are queued for the peer.
    pub(super) fn send_encoded(&mut self, to: NodeId, bytes: &[u8]) {
        self.messages_sent += 1;
        self.send_batch(to);
        self.send_bytes(to, bytes);
    }

    /// Sends the batches of entries that are due by this time on the monotonic clock.
    fn send_batches(&mut self, due_by: u64) {
        for to in self.outbox.due_by(due_by) {
            self.send_batch(to);
        }
    }

    pub(super) fn send_all_batches(&mut self) {
        self.send_batches(u64::MAX);
    }

    fn send_batch(&mut self, to: NodeId) {
        if let Some(bytes) = self.outbox.take(to) {
            self.send_bytes(to, &bytes);
        }
    }

    /// A full channel drops its whole queue. The peer has then missed messages, so a new view is needed.
    fn send_bytes(&mut self, to: NodeId, bytes: &[u8]) {
        #[cfg(debug_assertions)]
        let extended = self.imitate_later_version(to, bytes);
        #[cfg(debug_assertions)]
        let bytes = extended.as_deref().unwrap_or(bytes);
        if self.transport.send(to, bytes).is_err() {
            self.membership.break_view();
        }
    }

    /// For the simulation: if this node claims a later protocol version than this build has, sends an unknown message
    /// and returns `bytes` with an unknown field added. The receiver must ignore both.
    #[cfg(debug_assertions)]
    fn imitate_later_version(&mut self, to: NodeId, bytes: &[u8]) -> Option<Vec<u8>> {
        let format::Versions(_, claimed) = self.env.config.speaks;
        let format::Versions(_, supported) = format::SPEAKS;
        if claimed <= supported {
            return None;
        }
        let _ = self.transport.send(to, &format::write(&"Later"));
        Some(format::with_more(bytes))
    }
}

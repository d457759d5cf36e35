//! Batches the entries that the DC sends to each member, and those that a member submits to the DC.
//!
//! Every resource is probed on every node, and every member gets each probe's intent and outcome. Sent one by one, their
//! datagrams, acknowledgements and wake-ups cost more than the agents. A batch is a MessagePack array of messages.

use crate::format::tree::Tree;
use crate::ocf::Task;
use crate::replica::entry::Entry;
use crate::wire::Message;
use crate::{NodeId, format};
use serde::Deserialize;
use std::collections::BTreeMap;

/// The longest delay of an entry that its receiver only records.
const LINGER_MS: u64 = 50;
/// A batch of this size is sent at once, because the receiver applies it in one step.
const BATCH_BYTES: usize = 32 << 10;
/// The first byte of MessagePack's `array 32`. It marks a batch, because a single message is a map or a string.
const ARRAY_32: u8 = 0xdd;

/// The unsent batch of each member.
#[derive(Default)]
pub(crate) struct Outbox(BTreeMap<NodeId, Batch>);

struct Batch {
    /// The encoded messages, one after the other.
    bytes: Vec<u8>,
    count: u32,
    /// When the most urgent message must be sent, on the monotonic clock.
    due: u64,
}

impl Outbox {
    /// Adds an encoded message that must be sent by `due`. Returns true if the batch is full.
    pub fn push(&mut self, to: NodeId, message: &[u8], due: u64) -> bool {
        let batch = self.0.entry(to).or_insert(Batch { bytes: Vec::new(), count: 0, due });
        batch.bytes.extend_from_slice(message);
        batch.count += 1;
        batch.due = batch.due.min(due);
        batch.bytes.len() >= BATCH_BYTES
    }

    /// Removes the member's batch, and encodes it for the channel.
    pub fn take(&mut self, to: NodeId) -> Option<Vec<u8>> {
        let Batch { bytes, count, .. } = self.0.remove(&to)?;
        Some(if count == 1 { bytes } else { [&[ARRAY_32][..], &count.to_be_bytes(), &bytes].concat() })
    }

    /// The members whose batches must be sent by `time`.
    pub(crate) fn due_by(&self, time: u64) -> Vec<NodeId> {
        self.0.iter().filter(|(_, batch)| batch.due <= time).map(|(to, _)| *to).collect()
    }

    pub fn deadline(&self) -> Option<u64> {
        self.0.values().map(|batch| batch.due).min()
    }
}

/// How long an entry may wait to be batched with later ones. No member acts on another's monitor, unless it fails.
pub(crate) fn linger_ms(entry: &Entry, to: NodeId) -> u64 {
    match entry {
        Entry::Intent(intent) if intent.node != to && intent.task == Task::Monitor => LINGER_MS,
        Entry::Outcome(outcome)
            if outcome.node != to && outcome.record.task == Task::Monitor && !outcome.failed =>
        {
            LINGER_MS
        }
        _ => 0,
    }
}

/// Reads a batch, or a single message.
pub(crate) fn read(bytes: &[u8]) -> Option<Vec<Message>> {
    match format::parse(bytes)? {
        Tree::List(batch) => batch.into_iter().map(|it| Message::deserialize(it).ok()).collect(),
        single => Some(vec![Message::deserialize(single).ok()?]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(incarnation: u64) -> Vec<u8> {
        format::write(&Message::YouWereFenced { incarnation })
    }

    /// The bytes for the channel, after these messages were queued for one member.
    fn batch_of(messages: &[Vec<u8>]) -> Vec<u8> {
        let mut outbox = Outbox::default();
        for message in messages {
            assert!(!outbox.push(2, message, 0));
        }
        outbox.take(2).unwrap()
    }

    #[test]
    fn a_batch_keeps_the_order() {
        for count in [1, 2, 17] {
            let sent: Vec<_> = (0..count).map(message).collect();
            let received: Vec<_> = read(&batch_of(&sent)).unwrap().iter().map(format::write).collect();
            assert_eq!(received, sent);
        }
    }

    #[test]
    fn a_truncated_batch_is_not_read() {
        for count in [1, 2, 17] {
            let bytes = batch_of(&(0..count).map(message).collect::<Vec<_>>());
            assert!((0..bytes.len()).all(|end| read(&bytes[..end]).is_none()));
        }
        let longest_header = [ARRAY_32, 0xff, 0xff, 0xff, 0xff];
        assert!(read(&longest_header).is_none());
    }

    #[test]
    fn a_batch_is_due_with_its_most_urgent_message() {
        let mut outbox = Outbox::default();
        for (to, due) in [(2, 50), (3, 50), (2, 10), (3, 60)] {
            outbox.push(to, &message(1), due);
        }
        assert!(outbox.due_by(9).is_empty());
        assert_eq!(outbox.due_by(10), [2]);
        outbox.take(2);
        assert_eq!(outbox.deadline(), Some(50));
    }

    #[test]
    fn a_batch_is_full_at_its_size_limit() {
        let mut outbox = Outbox::default();
        assert!(!outbox.push(2, &message(1), 0));
        assert!(outbox.push(2, &[0; BATCH_BYTES], 0));
    }
}

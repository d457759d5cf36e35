//! The encoding of a heartbeat. Each row is a bit set over a shared list of node ids.
//!
//! Every version must be able to read the heartbeats of all others, because they advertise the supported versions.
//! Field names have one letter: a heartbeat goes to every node at least ten times in a `token`, and should hold as many
//! rows as possible.

use super::{Beacon, Row};
use crate::{DATAGRAM_SENT_MAX, NodeId, format};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::iter::once;
use std::sync::Arc;

/// One heartbeat: the sender's own row, and the rows that it relays.
#[derive(Debug)]
pub struct Beat {
    /// The number of this heartbeat within the sender's incarnation.
    pub(crate) sequence: u64,
    pub(super) row: Arc<Row>,
    pub(super) rows: Vec<RelayedRow>,
}

/// The row of a node other than the sender.
#[derive(Debug)]
pub(super) struct RelayedRow {
    pub id: NodeId,
    /// The number of the heartbeat in which that node sent the row.
    pub sequence: u64,
    pub row: Arc<Row>,
}

#[derive(Serialize, Deserialize)]
struct WireRow {
    /// [`SENDER`] in the first row.
    #[serde(rename = "n", default, skip_serializing_if = "format::is_default")]
    id: NodeId,
    #[serde(rename = "s")]
    sequence: u64,
    #[serde(rename = "b")]
    beacon: Beacon,
    /// Bit i is set if the node receives the heartbeats of `Wire::ids[i]`.
    #[serde(rename = "h", with = "serde_bytes")]
    hears: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
struct Wire {
    #[serde(rename = "i")]
    ids: Vec<NodeId>,
    #[serde(rename = "r")]
    rows: Vec<WireRow>,
}

/// How much longer the MessagePack header of a long list is than that of an empty one.
const LIST_BYTES: usize = 2;
/// In its datagram, a heartbeat follows the set of links on which the sender receives.
const LINK_SET_BYTES: usize = 1;
/// Stands for the id in the sender's own row. As the default value, it is left out of the encoding.
const SENDER: NodeId = 0;

impl Beat {
    /// Encodes one datagram, with as many rows as fit.
    pub fn write(&self) -> Vec<u8> {
        let relayed_rows = self.rows.iter().map(|relayed| &relayed.row);
        let ids: BTreeSet<NodeId> =
            once(&self.row).chain(relayed_rows).flat_map(|row| &row.hears).copied().collect();
        let mut wire = Wire { ids: ids.into_iter().collect(), rows: Vec::new() };
        let mut room =
            DATAGRAM_SENT_MAX.saturating_sub(format::write(&wire).len() + LIST_BYTES + LINK_SET_BYTES);
        let relayed = self.rows.iter().map(|relayed| (relayed.id, relayed.sequence, &relayed.row));
        for (id, sequence, row) in once((SENDER, self.sequence, &self.row)).chain(relayed) {
            let encoded = WireRow::encode(&wire.ids, id, sequence, row);
            let length = format::write(&encoded).len();
            // Rows that do not fit are left out. The peers also receive them directly.
            if length > room && !wire.rows.is_empty() {
                break;
            }
            room = room.saturating_sub(length);
            wire.rows.push(encoded);
        }
        format::write(&wire)
    }

    /// Decodes a heartbeat of any protocol version.
    pub fn read(bytes: &[u8]) -> Option<Beat> {
        let wire = format::read::<Wire>(bytes)?;
        let mut rows = wire.rows.into_iter().map(|row| row.decode(&wire.ids));
        let sender = rows.next()?;
        Some(Beat { sequence: sender.sequence, row: sender.row, rows: rows.collect() })
    }
}

impl WireRow {
    fn encode(ids: &[NodeId], id: NodeId, sequence: u64, row: &Row) -> WireRow {
        let mut hears = vec![0; ids.len().div_ceil(8)];
        for (i, _) in ids.iter().enumerate().filter(|(_, id)| row.hears.contains(id)) {
            hears[i / 8] |= 1 << (i % 8);
        }
        WireRow { id, sequence, beacon: row.beacon.clone(), hears }
    }

    fn decode(self, ids: &[NodeId]) -> RelayedRow {
        let is_set = |i: usize| self.hears.get(i / 8).is_some_and(|byte| (byte >> (i % 8)) & 1 == 1);
        let hears = ids.iter().enumerate().filter(|(i, _)| is_set(*i)).map(|(_, id)| *id).collect();
        RelayedRow { id: self.id, sequence: self.sequence, row: Arc::new(Row { beacon: self.beacon, hears }) }
    }
}

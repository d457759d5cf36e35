//! The encoding of a heartbeat. Each row is a bit set over a shared list of node ids.
//!
//! Every version must be able to read the heartbeats of all others, because they advertise the supported versions.
//! Field names have one letter: a heartbeat goes to every node at least ten times in a `token`, and should hold as many
//! rows as possible.

use super::{Beacon, Row};
use crate::{DATAGRAM_MAX, NodeId, format};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;

/// One heartbeat: the sender's own row and the rows that it relays, each with the number of the heartbeat that it came
/// from.
#[derive(Debug)]
pub struct Beat {
    pub(super) sequence: u64,
    pub(super) row: Arc<Row>,
    pub(super) rows: Vec<(NodeId, u64, Arc<Row>)>,
}

#[derive(Serialize, Deserialize)]
struct WireRow {
    /// Omitted for the first row, which is the sender's own.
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

impl Beat {
    /// Encodes one datagram, with as many rows as fit.
    pub fn write(&self) -> Vec<u8> {
        let others = self.rows.iter().map(|(id, sequence, row)| (*id, *sequence, &**row));
        let rows: Vec<(NodeId, u64, &Row)> =
            std::iter::once((0, self.sequence, &*self.row)).chain(others).collect();
        let ids: BTreeSet<NodeId> = rows.iter().flat_map(|(_, _, row)| &row.hears).copied().collect();
        let mut wire = Wire { ids: ids.into_iter().collect(), rows: Vec::new() };
        let mut room = DATAGRAM_MAX.saturating_sub(format::write(&wire).len() + LIST_BYTES);
        for (id, sequence, row) in rows {
            let row = wire.row(id, sequence, row);
            let bytes = format::write(&row).len();
            // Rows that do not fit are left out. The peers also receive them directly.
            if bytes > room && !wire.rows.is_empty() {
                break;
            }
            room = room.saturating_sub(bytes);
            wire.rows.push(row);
        }
        format::write(&wire)
    }

    /// Decodes a heartbeat of any protocol version.
    pub fn read(bytes: &[u8]) -> Option<Beat> {
        let Some::<Wire>(wire) = format::read(bytes) else { return super::version0::read(bytes) };
        let mut rows = wire.rows.into_iter().map(|row| {
            let is_set = |i: usize| row.hears.get(i / 8).is_some_and(|byte| byte >> (i % 8) & 1 == 1);
            let hears = wire.ids.iter().enumerate().filter(|(i, _)| is_set(*i)).map(|(_, id)| *id).collect();
            (row.id, row.sequence, Arc::new(Row { beacon: row.beacon, hears }))
        });
        let (_, sequence, row) = rows.next()?;
        Some(Beat { sequence, row, rows: rows.collect() })
    }
}

impl Wire {
    fn row(&self, id: NodeId, sequence: u64, row: &Row) -> WireRow {
        let mut hears = vec![0; self.ids.len().div_ceil(8)];
        for (i, _) in self.ids.iter().enumerate().filter(|(_, id)| row.hears.contains(id)) {
            hears[i / 8] |= 1 << (i % 8);
        }
        WireRow { id, sequence, beacon: row.beacon.clone(), hears }
    }
}

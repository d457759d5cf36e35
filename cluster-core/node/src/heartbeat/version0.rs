//! Recognises the heartbeats of protocol version 0, so that a node can report why it does not join such peers.
//!
//! They consist of a tag byte and LEB128 numbers: a list of node ids, the number of rows, then the sender's row.

use super::{Beacon, Beat, Row};
use crate::format::VERSION_0;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The first byte of such a heartbeat.
const TAG: u8 = 2;

/// Reads only the fields that identify the sender, which counts as connected to no other node.
pub(super) fn read(bytes: &[u8]) -> Option<Beat> {
    let mut bytes = bytes.strip_prefix(&[TAG])?.iter().copied();
    let id_count = read_leb128(&mut bytes)?;
    for _ in 0..id_count {
        read_leb128(&mut bytes)?;
    }
    let row_count = read_leb128(&mut bytes)?;
    let first_row_id = read_leb128(&mut bytes)?;
    // The sender's own row comes first, and has the id 0.
    if row_count == 0 || first_row_id != 0 {
        return None;
    }
    let sequence = read_leb128(&mut bytes)?;
    let incarnation = read_leb128(&mut bytes)?;
    let beacon = Beacon { incarnation, speaks: VERSION_0, ..Beacon::default() };
    Some(Beat { sequence, row: Arc::new(Row { beacon, hears: BTreeSet::new() }), rows: Vec::new() })
}

/// Reads a number that has seven bits in each byte, the lowest first. The high bit marks all bytes but the last.
fn read_leb128(bytes: &mut impl Iterator<Item = u8>) -> Option<u64> {
    let mut value = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = bytes.next()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

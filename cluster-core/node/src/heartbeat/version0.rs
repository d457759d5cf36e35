//! Recognises the heartbeats of protocol version 0, so that a node can report why it does not join such peers.
//!
//! They consist of the byte 2 and LEB128 numbers: a list of node ids, the number of rows, then the sender's row.

use super::{Beacon, Beat, Row};
use crate::format::VERSION_0;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Reads only the fields that identify the sender, which counts as connected to no other node.
pub(super) fn read(bytes: &[u8]) -> Option<Beat> {
    let mut bytes = bytes.strip_prefix(&[2])?.iter();
    let mut number = || {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = bytes.next()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Some(value);
            }
        }
        None
    };
    for _ in 0..number()? {
        number()?;
    }
    // The sender's own row has the id 0.
    number().filter(|rows| *rows > 0)?;
    number().filter(|id| *id == 0)?;
    let (sequence, incarnation) = (number()?, number()?);
    let beacon = Beacon { incarnation, speaks: VERSION_0, ..Beacon::default() };
    Some(Beat { sequence, row: Arc::new(Row { beacon, hears: BTreeSet::new() }), rows: Vec::new() })
}

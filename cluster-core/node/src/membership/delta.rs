//! Encodes a message as a difference to bytes that its receiver already has.

use crate::channel::MESSAGE_BYTES_MAX;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// The base is indexed in blocks of this many bytes. A run begins with a whole block.
const BLOCK: usize = 64;

/// A message, encoded as literal bytes and as runs that are copied from the base.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Delta {
    #[serde(with = "serde_bytes")]
    literals: Vec<u8>,
    /// For each run: the number of literals before it, and its start and length in the base. The remaining literals
    /// follow the last run. A tuple is encoded without field names.
    runs: Vec<(usize, usize, usize)>,
}

impl Delta {
    /// Replaces the parts of `bytes` that `base` has too with references to them.
    pub(super) fn encode(base: &[u8], bytes: &[u8]) -> Delta {
        // In reverse, so that the first of several equal blocks stays in the map.
        let starts = (0..base.len() / BLOCK).rev().map(|block| block * BLOCK);
        let blocks: HashMap<&[u8], usize> =
            starts.map(|start| (&base[start..start + BLOCK], start)).collect();
        let mut delta = Delta::default();
        let (mut encoded_until, mut position) = (0, 0);
        while let Some(block) = bytes.get(position..position + BLOCK) {
            let Some(&start) = blocks.get(block) else {
                position += 1;
                continue;
            };
            let length = base[start..].iter().zip(&bytes[position..]).take_while(|(a, b)| a == b).count();
            delta.literals.extend_from_slice(&bytes[encoded_until..position]);
            delta.runs.push((position - encoded_until, start, length));
            position += length;
            encoded_until = position;
        }
        delta.literals.extend_from_slice(&bytes[encoded_until..]);
        delta
    }

    /// Returns `None` if a run lies outside of the data, or the runs exceed the maximum size of a message.
    pub(super) fn decode(&self, base: &[u8]) -> Option<Vec<u8>> {
        let (mut bytes, mut literals) = (Vec::new(), &self.literals[..]);
        for &(literal_count, start, length) in &self.runs {
            let (before_run, rest) = literals.split_at_checked(literal_count)?;
            literals = rest;
            bytes.extend_from_slice(before_run);
            bytes.extend_from_slice(base.get(start..)?.get(..length)?);
            if bytes.len() > MESSAGE_BYTES_MAX {
                return None;
            }
        }
        bytes.extend_from_slice(literals);
        Some(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replaces up to 98 bytes at a random position with up to 19 others.
    fn edit(rng: &mut fastrand::Rng, bytes: &mut Vec<u8>) {
        let start = rng.usize(..=bytes.len());
        let end = bytes.len().min(start + rng.usize(..99));
        bytes.splice(start..end, vec![9; rng.usize(..20)]);
    }

    #[test]
    fn edits_round_trip_and_cost_about_their_size() {
        for seed in 0..200 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let base: Vec<u8> = (0..rng.usize(..9000)).map(|_| rng.u8(..4)).collect();
            let mut bytes = base.clone();
            for _ in 0..3 {
                edit(&mut rng, &mut bytes);
            }
            let delta = Delta::encode(&base, &bytes);
            assert_eq!(delta.decode(&base), Some(bytes), "seed {seed}");
            // Each edit costs its own bytes, and the rest of the blocks that it touches.
            assert!(delta.literals.len() < 8 * BLOCK, "seed {seed}");
        }
    }

    #[test]
    fn a_run_outside_of_the_data_is_refused() {
        let (too_many_literals, starts_beyond_base, too_long) = ((2, 0, 1), (0, 5, 0), (0, 1, usize::MAX));
        for run in [too_many_literals, starts_beyond_base, too_long] {
            assert_eq!(Delta { literals: vec![1], runs: vec![run] }.decode(b"base"), None);
        }
    }
}

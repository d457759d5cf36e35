//! Encodes a message as a difference to bytes that its receiver already has.

use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// The shortest run that is looked for in the base.
const BLOCK: usize = 64;
/// The maximum size of a decoded message, which is the same as for any other message.
const DECODED_MAX: usize = 64 << 20;

/// A message, encoded as literal bytes and as runs that are copied from the base.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Delta {
    #[serde(with = "serde_bytes")]
    literals: Vec<u8>,
    /// For each run: the number of literals before it, and its start and length in the base. The remaining literals
    /// follow the last run.
    runs: Vec<(usize, usize, usize)>,
}

impl Delta {
    pub(super) fn encode(base: &[u8], bytes: &[u8]) -> Delta {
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

    pub(super) fn decode(&self, base: &[u8]) -> Option<Vec<u8>> {
        let (mut bytes, mut literals) = (Vec::new(), &self.literals[..]);
        for &(count, start, length) in &self.runs {
            let (first, rest) = literals.split_at_checked(count)?;
            literals = rest;
            bytes.extend_from_slice(first);
            bytes.extend_from_slice(base.get(start..)?.get(..length)?);
            if bytes.len() > DECODED_MAX {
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

    #[test]
    fn edits_round_trip_and_cost_about_their_size() {
        for seed in 0..200 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let base: Vec<u8> = (0..rng.usize(..9000)).map(|_| rng.u8(..4)).collect();
            let mut bytes = base.clone();
            for _ in 0..3 {
                let at = rng.usize(..=bytes.len());
                bytes.splice(at..bytes.len().min(at + rng.usize(..99)), vec![9; rng.usize(..20)]);
            }
            let delta = Delta::encode(&base, &bytes);
            assert_eq!(delta.decode(&base), Some(bytes), "seed {seed}");
            assert!(delta.literals.len() < 8 * BLOCK, "seed {seed}");
        }
    }

    #[test]
    fn a_run_outside_of_the_data_is_refused() {
        for run in [(2, 0, 1), (0, 5, 0), (0, 1, usize::MAX)] {
            assert_eq!(Delta { literals: vec![1], runs: vec![run] }.decode(b"base"), None);
        }
    }
}

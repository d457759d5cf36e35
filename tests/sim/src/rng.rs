//! The simulation's only source of randomness, a splitmix64 generator.

/// The increment of splitmix64, which is 2^64 divided by the golden ratio.
const GAMMA: u64 = 0x9E37_79B9_7F4A_7C15;
/// An arbitrary value that is mixed into each seed.
const SEED_MASK: u64 = 0xD1B5_4A32_D192_ED03;

/// A deterministic generator. Its sequence must never change, because seeds identify runs.
#[derive(Debug, Clone)]
pub struct Rng(u64);

impl Rng {
    pub fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_mul(GAMMA) ^ SEED_MASK)
    }

    /// The next 64 random bits.
    pub fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(GAMMA);
        // The shifts and factors are those of the published algorithm.
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }

    /// A number from 0 to `n` - 1. If `n` is 0, it returns 0 without a draw.
    pub fn below(&mut self, n: u64) -> u64 {
        if n == 0 { 0 } else { self.roll() % n }
    }

    /// A number from `low` to `high`, both included.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    /// True with a probability of `p` percent.
    pub fn percent(&mut self, p: u64) -> bool {
        self.below(100) < p
    }

    /// One of the items, of which there must be at least one.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.index(items.len())]
    }

    /// An index below `len`, such as that of a machine.
    pub(crate) fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    /// An index below `len` that differs from `excluded`.
    pub(crate) fn other_index(&mut self, len: usize, excluded: usize) -> usize {
        (excluded + 1 + self.index(len - 1)) % len
    }

    /// The indices below `len` in random order.
    pub(crate) fn shuffled_indices(&mut self, len: usize) -> Vec<usize> {
        let mut remaining: Vec<usize> = (0..len).collect();
        (0..len).map(|_| remaining.swap_remove(self.index(remaining.len()))).collect()
    }
}

/// Mixes a name into a seed, with a polynomial hash.
pub(crate) fn mix_name(seed: u64, name: &str) -> u64 {
    name.bytes().fold(seed, |hash, byte| hash.wrapping_mul(31).wrapping_add(u64::from(byte)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_gives_one_sequence_and_seeds_differ() {
        let first_draws = |seed| -> Vec<u64> {
            let mut rng = Rng::new(seed);
            (0..5).map(|_| rng.below(1000)).collect()
        };
        assert_eq!(first_draws(1), first_draws(1));
        assert_ne!(first_draws(1), first_draws(2));
    }
}

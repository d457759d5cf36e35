//! The replay window, which accepts each counter of a session at most once.

const WORD_BITS: u64 = u64::BITS as u64;
const WORDS: usize = 64;
/// A counter that is this far behind the highest one is rejected, whether or not it was seen.
const WIDTH: u64 = WORD_BITS * WORDS as u64;

/// The counters that were seen among the last [`WIDTH`].
pub(super) struct Window {
    highest: u64,
    /// Counters up to this one are rejected.
    floor: u64,
    /// A ring of bits, indexed by the counter modulo [`WIDTH`].
    seen: [u64; WORDS],
}

impl Window {
    /// A window that accepts only counters above `floor`.
    pub fn above(floor: u64) -> Window {
        Window { highest: floor, floor, seen: [0; WORDS] }
    }

    /// Records a counter. Returns false if it was seen before, or is too old to tell.
    pub fn accept(&mut self, counter: u64) -> bool {
        if counter <= self.floor || counter.saturating_add(WIDTH) <= self.highest {
            return false;
        }
        if counter > self.highest {
            self.advance_to(counter);
        }
        let (word, bit) = position(counter);
        let is_new = self.seen[word] & bit == 0;
        self.seen[word] |= bit;
        is_new
    }

    /// Clears the bits of the counters that enter the window. A jump over the whole window clears each bit once.
    fn advance_to(&mut self, counter: u64) {
        for step in 1..=(counter - self.highest).min(WIDTH) {
            let (word, bit) = position(self.highest.wrapping_add(step));
            self.seen[word] &= !bit;
        }
        self.highest = counter;
    }
}

/// The index of a counter's word in the ring, and the mask of its bit.
fn position(counter: u64) -> (usize, u64) {
    let index = counter % WIDTH;
    ((index / WORD_BITS) as usize, 1 << (index % WORD_BITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_moves_by_any_step() {
        let mut window = Window::above(5);
        assert!(!window.accept(5));
        assert!(window.accept(6) && !window.accept(6));
        assert!(window.accept(10_000) && window.accept(9_000) && !window.accept(9_000));
        assert!(!window.accept(10_000 - WIDTH));
        assert!(window.accept(10_001 - WIDTH));
        assert!(window.accept(u64::MAX) && !window.accept(u64::MAX) && !window.accept(10_001));
    }
}

//! Random choices from a seed.

use std::cell::RefCell;

/// Uses interior mutability, so that one choice can be an argument of another.
pub struct Dice(RefCell<fastrand::Rng>);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(RefCell::new(fastrand::Rng::with_seed(seed)))
    }

    /// Returns a number in `0..limit`.
    pub fn below(&self, limit: usize) -> usize {
        self.0.borrow_mut().u64(..limit as u64) as usize
    }

    /// Returns true with a probability of one in `cases`.
    pub fn one_in(&self, cases: usize) -> bool {
        self.below(cases) == 0
    }

    /// Panics if there are no choices.
    pub fn pick<T: Clone>(&self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// Like `pick`, but returns `None` if there are no choices.
    pub fn try_pick<T: Clone>(&self, choices: impl IntoIterator<Item = T>) -> Option<T> {
        let choices: Vec<T> = choices.into_iter().collect();
        (!choices.is_empty()).then(|| self.pick(&choices))
    }
}

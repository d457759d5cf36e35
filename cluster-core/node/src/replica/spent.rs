//! Histories that nobody needs any more are freed a few at a time.
//!
//! Those of one node are tens of thousands of small pieces in a large cluster. To free them at once takes longer than
//! the loop may stand still; on another thread too, for the allocator then tidies up in the loop's next request.

use super::facts::Facts;
use super::shared::Shared;
use super::status::{History, Status};
use std::collections::btree_map::IntoValues;

const HISTORIES_A_STEP: usize = 64;
/// Of so many nodes at most; what views leave behind faster than it goes is freed at once.
const WAITING_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Spent {
    facts: Vec<Shared<Facts>>,
    histories: IntoValues<String, Shared<History>>,
}

impl Spent {
    /// What `old` has and `new` has not.
    pub fn take(&mut self, old: Status, new: &Status) {
        for (id, part) in old.parts {
            if new.parts.get(&id).is_none_or(|new| !new.facts.is(&part.facts)) {
                self.facts.push(part.facts);
            }
        }
        self.facts.truncate(WAITING_MAX);
    }

    pub fn free_some(&mut self) {
        if self.histories.len() == 0 {
            // What somebody else still holds is his to free.
            let next = std::iter::from_fn(|| self.facts.pop()).find_map(Shared::into_inner);
            self.histories = next.map(|facts| facts.resources.into_values()).unwrap_or_default();
        }
        self.histories.by_ref().take(HISTORIES_A_STEP).for_each(drop);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::status::Part;

    #[test]
    fn the_histories_of_a_fenced_node_go_in_many_steps() {
        let history = Shared::from(History {
            class: "ocf".into(),
            provider: None,
            agent: "Dummy".into(),
            shutdown_lock: None,
            ops: Default::default(),
        });
        let mut part = Part::default();
        part.resources.extend((0..=2 * HISTORIES_A_STEP).map(|n| (n.to_string(), history.clone())));
        let old = Status { parts: [(1, part)].into(), ..Status::default() };
        let mut spent = Spent::default();
        spent.take(old, &Status::default());
        for left in [HISTORIES_A_STEP + 1, 1, 0] {
            spent.free_some();
            assert_eq!(spent.histories.len(), left);
        }
        assert!(history.into_inner().is_some());
    }
}

//! Numbers the recorded results. The numbers give the order within one resource's history.

use super::LocalOperations;

/// The counter starts again after this. Pacemaker's tools take a number from 2^31 on for a pending
/// operation, and the upper half is left to the histories that have a number from before the wrap.
const COUNTER_MAX: u32 = 1 << 30;

impl LocalOperations {
    /// Reserves `count` numbers above all in the resource's history, and returns the first.
    pub(super) fn take_call_ids(&mut self, resource: &str, count: u32) -> u32 {
        let last = if self.call_id >= COUNTER_MAX { 0 } else { self.call_id };
        self.call_id = last + count;
        let ops = self.state.resources.get(resource).into_iter().flat_map(|history| history.ops.values());
        let recorded = ops.flat_map(|op| [Some(op), op.previous.as_deref()]).flatten();
        recorded.map(|op| op.call_id).fold(last, u32::max).saturating_add(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local::keys;
    use crate::testing::{NOT_RUNNING, SUCCESS, SingleNode, action};

    /// A node that has started and monitors `a`, with this value of the counter before that.
    fn monitoring(counter: u32) -> SingleNode {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        single.remembered.insert(keys::CALL_ID.to_owned(), crate::kept::write(&counter));
        let mut single = single.crash(&[]);
        for task in ["start", "monitor 1000"] {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(SUCCESS);
        }
        single
    }

    #[test]
    fn only_recorded_results_take_a_number_and_each_fits_31_bits() {
        for counter in [0, COUNTER_MAX - 2, COUNTER_MAX - 1, (1 << 31) - 2, 1 << 31, u32::MAX] {
            let mut single = monitoring(counter);
            for rc in [SUCCESS, SUCCESS, SUCCESS, NOT_RUNNING] {
                single.advance(1000);
                single.finish_last(rc);
            }
            let call_id = |entry| single.history(entry).unwrap()["call-id"].parse::<i32>().unwrap();
            assert_eq!(call_id("a_last_failure_0"), call_id("a_last_0") + 2, "{counter}");
        }
    }
}

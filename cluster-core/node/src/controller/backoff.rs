//! Delays an operation that has failed on the same node before.
//!
//! The scheduler may repeat it without end: a promotion, a first monitor, or a start with
//! `start-failure-is-fatal=false`. Other nodes and other operations are not delayed.

use crate::NodeId;
use crate::replica::entry::Outcome;
use std::collections::BTreeMap;

/// The delay doubles with each consecutive failure.
const DELAY_FIRST_MS: u64 = 100;
/// The limit is short, because a resource may have to reach its `migration-threshold` before it moves.
const DELAY_MAX_MS: u64 = 5_000;
/// A failure that comes this long after the last retry time starts again with the first delay.
const FORGET_MS: u64 = 60_000;

/// The next permitted attempt of each operation that has failed recently.
#[derive(Default)]
pub(super) struct Backoff(BTreeMap<FailedOperation, Retry>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FailedOperation {
    node: NodeId,
    resource: String,
    key: String,
}

impl FailedOperation {
    fn new(node: NodeId, resource: &str, key: &str) -> FailedOperation {
        FailedOperation { node, resource: resource.to_owned(), key: key.to_owned() }
    }
}

struct Retry {
    delay_ms: u64,
    at: u64,
}

impl Backoff {
    /// A failure starts or doubles the operation's delay, and any other result ends it.
    pub fn record(&mut self, outcome: &Outcome, now: u64) {
        let operation = FailedOperation::new(outcome.node, &outcome.resource.id, &outcome.record.key);
        let last = self.0.remove(&operation).filter(|retry| now < retry.at + FORGET_MS);
        if outcome.blocks_dependents() && outcome.record.has_failed() {
            self.0.retain(|_, retry| now < retry.at + FORGET_MS);
            let delay_ms = last.map_or(DELAY_FIRST_MS, |retry| (2 * retry.delay_ms).min(DELAY_MAX_MS));
            self.0.insert(operation, Retry { delay_ms, at: now + delay_ms });
        }
    }

    /// After a cleanup the administrator expects an attempt at once.
    pub fn reset(&mut self, node: NodeId, resource: &str) {
        self.0.retain(|operation, _| operation.node != node || operation.resource != resource);
    }

    pub fn retry_at(&self, node: NodeId, resource: &str, key: &str) -> Option<u64> {
        self.0.get(&FailedOperation::new(node, resource, key)).map(|retry| retry.at)
    }
}

#[cfg(test)]
mod tests {
    use crate::OpStatus;
    use crate::testing::{SingleNode, action};
    use rhapsody_transition::{Action, ActionId};

    const RESOURCES: &str = "<resources><primitive id='a'/><primitive id='b'/></resources>";

    #[test]
    fn a_failed_notification_is_not_retried_and_blocks_nothing() {
        for status in [OpStatus::Done, OpStatus::Timeout, OpStatus::NotInstalled] {
            let mut single = SingleNode::new(RESOURCES);
            let promote = Action { inputs: vec![ActionId(1)], ..action(2, "promote", "a", "") };
            single.run_transition(vec![action(1, "notify", "a", ""), promote]);
            let notify = single.executing.pop().unwrap();
            single.finish(notify.id, status, 1);
            assert_eq!(single.finish_last(0).task, "promote");
            assert!(single.schedule_request.is_none());
        }
    }

    #[test]
    fn only_the_failing_operation_waits_and_only_until_it_succeeds() {
        let mut single = SingleNode::new(RESOURCES);
        // Enough failures to reach the longest delay.
        for _ in 0..8 {
            single.run_transition(vec![action(1, "promote", "a", "")]);
            single.advance(super::DELAY_MAX_MS);
            single.finish_last(1);
        }
        single.run_transition(vec![action(1, "promote", "a", ""), action(2, "start", "b", "")]);
        assert_eq!(single.finish_last(0).resource.id, "b");
        assert!(single.executing.is_empty());
        single.advance(super::DELAY_MAX_MS);
        single.finish_last(0);
        single.run_transition(vec![action(1, "promote", "a", "")]);
        assert_eq!(single.executing.len(), 1);
    }
}

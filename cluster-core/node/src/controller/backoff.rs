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

/// The delayed operations, by node, resource and operation key.
#[derive(Default)]
pub(super) struct Backoff(BTreeMap<(NodeId, String, String), Retry>);

struct Retry {
    delay_ms: u64,
    at: u64,
}

impl Backoff {
    pub fn record(&mut self, outcome: &Outcome, now: u64) {
        let key = (outcome.node, outcome.resource.id.clone(), outcome.record.key.clone());
        let last = self.0.remove(&key).filter(|retry| now < retry.at + FORGET_MS);
        if outcome.blocks_dependents() && outcome.record.has_failed() {
            self.0.retain(|_, retry| now < retry.at + FORGET_MS);
            let delay_ms = last.map_or(DELAY_FIRST_MS, |retry| (2 * retry.delay_ms).min(DELAY_MAX_MS));
            self.0.insert(key, Retry { delay_ms, at: now + delay_ms });
        }
    }

    /// After a cleanup the administrator expects an attempt at once.
    pub fn reset(&mut self, node: NodeId, resource: &str) {
        self.0.retain(|(failed_on, id, _), _| *failed_on != node || id != resource);
    }

    pub fn retry_at(&self, node: NodeId, resource: &str, key: &str) -> Option<u64> {
        self.0.get(&(node, resource.to_owned(), key.to_owned())).map(|retry| retry.at)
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

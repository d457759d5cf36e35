//! Fail counts and their expiry (Pacemaker Explained, "Failure Counts" and "Failure Response").

use super::{FailCount, Record, Verdict};
use crate::Input;
use crate::config::{Config, INFINITY, NodeIdx, OnFail, ResourceIdx, Values};
use rhapsody_cib::{Score, number};
use rustc_hash::FxHashMap;
use smol_str::SmolStr;

/// The `fail-count-*` and `last-failure-*` attributes of one node, summed up over operations.
#[derive(Default)]
pub(super) struct Counts {
    /// By the id in the attribute's name.
    by_id: FxHashMap<SmolStr, Count>,
    /// By that id without an instance number.
    by_name: FxHashMap<SmolStr, Count>,
}

#[derive(Clone, Copy, Default)]
struct Count {
    failures: i32,
    last: Option<i64>,
}

impl Counts {
    pub fn read(attributes: &Values) -> Counts {
        let mut counts = Counts::default();
        for (name, value) in attributes {
            let (subject, count) = if let Some(subject) = name.strip_prefix("fail-count-") {
                (
                    subject,
                    Count { failures: Score::read(value).map_or(0, |score| score.0.max(0)), last: None },
                )
            } else if let Some(subject) = name.strip_prefix("last-failure-") {
                (subject, Count { failures: 0, last: number::integer(value).filter(|&time| time > 0) })
            } else {
                continue;
            };
            let Some((id, _operation)) = subject.split_once('#') else { continue };
            for (map, key) in [(&mut counts.by_id, id), (&mut counts.by_name, without_instance(id))] {
                let sum = map.entry(key.into()).or_default();
                sum.failures = (sum.failures + count.failures).min(INFINITY);
                sum.last = sum.last.max(count.last);
            }
        }
        counts
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Of one unit. `timeout_s` is 0 where failures do not expire.
    pub fn of(
        &self,
        config: &Config,
        unit: ResourceIdx,
        node: NodeIdx,
        timeout_s: i64,
        now: i64,
    ) -> Option<FailCount> {
        let resource = &config[unit];
        let count =
            if resource.unique { self.by_id.get(&resource.id) } else { self.by_name.get(&resource.name) }?;
        let expired = timeout_s > 0 && count.last.is_some_and(|last| now > last.saturating_add(timeout_s));
        let effective = if expired { 0 } else { count.failures };
        Some(FailCount { node, effective, recorded: count.failures, last_failure: count.last })
    }
}

/// `db` of `db:1`.
pub fn without_instance(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((name, number)) if !number.is_empty() && number.bytes().all(|c| c.is_ascii_digit()) => name,
        _ => id,
    }
}

/// The `failure-timeout` that holds for a history. A failure that blocks the resource waits for a person.
pub(super) fn timeout_s(input: &Input, config: &Config, unit: ResourceIdx, records: &[Record]) -> i64 {
    let resource = &config[unit];
    let blocks = |record: &Record| {
        let (name, interval_ms) = (record.name(input.doc), record.interval_ms.into());
        let element = config.operation(unit, name, interval_ms).and_then(|op| op.element);
        element.is_some_and(|op| input.doc.has_attr(op, "on-fail"))
            && config.on_fail(input, unit, name, interval_ms) == OnFail::Block
    };
    let mut failures = records.iter().filter(|record| record.result == Verdict::Failed);
    if resource.failure_timeout_s > 0 && failures.any(blocks) { 0 } else { resource.failure_timeout_s }
}

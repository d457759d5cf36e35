//! Fail counts and their expiry (Pacemaker Explained, "Failure Counts" and "Failure Response").

use super::{FailCount, Observed, Record, Verdict};
use crate::Input;
use crate::config::{Config, INFINITY, NodeIdx, OnFail, ResourceIdx, Values};
use rhapsody_cib::{Score, number};
use rustc_hash::FxHashMap;
use smol_str::SmolStr;

/// The `fail-count-*` and `last-failure-*` attributes of one node, summed up over operations.
#[derive(Default)]
pub(super) struct FailCounts {
    /// Keyed by the resource id in the attribute's name.
    by_id: FxHashMap<SmolStr, Count>,
    /// Keyed by that id without its instance number.
    by_name: FxHashMap<SmolStr, Count>,
}

#[derive(Clone, Copy, Default)]
struct Count {
    failures: i32,
    last: Option<i64>,
}

impl FailCounts {
    pub fn read(attributes: &Values) -> FailCounts {
        let mut counts = FailCounts::default();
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

    /// Returns the fail count of one primitive. `timeout_s` is 0 if failures do not expire.
    pub fn fail_count(
        &self,
        config: &Config,
        primitive: ResourceIdx,
        node: NodeIdx,
        timeout_s: i64,
        now: i64,
    ) -> Option<FailCount> {
        let resource = &config[primitive];
        let count =
            if resource.unique { self.by_id.get(&resource.id) } else { self.by_name.get(&resource.name) }?;
        let expired = timeout_s > 0 && count.last.is_some_and(|last| now > last.saturating_add(timeout_s));
        let effective = if expired { 0 } else { count.failures };
        Some(FailCount { node, effective, recorded: count.failures, last_failure: count.last })
    }
}

/// Gives each primitive its fail counts. `counts` is indexed by node; `unexpiring` lists where `failure-timeout` does
/// not apply.
pub(super) fn assign_counts(
    config: &Config,
    observed: &mut Observed,
    counts: &[FailCounts],
    unexpiring: &[(ResourceIdx, NodeIdx)],
    now: i64,
) {
    for (node, counts) in config.node_indices().zip(counts).filter(|(_, counts)| !counts.by_id.is_empty()) {
        let timeout_s = |primitive: ResourceIdx| {
            let is_same = |other: ResourceIdx| {
                other == primitive
                    || (!config[primitive].unique && config[other].name == config[primitive].name)
            };
            let never_expires = || unexpiring.iter().any(|&(other, at)| at == node && is_same(other));
            Some(config[primitive].failure_timeout_s)
                .filter(|&seconds| seconds > 0 && !never_expires())
                .unwrap_or(0)
        };
        let count_of = |primitive| counts.fail_count(config, primitive, node, timeout_s(primitive), now);
        for primitive in config.primitives() {
            let mut count = count_of(primitive);
            if let Some(FailCount { effective: 1.., last_failure: Some(last), .. }) = count
                && let seconds @ 1.. = timeout_s(primitive)
            {
                observed.recheck_not_after(Some(last.saturating_add(seconds).max(now + 1)));
            }
            // A failure inside a container counts as one of the container, except in a bundle.
            let contents =
                config[primitive].contents.iter().filter(|_| config.bundle_of(primitive).is_none());
            for inner in contents.filter_map(|&inner| count_of(inner)) {
                let sum =
                    count.get_or_insert(FailCount { node, effective: 0, recorded: 0, last_failure: None });
                sum.effective = (sum.effective + inner.effective).min(INFINITY);
            }
            observed.resources[primitive.index()].fail_counts.extend(count);
        }
    }
}

/// Strips the instance number: `db:1` becomes `db`.
pub fn without_instance(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((name, number)) if !number.is_empty() && number.bytes().all(|c| c.is_ascii_digit()) => name,
        _ => id,
    }
}

/// The `failure-timeout` that holds for a history. A failure that blocks the resource must be cleared manually.
pub(super) fn timeout_s(input: &Input, config: &Config, primitive: ResourceIdx, records: &[Record]) -> i64 {
    let resource = &config[primitive];
    let blocks = |record: &Record| {
        let (name, interval_ms) = (record.name(input.doc), record.interval_ms.into());
        let element = config.operation(primitive, name, interval_ms).and_then(|op| op.element);
        element.is_some_and(|op| input.doc.has_attr(op, "on-fail"))
            && config.on_fail(input, primitive, name, interval_ms) == OnFail::Block
    };
    let mut failures = records.iter().filter(|record| record.result == Verdict::Failed);
    if resource.failure_timeout_s > 0 && failures.any(blocks) { 0 } else { resource.failure_timeout_s }
}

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
    last_failure: Option<i64>,
}

impl Count {
    /// Parses `fail-count-ID#OPERATION` or `last-failure-ID#OPERATION`, and returns the count with the `ID`.
    fn parse<'a>(name: &'a str, value: &str) -> Option<(&'a str, Count)> {
        let (suffix, count) = if let Some(suffix) = name.strip_prefix("fail-count-") {
            let failures = Score::read(value).map_or(0, |score| score.0.max(0));
            (suffix, Count { failures, last_failure: None })
        } else {
            let suffix = name.strip_prefix("last-failure-")?;
            (suffix, Count { failures: 0, last_failure: number::integer(value).filter(|&time| time > 0) })
        };
        let (id, _operation) = suffix.split_once('#')?;
        Some((id, count))
    }

    fn merge(&mut self, other: Count) {
        self.failures = (self.failures + other.failures).min(INFINITY);
        self.last_failure = self.last_failure.max(other.last_failure);
    }
}

impl FailCounts {
    pub fn read(attributes: &Values) -> FailCounts {
        let mut counts = FailCounts::default();
        for (id, count) in attributes.iter().filter_map(|(name, value)| Count::parse(name, value)) {
            counts.by_id.entry(id.into()).or_default().merge(count);
            counts.by_name.entry(without_instance(id).into()).or_default().merge(count);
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
        let expired =
            timeout_s > 0 && count.last_failure.is_some_and(|last| now > last.saturating_add(timeout_s));
        let effective = if expired { 0 } else { count.failures };
        Some(FailCount { node, effective, recorded: count.failures, last_failure: count.last_failure })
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
        let timeout_of = |primitive| timeout_on_node_s(config, unexpiring, primitive, node);
        let count_of = |primitive| counts.fail_count(config, primitive, node, timeout_of(primitive), now);
        for primitive in config.primitives() {
            let mut count = count_of(primitive);
            let expiry = count.and_then(|count| expiry_time(&count, timeout_of(primitive)));
            observed.recheck_not_after(expiry.map(|time| time.max(now + 1)));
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

/// The primitive's `failure-timeout`, or 0 if `unexpiring` lists it, or another instance of its anonymous clone, with
/// this node.
fn timeout_on_node_s(
    config: &Config,
    unexpiring: &[(ResourceIdx, NodeIdx)],
    primitive: ResourceIdx,
    node: NodeIdx,
) -> i64 {
    let resource = &config[primitive];
    let applies = |&(listed, listed_node): &(ResourceIdx, NodeIdx)| {
        listed_node == node
            && (listed == primitive || (!resource.unique && config[listed].name == resource.name))
    };
    if resource.failure_timeout_s > 0 && !unexpiring.iter().any(applies) {
        resource.failure_timeout_s
    } else {
        0
    }
}

/// The time at which a fail count that is still in effect expires, if it ever does.
fn expiry_time(count: &FailCount, timeout_s: i64) -> Option<i64> {
    let last_failure = count.last_failure?;
    (count.effective > 0 && timeout_s > 0).then(|| last_failure.saturating_add(timeout_s))
}

/// Strips the instance number: `db:1` becomes `db`.
pub fn without_instance(id: &str) -> &str {
    let before_digits = id.trim_end_matches(|c: char| c.is_ascii_digit());
    match before_digits.strip_suffix(':') {
        Some(name) if before_digits.len() < id.len() => name,
        _ => id,
    }
}

/// The `failure-timeout` that holds for a history. It is 0 after a failure with an explicit `on-fail=block`, which must
/// be cleared manually.
pub(super) fn effective_timeout_s(
    input: &Input,
    config: &Config,
    primitive: ResourceIdx,
    records: &[Record],
) -> i64 {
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

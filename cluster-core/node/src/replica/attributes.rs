//! Transient node attributes with a meaning for the core: dampened values and fail counts.

use super::Replicated;
use super::entry::{Entry, Outcome};
use super::status::NodeState;
use crate::NodeId;
use crate::coverage::cover;
use crate::ocf::{ExecStatus, OcfCode, Task};
use rhapsody_protocol::PRIVATE;

/// The prefix of a dampened attribute. The value is the delay in milliseconds, then `=VALUE` unless it is a deletion.
pub(crate) const DAMPENED: &str = "#held-";

/// Splits the value of a dampened attribute into the delay and the pending value.
pub(crate) fn parse_dampened(encoded: &str) -> (u64, Option<&str>) {
    let (delay, value) =
        encoded.split_once('=').map_or((encoded, None), |(delay, value)| (delay, Some(value)));
    (delay.parse().unwrap_or(0), value)
}

impl NodeState {
    pub(crate) fn dampened(&self, name: &str) -> Option<(u64, Option<&str>)> {
        self.attributes.get(&format!("{DAMPENED}{name}")).map(|encoded| parse_dampened(encoded))
    }

    /// The value that was set last, even if it has not reached the CIB.
    pub(crate) fn latest(&self, name: &str) -> Option<&str> {
        self.dampened(name).map_or(self.attributes.get(name).map(String::as_str), |(_, value)| value)
    }

    /// The attributes that change when one is set with this delay.
    pub(crate) fn changes(
        &self,
        name: &str,
        value: Option<&str>,
        delay_ms: u64,
    ) -> Vec<(String, Option<String>)> {
        let written = self.attributes.get(name).map(String::as_str);
        let is_private =
            delay_ms == PRIVATE || self.dampened(name).is_some_and(|(delay, _)| delay == PRIVATE);
        let (in_cib, dampened) = match value {
            Some(value) if is_private => (written, Some(format!("{PRIVATE}={value}"))),
            _ if is_private || delay_ms == 0 || value == written => (value, None),
            Some(value) => (written, Some(format!("{delay_ms}={value}"))),
            None => (written, Some(delay_ms.to_string())),
        };
        let updates = [(name.to_owned(), in_cib.map(str::to_owned)), (format!("{DAMPENED}{name}"), dampened)];
        updates.into_iter().filter(|(name, value)| self.attributes.get(name) != value.as_ref()).collect()
    }
}

impl Replicated<'_> {
    /// The fail count and last-failure attributes after this result. `start_is_fatal` overrides
    /// `start-failure-is-fatal`, and `before` looks up an attribute's current value.
    pub fn fail_count_updates<'a>(
        &self,
        outcome: &Outcome,
        start_is_fatal: Option<bool>,
        before: impl Fn(&str) -> Option<&'a String>,
    ) -> Vec<(String, String)> {
        let record = &outcome.record;
        let is_counted = record.interval_ms > 0
            || matches!(
                record.task,
                Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::ReportedFailure
            );
        // A degraded result is shown as a failure, but the resource is running in the expected role.
        let is_only_degraded = record.status == ExecStatus::Done
            && matches!(
                (record.rc, record.expected()),
                (OcfCode::Degraded, OcfCode::Success)
                    | (OcfCode::DegradedPromoted, OcfCode::Success | OcfCode::Promoted)
            );
        if !outcome.failed
            || is_only_degraded
            || !is_counted
            || !outcome.recorded
            || record.status == ExecStatus::Cancelled
        {
            cover!(FailedMigrationNotCounted, outcome.failed && record.task.is_migration());
            return Vec::new();
        }
        // A stop whose failure is recorded is never retried.
        if outcome.answers && record.task != Task::Stop && self.is_provisional(&outcome.resource.id) {
            return Vec::new();
        }
        let suffix = format!("{}#{}_{}", outcome.resource.id, record.task, record.interval_ms);
        let name = format!("fail-count-{suffix}");
        let start_is_fatal =
            || start_is_fatal.unwrap_or_else(|| self.options().flag("start-failure-is-fatal"));
        let fatal = record.task == Task::Stop || (record.task == Task::Start && start_is_fatal());
        let count = match before(&name).map_or("0", String::as_str) {
            before if fatal || before == "INFINITY" => "INFINITY".to_owned(),
            before => before.parse::<u64>().unwrap_or(0).saturating_add(1).to_string(),
        };
        // `last-failure` is the end of the operation. With its start, one that hangs for longer than its
        // `failure-timeout` would never count.
        vec![(name, count), (format!("last-failure-{suffix}"), self.wall_s().to_string())]
    }

    /// The entries that clear a resource's failures on a node: all, or those of one operation (`monitor_10000`).
    pub fn clear_failures(&self, node: NodeId, resource: &str, operation: Option<&str>) -> Vec<Entry> {
        let Some(state) = self.state_of(node) else { return Vec::new() };
        state
            .attributes
            .keys()
            .filter(|name| {
                let rest = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
                let Some((rsc, op)) = rest.and_then(|r| r.rsplit_once('#')) else { return false };
                let base = rsc.split_once(':').map_or(rsc, |(base, _)| base);
                (rsc == resource || base == resource) && operation.is_none_or(|o| o == op)
            })
            .map(|name| Entry::Attribute { node, name: name.clone(), value: None })
            .collect()
    }
}

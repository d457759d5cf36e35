//! Decides which failures to keep in node attributes before a retry clears them, and which of those have ended.

use super::Retry;
use rhapsody_cib::Cib;
use rhapsody_status::retried::{self, Record};
use rhapsody_status::{Failure, Status};

/// The records that the CIB lacks, or has in an older form.
#[derive(Default)]
pub(super) struct Changes {
    /// Each with the id of its service.
    pub missing: Vec<(String, Record)>,
    pub ended: Vec<Record>,
}

pub(super) fn changes(cib: &Cib, now: i64, retries: &[Retry]) -> Changes {
    let records = retried::records(cib);
    if records.is_empty() && retries.is_empty() {
        return Changes::default();
    }
    let status = Status::new(cib, now);
    let outages = retried::all(cib, &status);
    let mut missing = Vec::new();
    for Retry { service, clearings, .. } in retries {
        let failures = clearings.iter().filter_map(|clearing| {
            let is_cleared = |it: &&Failure| {
                it.resource() == clearing.resource
                    && it.node == clearing.node
                    && clearing.operation.is_none_or(|task| task == it.task)
            };
            status.failures.iter().filter(is_cleared).max_by_key(|it| it.last_rc_change)
        });
        let failures =
            Vec::from_iter(failures.filter(|it| retried::is_in_outage(cib, &status, it.resource())));
        let known = outages.iter().find(|outage| outage.service == *service).map(|outage| outage.since);
        let since = known.or_else(|| first_time(&status, &failures)).unwrap_or(now);
        let wanted = failures.into_iter().map(|failure| Record::new(cib, failure, since));
        missing.extend(wanted.filter(|it| !records.contains(it)).map(|it| (service.clone(), it)));
    }
    let has_ended = |record: &Record| {
        !outages.iter().any(|outage| outage.resource == record.resource)
            && !missing.iter().any(|(_, new)| (&new.node, &new.resource) == (&record.node, &record.resource))
    };
    let ended = records.into_iter().filter(has_ended).collect();
    Changes { missing, ended }
}

/// When the outage began. A failure that is older than a recurring monitor belongs to an earlier one, because the
/// resource has run in between.
fn first_time(status: &Status, failures: &[&Failure]) -> Option<i64> {
    let last_run = |id: &str| {
        let histories = status.node_history.iter().flat_map(|node| &node.resources).filter(|it| it.id == id);
        let monitors = histories.flat_map(|it| &it.operations).filter(|it| it.interval_ms > 0);
        monitors.filter_map(|it| it.last_rc_change).max()
    };
    let recent = failures.iter().filter(|it| it.last_rc_change >= last_run(it.resource()));
    let first = recent.filter_map(|it| it.last_rc_change).min();
    first.or_else(|| failures.iter().filter_map(|it| last_run(it.resource())).max())
}

#[cfg(test)]
mod tests;

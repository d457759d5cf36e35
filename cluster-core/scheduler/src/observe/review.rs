//! Revises the verdicts of a history before it is replayed, according to the configuration and the current time.

use super::record::execution;
use super::replay::Subject;
use super::{ChoreKind, FailCount, Record, Verdict, rc};
use crate::config::Task;

/// Corrects the verdicts that depend on the primitive and not only on the entry.
pub(super) fn correct_verdicts(subject: Subject, records: &mut [Record]) {
    let Subject { input, config, primitive, .. } = subject;
    let is_unmanaged = !config[primitive].managed;
    let is_in_replica = config[primitive].instance.is_some() && config.bundle_of(primitive).is_some();
    for record in records {
        record.result = match record.result {
            // An administrator may stop a resource that the cluster does not manage.
            Verdict::Failed
                if is_unmanaged && record.rc == rc::NOT_RUNNING && record.has_exited(input.doc) =>
            {
                Verdict::Done
            }
            // A missing agent usually just rules out the node. The replicas of a bundle share one image, so the agent
            // is missing in all of them, and that counts as a failure.
            Verdict::Unavailable if is_in_replica => Verdict::Failed,
            verdict => verdict,
        };
    }
}

/// Marks the failures that are older than `timeout_s` (the `failure-timeout`) as expired, and returns the cleanups
/// that they need.
///
/// `count` is the primitive's fail count on this node. While its effective value is above 0, the latest failure is
/// still recent, and the older ones do not expire either.
pub(super) fn expire_failures(
    subject: Subject,
    records: &mut [Record],
    timeout_s: i64,
    count: Option<FailCount>,
) -> Vec<ChoreKind> {
    if count.is_some_and(|count| count.effective > 0) {
        return Vec::new();
    }
    let has_fail_count = count.is_some_and(|count| count.recorded > 0);
    let has_reconnect_interval = subject.config[subject.primitive].reconnect_interval_ms > 0;
    let node = &subject.nodes[subject.node.index()];
    let node_is_up = node.online && !node.is_unclean();

    let mut cleanups = Vec::new();
    for record in records.iter_mut().filter(|record| may_expire(subject, record, timeout_s)) {
        if has_fail_count || (has_reconnect_interval && record.is_last_failure) {
            push_unique(&mut cleanups, ChoreKind::ClearFailures);
        }
        // A missing agent does not reappear over time, so this failure does not expire.
        let lacks_agent = record.result == Verdict::Failed
            && record.execution(subject.input.doc) == execution::NOT_INSTALLED;
        if record.counts_as_failure() && !lacks_agent {
            record.result = Verdict::Expired;
            if record.interval_ms > 0 && node_is_up {
                push_unique(&mut cleanups, ChoreKind::RestartMonitor { interval_ms: record.interval_ms });
            }
        }
    }
    cleanups
}

/// Whether `timeout_s` has passed since the entry, and no fencing has to come first.
fn may_expire(subject: Subject, record: &Record, timeout_s: i64) -> bool {
    let has_timed_out = record.time != 0 && subject.input.now >= record.time.saturating_add(timeout_s);
    let is_recurring_monitor = record.task == Task::Monitor && record.interval_ms > 0;
    has_timed_out && !(is_recurring_monitor && awaits_fencing(subject))
}

/// Whether the primitive is a remote connection with a `reconnect_interval` whose node is still to be fenced. The
/// failure of its monitor is the reason for that fencing, so it must not expire first.
fn awaits_fencing(subject: Subject) -> bool {
    let resource = &subject.config[subject.primitive];
    resource.reconnect_interval_ms > 0
        && subject.config.settings.fencing
        && resource.connects.is_some_and(|node| !subject.nodes[node.index()].was_fenced)
}

fn push_unique(cleanups: &mut Vec<ChoreKind>, cleanup: ChoreKind) {
    if !cleanups.contains(&cleanup) {
        cleanups.push(cleanup);
    }
}

//! Saves state for the next node process, and recovers after a crash.

use super::recurring::{Recurring, RecurringKey};
use super::{Context, Job, LocalOperations, Purpose, SHUTDOWN_ATTRIBUTE, keys, started};
use crate::coverage::cover;
use crate::ocf::{OcfCode, Task};
use crate::replica::status::History;
use crate::{Executed, OpStatus, OperationId, Start, kept};
use rhapsody_protocol::EventData;

impl LocalOperations {
    pub(super) fn remember_call_id(&self, cx: &mut Context) {
        cx.remember(keys::CALL_ID, Some(kept::write(&self.call_id)));
    }

    /// Saves a resource's history as one value, so that deleting it leaves nothing behind.
    pub(super) fn remember_history(&self, cx: &mut Context, resource: &str) {
        cx.remember(keys::history(resource), self.state.resources.get(resource).map(kept::write));
    }

    /// Saves a recurring operation, or deletes the saved one if it has ended.
    pub(super) fn remember_recurring(&self, cx: &mut Context, key: &RecurringKey) {
        cx.remember(keys::recurring(key), self.recurring.get(key).map(kept::write));
    }

    pub(super) fn remember_job(&self, cx: &mut Context, job: &Job) {
        cx.remember(keys::job(job.id), Some(kept::write(job)));
    }

    /// Must come after the result is saved. A process that dies earlier then determines the result again.
    pub(super) fn forget_job(&self, cx: &mut Context, id: OperationId) {
        cx.remember(keys::job(id), None);
    }

    pub(super) fn remember_attribute(&self, cx: &mut Context, name: &str, value: Option<&str>) {
        cx.remember(keys::attribute(name), value.map(|text| text.as_bytes().to_vec()));
    }

    /// Loads the state that the previous process has saved, and resolves the jobs that it left unfinished.
    pub fn restore(&mut self, cx: &mut Context, start: &Start) {
        for (key, value) in &start.remembered {
            self.restore_value(key, value, cx.now.mono_ms);
        }
        self.restore_claims(cx);
        self.restore_jobs(cx, start);
        if !start.remembered.is_empty() {
            let adopted = self.running.len();
            cx.event(
                format!("{adopted} running operations were adopted"),
                EventData::Adopted { operations: adopted },
            );
        }
    }

    /// Loads one saved value other than a job. Unreadable values, and the keys of other components, are skipped.
    fn restore_value(&mut self, key: &str, value: &[u8], now: u64) {
        if key == keys::CALL_ID {
            self.call_id = kept::read(value).unwrap_or(0);
        } else if let Some(name) = key.strip_prefix(keys::ATTRIBUTE_PREFIX) {
            // A shutdown request applies only to the incarnation that received it.
            if name != SHUTDOWN_ATTRIBUTE {
                let text = String::from_utf8_lossy(value).into_owned();
                self.state.set_attribute(name, Some(&text));
            }
        } else if let Some(resource) = key.strip_prefix(keys::HISTORY_PREFIX)
            && let Some(history) = kept::read::<History>(value)
        {
            self.state.resources.insert(resource.to_owned(), history.into());
        } else if let Some(resource) = key.strip_prefix(started::KEY_PREFIX)
            && let Some(parameters) = kept::read(value)
        {
            cover!(StartParametersRestored);
            self.started.insert(resource.to_owned(), parameters);
        } else if key.starts_with(keys::RECURRING_PREFIX)
            && let Some(mut recurring) = kept::read::<Recurring>(value)
        {
            // Not every run is saved, so a time in the past may mean a missed run. Waiting for another interval would
            // let repeated crashes put it off for ever. A fence device's monitor does wait, or it could delay a fencing.
            let may_run_now = recurring.intent.resource.class != "stonith";
            let saved_due = recurring.due.filter(|at| *at > now || may_run_now);
            recurring.due = Some(saved_due.map_or(now + recurring.intent.interval_ms, |at| at.max(now + 1)));
            self.recurring.insert(RecurringKey::for_intent(&recurring.intent), recurring);
        }
    }

    /// Adopts the saved jobs that the executor still has, and resolves the others.
    fn restore_jobs(&mut self, cx: &mut Context, start: &Start) {
        let mut jobs = saved_jobs(start);
        self.last_operation = jobs.iter().map(|job| job.id).fold(start.next_operation, OperationId::max);
        let is_replaced = |job: &&Job| jobs.iter().any(|later| later.replaces(job));
        let replaced: Vec<OperationId> = jobs.iter().filter(is_replaced).map(|job| job.id).collect();
        // Running jobs are restored first, so that nothing is started beside them. The executor will report their
        // results.
        for job in jobs.extract_if(.., |job| start.running.contains(&job.id)) {
            self.running.insert(job.id, job);
        }
        for job in jobs {
            let id = job.id;
            if !replaced.contains(&id) {
                self.resolve_interrupted(cx, job);
            }
            self.forget_job(cx, id);
        }
    }

    /// Ends a job of the previous process for which the executor will report no result.
    fn resolve_interrupted(&mut self, cx: &mut Context, job: Job) {
        match job.purpose {
            // The restored recurring operation runs again when it is due.
            Purpose::Repeat => {}
            Purpose::Ordered if !job.executed => {
                self.report_not_executed(cx, &job, "the node process was restarted")
            }
            Purpose::Ordered | Purpose::Verification => self.verify_by_probe(cx, job),
        }
    }

    /// Queues a probe to determine the job's lost result.
    pub(super) fn verify_by_probe(&mut self, cx: &mut Context, job: Job) {
        // A repeated second probe must not erase what the first one found.
        let probe = Job {
            first_probe: job.first_probe,
            ..self.new_job(cx, job.intent, Purpose::Verification, job.before)
        };
        self.enqueue(cx, probe);
    }

    /// Derives the lost result from the state that the probe has found.
    pub(super) fn handle_verification(&mut self, cx: &mut Context, job: Job, executed: &Executed) {
        let rc = executed.code();
        let has_succeeded = match job.intent.task {
            Task::Start | Task::Demote | Task::MigrateFrom => rc == Some(OcfCode::Success),
            Task::ReloadAgent | Task::Reload => rc.is_some_and(OcfCode::is_active),
            Task::Promote => rc == Some(OcfCode::Promoted),
            Task::Stop | Task::MigrateTo => rc == Some(OcfCode::NotRunning),
            // For a monitor, the probe's result is the lost result.
            Task::Monitor => return self.finish(cx, &job, executed),
            // Notifications and similar operations leave no state that a probe could check.
            _ => true,
        };
        let is_idempotent = matches!(job.intent.task, Task::Stop | Task::Demote);
        let probe_has_exit_code = rc.is_some() && executed.rc >= 0;
        if !has_succeeded && is_idempotent && probe_has_exit_code {
            // Repeat the operation for the same intent.
            let retry = self.new_job(cx, job.intent, Purpose::Ordered, job.before);
            self.enqueue(cx, retry);
        } else {
            let result = if has_succeeded { OcfCode::Success } else { OcfCode::Error };
            self.finish(
                cx,
                &job,
                &Executed { rc: result.into(), status: OpStatus::Done, ..executed.clone() },
            );
        }
    }
}

/// The jobs that the previous process has saved, oldest first.
fn saved_jobs(start: &Start) -> Vec<Job> {
    let saved = start.remembered.iter().filter(|(key, _)| key.starts_with(keys::JOB_PREFIX));
    let mut jobs: Vec<Job> = saved.filter_map(|(_, value)| kept::read(value)).collect();
    jobs.sort_by_key(|job| job.id);
    jobs
}

#[cfg(test)]
mod tests {
    use crate::testing::{SingleNode, action};

    #[test]
    fn a_crash_during_recovery_does_not_repeat_the_verification() {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        single.run_transition(vec![action(1, "start", "a", "")]);
        let lost = format!("job/{}", single.executing[0].id);
        let saved = single.remembered[&lost].clone();
        let mut second = single.crash(&[]);
        let probe = second.executing[0].id;
        // The process dies after it has started the probe, and before it has deleted the job of the start.
        second.remembered.insert(lost.clone(), saved);
        let third = second.crash(&[probe]);
        assert!(third.executing.is_empty() && !third.remembered.contains_key(&lost));
        assert_eq!(third.remembered.keys().filter(|key| key.starts_with("job/")).count(), 1);
    }

    #[test]
    fn a_crash_does_not_put_off_the_next_monitor() {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        for task in ["start", "monitor 10000"] {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(0);
        }
        single.advance(10_000);
        single.finish_last(0);
        single.advance(9000);
        let mut second = single.crash(&[]);
        second.advance(1000);
        assert!(second.executing.iter().any(|operation| operation.interval_ms == 10_000));
    }

    #[test]
    fn resent_reload_keeps_the_monitors() {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        for task in ["promote", "monitor 10000"] {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(0);
        }
        // A reload has ended during a view change, and is recorded as the promotion.
        single.local(|local, cx| {
            let history = local.state.resources.get_mut("a").unwrap();
            history.ops.get_mut("last_0").unwrap().digest = "reloaded".to_owned();
            local.resend_own_status(cx);
        });
        single.advance(1);
        assert_eq!(single.history("a_last_0").unwrap()["op-digest"], "reloaded");
        assert!(single.history("a_monitor_10000").is_some());
    }
}

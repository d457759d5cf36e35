//! Turns the executor's reports into history entries.

use super::{Context, Job, LocalOperations, Purpose, Reads, stderr};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::apply::{pending_record, record_outcome};
use crate::replica::entry::{Entry, Intent, Outcome};
use crate::replica::status::OpRecord;
use crate::{Executed, OpStatus};
use rhapsody_cib::secrets;

impl LocalOperations {
    pub fn handle_executed(&mut self, cx: &mut Context, mut executed: Executed) {
        let Some(mut job) = self.running.remove(&executed.id) else { return };
        if planted!(cx.config, ForgetsJobsFirst) {
            self.forget_job(cx, executed.id);
        }
        let intent = job.intent.clone();
        self.resolve_second_probe(cx, &mut job, &mut executed);
        if job.lacks_unfencing
            && (executed.code().is_some_and(OcfCode::is_error) || executed.status == OpStatus::Timeout)
        {
            (executed.status, executed.rc) = (OpStatus::Done, OcfCode::NotRunning.into());
            cover!(BlindProbeErrorIgnored);
            executed.exit_reason = "it cannot be probed before this node is unfenced".to_owned();
        }
        let is_retried = self.queue_second_probe(cx, &mut job, &executed)
            || self.retry_if_agent_is_missing(cx, &job, &mut executed);
        match job.purpose {
            _ if is_retried => {}
            Purpose::Ordered if executed.status == OpStatus::Lost => self.verify_by_probe(cx, job),
            Purpose::Verification => self.handle_verification(cx, job, &executed),
            Purpose::Repeat if job.is_restart() => self.on_restart_step(cx, &job, &executed),
            Purpose::Repeat => self.on_recurring_result(cx, &job, &executed),
            Purpose::Ordered => self.finish(cx, &job, &executed),
        }
        self.forget_job(cx, executed.id);
        self.run_queue(cx, intent.resource.id.clone());
        if !self.state.resources.contains_key(&intent.resource.id) {
            // The resource may have been deleted while the operation ran.
            self.probe_removed(cx);
        }
    }

    /// Records the result of an intent and submits it.
    pub(super) fn finish(&mut self, cx: &mut Context, job: &Job, executed: &Executed) {
        if executed.status == OpStatus::NotExecuted {
            self.report_not_executed(cx, job, &executed.exit_reason);
            return;
        }
        let mut outcome = self.outcome_of(cx, job, executed, true);
        outcome.recorded &= !self.is_overtaken(&job.intent) && !self.is_forgotten(job);
        self.update_start_parameters(cx, job, &outcome);
        if job.intent.task == Task::Stop && !planted!(cx.config, IgnoresInFlight) {
            // A DC that did not know of this stop may have started a monitor meanwhile.
            self.drop_recurring_of(cx, &job.intent.resource.id);
        }
        if job.intent.interval_ms > 0 {
            self.on_first_result(cx, &job.intent, &outcome);
        }
        self.publish_outcome(cx, outcome);
    }

    /// Whether another operation is queued behind this probe. The probe's result would overwrite that one's pending
    /// entry, and hide it from a new DC.
    fn is_overtaken(&self, intent: &Intent) -> bool {
        let last =
            self.state.resources.get(&intent.resource.id).and_then(|history| history.ops.get("last_0"));
        intent.task == Task::Monitor
            && intent.interval_ms == 0
            && last.is_some_and(|op| op.is_pending() && op.task != Task::Monitor)
    }

    /// Whether a refresh has cancelled this monitor during its first run. Recording the result would suppress the
    /// probe, and show a monitor that does not run.
    fn is_forgotten(&self, job: &Job) -> bool {
        let Intent { resource, task, interval_ms, .. } = &job.intent;
        let history = self.state.resources.get(&resource.id);
        let is_listed = history.is_some_and(|history| history.ops.contains_key(&task.slot(*interval_ms)));
        *interval_ms > 0 && !is_listed && !self.is_current_monitor(job)
    }

    /// Builds the outcome of a job, and assigns its `call-id`. `is_requested` is true for the result of an intent, and
    /// false for a later run of a recurring operation.
    pub(super) fn outcome_of(
        &mut self,
        cx: &Reads,
        job: &Job,
        executed: &Executed,
        is_requested: bool,
    ) -> Outcome {
        self.call_id += 1;
        let (status, rc) = match executed.status {
            OpStatus::Done => (ExecStatus::Done, executed.rc.into()),
            OpStatus::Cancelled => (ExecStatus::Cancelled, OcfCode::Error),
            OpStatus::Timeout => (ExecStatus::Timeout, OcfCode::Error),
            OpStatus::NotInstalled => (ExecStatus::NotInstalled, OcfCode::NotInstalled),
            OpStatus::NotExecuted | OpStatus::Lost => (ExecStatus::Error, OcfCode::Error),
        };
        let intent = &job.intent;
        let failed = status != ExecStatus::Done || rc != intent.target_rc().into();
        let intent_as_started = self.intent_as_started(job);
        let compared = intent_as_started.as_ref().unwrap_or(intent);
        let (restart, secure) = self.digests(compared);
        let started_at = job.queued_wall_s + i64::try_from(executed.queue_ms / 1000).unwrap_or(0);
        let mut record = OpRecord {
            call_id: self.call_id,
            rc,
            status,
            last_rc_change: started_at,
            exec_ms: executed.exec_ms,
            queue_ms: executed.queue_ms,
            digest: compared.digest.clone(),
            restart,
            secure,
            // Scrubbed here, because it goes into the status, the journal and reports.
            exit_reason: secrets::scrub_given(executed.exit_reason.clone(), &intent.params),
            ..pending_record(intent)
        };
        if record.has_failed() {
            record.stderr = stderr::excerpt(&executed.stderr, &intent.params);
        }
        Outcome {
            node: cx.me(),
            incarnation: cx.config.incarnation,
            resource: intent.resource.clone(),
            record,
            failed,
            recorded: intent.recorded,
            answers: is_requested,
        }
    }

    pub(super) fn publish_outcome(&mut self, cx: &mut Context, outcome: Outcome) {
        cx.output(cx.operation_event(&outcome));
        if outcome.recorded {
            record_outcome(&mut self.state, &outcome);
            // Saved first, so that a crash cannot cause a call id to be reused.
            self.remember_call_id(cx);
            self.precount_failure(cx, &outcome);
            self.remember_history(cx, &outcome.resource.id);
            self.settle_arrival(cx, &outcome);
        }
        if let Some(stop) = self.mode.local_stop() {
            stop.on_outcome(&outcome);
        }
        cx.submit(Entry::Outcome(Box::new(outcome)));
    }

    /// Reports that the job was not executed, and restores the history entry that its pending record had replaced.
    pub(super) fn report_not_executed(&mut self, cx: &mut Context, job: &Job, why: &str) {
        self.refused += 1;
        let intent = &job.intent;
        let slot = intent.task.slot(intent.interval_ms);
        if intent.interval_ms > 0 && self.is_current_monitor(job) {
            self.drop_recurring(cx, &intent.resource.id, &intent.key);
        }
        // The job was queued behind another operation, whose result has replaced the entry.
        let current = self.state.resources.get(&intent.resource.id).and_then(|h| h.ops.get(&slot));
        let is_overwritten = job.before.as_ref().is_some_and(OpRecord::is_pending)
            && !current.is_some_and(OpRecord::is_pending);
        if intent.recorded && !is_overwritten {
            // The result of an overtaken probe was dropped, so the resource must be probed again.
            match job.before.as_ref().filter(|before| !before.is_pending() || before.task != Task::Monitor) {
                Some(before) => {
                    self.state.record(&intent.resource, before.clone(), false);
                    let outcome = Outcome {
                        node: cx.me(),
                        incarnation: cx.config.incarnation,
                        resource: intent.resource.clone(),
                        record: before.clone(),
                        failed: false,
                        recorded: true,
                        answers: false,
                    };
                    cx.submit(Entry::Outcome(Box::new(outcome)));
                }
                None => {
                    self.state.forget(&intent.resource.id, Some(&slot));
                    cx.submit(Entry::Forget {
                        node: cx.me(),
                        resource: intent.resource.id.clone(),
                        slot: Some(slot.clone()),
                        transition_key: None,
                    });
                }
            }
            self.remember_history(cx, &intent.resource.id);
        }
        let executed = Executed::synthetic(job.id, OpStatus::NotExecuted, OcfCode::Error, why);
        let mut outcome = self.outcome_of(cx, job, &executed, true);
        outcome.recorded = false;
        if let Some(stop) = self.mode.local_stop() {
            stop.on_outcome(&outcome);
        }
        cx.submit(Entry::Outcome(Box::new(outcome)));
    }

    /// Saves the fail count locally, in case the DC is lost before it counts the failure.
    fn precount_failure(&mut self, cx: &mut Context, outcome: &Outcome) {
        let current_value = |name: &str| self.uncounted.get(name).or(self.state.attributes.get(name));
        for (name, value) in cx.fail_count_updates(outcome, cx.start_failure_is_fatal, current_value) {
            self.remember_attribute(cx, &name, Some(&value));
            self.uncounted.insert(name, value);
        }
    }
}

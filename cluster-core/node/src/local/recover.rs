//! Saves state for the next node process, and recovers after a crash.

use super::recurring::Recurring;
use super::{Context, Job, LocalOperations, Purpose};
use crate::coverage::cover;
use crate::ocf::{OcfCode, Task};
use crate::replica::status::History;
use crate::{Executed, OpStatus, OperationId, Start, kept};
use rhapsody_protocol::EventData;

impl Job {
    /// Whether this job continues `earlier`. Both may exist after a crash, because a verification, and the operation
    /// that follows it, are saved before the job that they continue is deleted.
    fn replaces(&self, earlier: &Job) -> bool {
        self.id > earlier.id
            && (self.purpose == Purpose::Verification || earlier.purpose == Purpose::Verification)
            && self.purpose != Purpose::Repeat
            && self.intent.key == earlier.intent.key
            && self.intent.transition_key == earlier.intent.transition_key
    }
}

impl LocalOperations {
    pub(super) fn remember_call_id(&mut self, cx: &mut Context) {
        let value = Some(kept::write(&self.call_id));
        cx.remember("call-id", value);
    }

    /// Saves a resource's history as one value, so that deleting it leaves nothing behind.
    pub(super) fn remember_history(&mut self, cx: &mut Context, resource: &str) {
        let value = self.state.resources.get(resource).map(kept::write);
        cx.remember(format!("history/{resource}"), value);
    }

    pub(super) fn remember_recurring(&mut self, cx: &mut Context, key: &(String, String)) {
        let value = self.recurring.get(key).map(kept::write);
        cx.remember(format!("recurring/{}/{}", key.0, key.1), value);
    }

    pub(super) fn remember_job(&mut self, cx: &mut Context, job: &Job) {
        cx.remember(format!("job/{}", job.id), Some(kept::write(job)));
    }

    /// Must come after the result is saved. A process that dies earlier then determines the result again.
    pub(super) fn forget_job(&mut self, cx: &mut Context, id: OperationId) {
        cx.remember(format!("job/{id}"), None);
    }

    pub(super) fn remember_attribute(&mut self, cx: &mut Context, name: &str, value: Option<&str>) {
        let value = value.map(|v| v.as_bytes().to_vec());
        cx.remember(format!("attribute/{name}"), value);
    }

    /// Loads the state that the previous process has saved, and resolves the jobs that it left unfinished.
    pub fn restore(&mut self, cx: &mut Context, start: &Start) {
        self.next_operation = start.next_operation;
        let mut jobs: Vec<Job> = Vec::new();
        for (key, value) in &start.remembered {
            if key == "call-id" {
                self.call_id = kept::read(value).unwrap_or(0);
            } else if let Some(name) = key.strip_prefix("attribute/") {
                // A shutdown request applies only to the incarnation that received it.
                if name != "shutdown" {
                    let text = String::from_utf8_lossy(value).into_owned();
                    self.state.set_attribute(name, Some(&text));
                }
            } else if let Some(resource) = key.strip_prefix("history/") {
                if let Some(history) = kept::read::<History>(value) {
                    self.state.resources.insert(resource.to_owned(), history.into());
                }
            } else if let Some(resource) = key.strip_prefix(super::started::KEY) {
                if let Some(started) = kept::read(value) {
                    cover!(StartParametersRestored);
                    self.started.insert(resource.to_owned(), started);
                }
            } else if key.starts_with("recurring/") {
                if let Some(mut recurring) = kept::read::<Recurring>(value) {
                    let saved_due = recurring.due.filter(|at| *at > cx.now.mono_ms);
                    recurring.due = saved_due.or(Some(cx.now.mono_ms + recurring.intent.interval_ms));
                    let key = (recurring.intent.resource.id.clone(), recurring.intent.key.clone());
                    self.recurring.insert(key, recurring);
                }
            } else if key.starts_with("job/")
                && let Some(job) = kept::read::<Job>(value)
            {
                jobs.push(job);
            }
        }
        jobs.sort_by_key(|job| job.id);
        self.next_operation = jobs.iter().map(|job| job.id).fold(self.next_operation, OperationId::max);
        let replaced: Vec<OperationId> = jobs
            .iter()
            .filter(|job| jobs.iter().any(|later| later.replaces(job)))
            .map(|job| job.id)
            .collect();
        // Running jobs are restored first, so that nothing is started beside them. The executor will report their
        // results.
        self.running
            .extend(jobs.extract_if(.., |job| start.running.contains(&job.id)).map(|job| (job.id, job)));
        for job in jobs {
            let id = job.id;
            let status = if job.executed { OpStatus::Lost } else { OpStatus::NotExecuted };
            let executed = Executed::synthetic(id, status, OcfCode::Error, "the node process was restarted");
            match job.purpose {
                _ if replaced.contains(&id) => {}
                Purpose::Repeat => {}
                Purpose::Ordered if job.executed => self.verify_by_probe(cx, job),
                Purpose::Verification => self.verify_by_probe(cx, job),
                Purpose::Ordered => self.finish(cx, &job, &executed),
            }
            self.forget_job(cx, id);
        }
        if !start.remembered.is_empty() {
            let adopted = self.running.len();
            cx.event(
                format!("{adopted} running operations were adopted"),
                EventData::Adopted { operations: adopted },
            );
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
            Task::Monitor => {
                self.finish(cx, &job, executed);
                return;
            }
            // Notifications and similar operations leave no state that a probe could check.
            _ => true,
        };
        let result = if has_succeeded { OcfCode::Success } else { OcfCode::Error };
        let recovered = Executed { rc: result.into(), status: OpStatus::Done, ..executed.clone() };
        let is_idempotent = matches!(job.intent.task, Task::Stop | Task::Demote);
        if !has_succeeded && is_idempotent && rc.is_some() && executed.rc >= 0 {
            // Repeat the operation for the same intent.
            let retry = self.new_job(cx, job.intent, Purpose::Ordered, job.before);
            self.enqueue(cx, retry);
            return;
        }
        self.finish(cx, &job, &recovered);
    }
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

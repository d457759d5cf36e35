//! The last checks before an agent is called, and the report of a job that is not executed.

use super::recurring::RecurringKey;
use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::ocf::{LAST_FAILURE_SLOT, OcfCode, Task};
use crate::replica::entry::{Entry, Outcome};
use crate::replica::status::{NodeState, OpRecord};
use crate::{Executed, OpStatus};

const QUORUM_LOST: &str = "quorum was lost";

impl LocalOperations {
    /// Why the job must not run now that its turn has come.
    pub(super) fn refusal(&self, cx: &Reads, job: &Job) -> Option<&'static str> {
        if job.purpose != Purpose::Ordered {
            return None;
        }
        let intent = &job.intent;
        let is_managed = matches!(self.mode, Mode::Managed);
        if job.begins_recurring() && !self.is_current_monitor(job) {
            return Some("the role to monitor changed while it was queued");
        }
        if job.begins_recurring() && !is_managed && !planted!(MonitorsDuringLocalStop) {
            cover!(MonitorRefusedWithoutQuorum);
            // The DC does not know which resources this node is stopping by itself.
            return Some(QUORUM_LOST);
        }
        let changes_state = intent.recorded && intent.task != Task::Monitor;
        if changes_state && is_managed && self.is_newly_blocked(cx, &intent.resource.id) {
            return Some("a monitor with on-fail=block has failed meanwhile");
        }
        // The order has crossed a local stop. Its success would be recorded as if the resource ran.
        let is_stopped =
            || self.state.resources.get(&intent.resource.id).is_some_and(|it| it.ends_with_stop());
        if (intent.task.is_reload() || intent.task == Task::Promote) && is_stopped() {
            return Some("the resource was stopped meanwhile");
        }
        let activates =
            matches!(intent.task, Task::Start | Task::Promote | Task::MigrateFrom | Task::MigrateTo);
        if !activates {
            return None;
        }
        activation_refusal(cx, job)
    }

    /// Whether a monitor with `on-fail=block` has failed, and the DC has scheduled without that result.
    fn is_newly_blocked(&self, cx: &Reads, resource: &str) -> bool {
        let Some(failure) = last_failure(&self.state, resource) else { return false };
        let sequenced = cx.state_of(cx.me()).and_then(|state| last_failure(state, resource));
        if sequenced
            .is_some_and(|sequenced| sequenced.key == failure.key && sequenced.call_id == failure.call_id)
        {
            return false;
        }
        let monitor = self.recurring.get(&RecurringKey::new(resource, &failure.key));
        let on_fail = monitor.and_then(|monitor| monitor.intent.params.get("CRM_meta_on_fail"));
        on_fail.is_some_and(|on_fail| on_fail.eq_ignore_ascii_case("block"))
    }

    /// Reports that the job was not executed, and undoes what its intent has changed here.
    pub(super) fn report_not_executed(&mut self, cx: &mut Context, job: &Job, why: &str) {
        self.refused += 1;
        let intent = &job.intent;
        if intent.interval_ms > 0 && self.is_current_monitor(job) {
            self.drop_recurring(cx, &RecurringKey::for_intent(intent));
        }
        // The job was queued behind another operation, whose result has replaced the entry.
        let is_overwritten = job.before.as_ref().is_some_and(OpRecord::is_pending)
            && !self.record_in_slot_of(intent).is_some_and(OpRecord::is_pending);
        if intent.recorded && !is_overwritten {
            self.undo_pending_record(cx, job);
        }
        let executed = Executed::synthetic(job.id, OpStatus::NotExecuted, OcfCode::Error, why);
        let outcome = Outcome { recorded: false, answers: true, ..self.new_outcome(cx, job, &executed) };
        self.submit_outcome(cx, outcome);
    }

    /// Restores the history entry that the job's pending record has replaced, here and in the view's copy.
    fn undo_pending_record(&mut self, cx: &mut Context, job: &Job) {
        let (intent, node) = (&job.intent, cx.me());
        // The result of an overtaken probe was dropped, so the resource must be probed again.
        let is_overtaken_probe = |record: &OpRecord| record.is_pending() && record.task == Task::Monitor;
        if let Some(before) = job.before.as_ref().filter(|before| !is_overtaken_probe(before)) {
            self.state.record(&intent.resource, before.clone(), false);
            let outcome = Outcome {
                node,
                incarnation: cx.config.incarnation,
                resource: intent.resource.clone(),
                record: before.clone(),
                failed: false,
                recorded: true,
                answers: false,
            };
            cx.submit(Entry::Outcome(Box::new(outcome)));
        } else {
            let (resource, slot) = (intent.resource.id.clone(), intent.task.slot(intent.interval_ms));
            self.state.forget(&resource, Some(&slot));
            cx.submit(Entry::Forget { node, resource, slot: Some(slot), transition_key: None });
        }
        self.remember_history(cx, &intent.resource.id);
    }
}

/// A resource is activated only in an installed view, for this incarnation, and if quorum was not lost since (invariant
/// S5 in `docs/internals/protocol.md`).
fn activation_refusal(cx: &Reads, job: &Job) -> Option<&'static str> {
    let is_from_earlier_view = job.queued_at < cx.installed_at();
    if job.intent.incarnation != cx.config.incarnation {
        Some("requested in an earlier incarnation")
    } else if cx.view().is_none() {
        Some("no view is installed")
    } else if cx.quorum_lost() || (is_from_earlier_view && !cx.may_decide()) {
        Some(QUORUM_LOST)
    } else {
        None
    }
}

fn last_failure<'a>(state: &'a NodeState, resource: &str) -> Option<&'a OpRecord> {
    state.resources.get(resource)?.ops.get(LAST_FAILURE_SLOT)
}

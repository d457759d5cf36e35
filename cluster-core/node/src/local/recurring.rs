//! Recurring monitors. Only a changed result is reported to the cluster.

use super::early_monitor::Trigger;
use super::restart::{self, Restart};
use super::{Context, Job, LocalOperations, Purpose, Reads};
use crate::bugs::planted;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Entry, Intent, Outcome};
use crate::{Executed, OpStatus};
use serde::{Deserialize, Serialize};

/// The first interval of a systemd unit's monitor. A unit is active as soon as its process exists. Pacemaker delays
/// every start by this time and checks again; here the monitor does that, so nothing waits.
const RECHECK_MS: u64 = 2000;
/// A fence device's monitor that is overdue by more than this is postponed by the same time. It is about the silence
/// after which a peer's power check queries the device.
const STALL_MS: u64 = 350;
/// The least time between two records of a monitor that differ only in the exit reason. Each one makes the DC schedule
/// again.
const REASON_PAUSE_MS: u64 = 60_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Recurring {
    pub intent: Intent,
    /// When its next regular run is; `None` while it runs or waits in the queue.
    pub due: Option<u64>,
    /// The status and exit code that were last reported to the cluster; `None` before the first result.
    pub last: Option<(ExecStatus, OcfCode)>,
    #[serde(skip)]
    pub trigger: Option<Trigger>,
    /// During an early run: its event, and when the regular run is due.
    #[serde(skip)]
    cause: Option<(String, u64)>,
    #[serde(skip)]
    pub restart: Option<Restart>,
    /// Before this time, no result is recorded only for its exit reason.
    #[serde(skip)]
    next_reason_at: u64,
}

impl Recurring {
    fn next_run(&self) -> Option<u64> {
        self.due.map(|at| self.trigger.as_ref().map_or(at, |trigger| trigger.at.min(at)))
    }
}

impl LocalOperations {
    pub(super) fn add_recurring(&mut self, cx: &mut Context, intent: &Intent) {
        let key = (intent.resource.id.clone(), intent.key.clone());
        let recurring = Recurring {
            intent: intent.clone(),
            due: None,
            last: None,
            trigger: None,
            cause: None,
            restart: None,
            next_reason_at: 0,
        };
        self.recurring.insert(key.clone(), recurring);
        self.remember_recurring(cx, &key);
    }

    pub(super) fn drop_recurring(&mut self, cx: &mut Context, resource: &str, key: &str) {
        let key = (resource.to_owned(), key.to_owned());
        if self.recurring.remove(&key).is_some() && !planted!(cx.config, KeepsMonitors) {
            cx.remember(format!("recurring/{}/{}", key.0, key.1), None);
        }
    }

    /// A change of role ends the monitors of the old one.
    pub(super) fn drop_recurring_of(&mut self, cx: &mut Context, resource: &str) {
        let keys: Vec<String> =
            self.recurring.keys().filter(|(id, _)| id == resource).map(|(_, key)| key.clone()).collect();
        for key in keys {
            self.drop_recurring(cx, resource, &key);
        }
    }

    /// Records the result of a recurring operation's first run, and schedules the second.
    pub(super) fn on_first_result(&mut self, cx: &mut Context, intent: &Intent, outcome: &Outcome) {
        let now = cx.now.mono_ms;
        let key = (intent.resource.id.clone(), intent.key.clone());
        if let Some(recurring) = self.recurring.get_mut(&key) {
            recurring.last = Some((outcome.record.status, outcome.record.rc));
            let recheck_ms = if intent.resource.class == "systemd" { RECHECK_MS } else { u64::MAX };
            let wait =
                Some(intent.delay_ms()).filter(|ms| *ms > 0).unwrap_or(intent.interval_ms.min(recheck_ms));
            recurring.due = Some(now.saturating_add(wait));
            self.remember_recurring(cx, &key);
        }
    }

    /// A monitor with a `start-delay` is confirmed at once, so that neither a transition nor a stop waits for it.
    /// Pacemaker does the same for delays above five minutes.
    pub(super) fn confirm_delayed_monitor(&mut self, cx: &mut Context, job: &Job) {
        self.finish(cx, job, &Executed::synthetic(job.id, OpStatus::Done, job.intent.target_rc().into(), ""));
        self.forget_job(cx, job.id);
    }

    /// False if the monitor was cancelled or replaced while the job waited.
    pub(super) fn is_current_monitor(&self, job: &Job) -> bool {
        let key = (job.intent.resource.id.clone(), job.intent.key.clone());
        let recurring = self.recurring.get(&key);
        recurring.is_some_and(|r| r.intent.transition_key == job.intent.transition_key)
    }

    /// Schedules the next run, and reports the result if it differs from the last one.
    pub(super) fn on_recurring_result(&mut self, cx: &mut Context, job: &Job, executed: &Executed) {
        let now = cx.now.mono_ms;
        let key = (job.intent.resource.id.clone(), job.intent.key.clone());
        if !self.is_current_monitor(job) {
            return;
        }
        let Some(recurring) = self.recurring.get_mut(&key) else { return };
        let (last, cause) = (recurring.last, recurring.cause.take());
        recurring.due =
            Some(cause.as_ref().map_or(now + job.intent.interval_ms, |(_, regular_at)| *regular_at));
        if matches!(executed.status, OpStatus::NotExecuted | OpStatus::Lost | OpStatus::Cancelled) {
            return;
        }
        let restart = if cause.is_none() { recurring.restart.take() } else { None };
        let executed = match &restart {
            Some(Restart::Incomplete(early)) if executed.code() == Some(OcfCode::Success) => early,
            _ => executed,
        };
        let outcome = self.outcome_of(cx, job, executed, false);
        let result = Some((outcome.record.status, outcome.record.rc));
        // Events without an effect, such as the exit of an agent's helper process, are not logged.
        if result == last {
            return self.record_reason(cx, &key, outcome);
        }
        match cause {
            Some((cause, _)) if outcome.failed => {
                return self.on_early_failure(cx, job, executed, &outcome, &cause);
            }
            Some((cause, _)) => {
                restart::log(cx, job, &cause, &format!("the monitor of {} ran early: {cause}", key.0))
            }
            None => {}
        }
        if let Some(recurring) = self.recurring.get_mut(&key) {
            recurring.last = result;
        }
        // In this order, a crash between the two reports the result twice rather than never.
        self.publish_outcome(cx, outcome);
        self.remember_recurring(cx, &key);
    }

    /// Records a successful monitor that has begun or ceased to give an exit reason, which `cluster check` shows. A
    /// change of the text alone is not recorded, because it may contain a number that differs in each run.
    fn record_reason(&mut self, cx: &mut Context, key: &(String, String), outcome: Outcome) {
        let (now, record) = (cx.now.mono_ms, &outcome.record);
        let Some(history) = self.state.resources.get(&key.0) else { return };
        let Some(recorded_op) = history.ops.get(&record.task.slot(record.interval_ms)) else { return };
        if outcome.failed
            || !outcome.recorded
            || recorded_op.exit_reason.is_empty() == record.exit_reason.is_empty()
        {
            return;
        }
        // A newer success would hide a later failure or operation from the scheduler.
        let is_settled = history.ops.values().all(|op| {
            !op.is_pending()
                && (op.call_id <= recorded_op.call_id || (op.interval_ms > 0 && !op.has_failed()))
        });
        if let Some(recurring) =
            self.recurring.get_mut(key).filter(|monitor| is_settled && now >= monitor.next_reason_at)
        {
            recurring.next_reason_at = now.saturating_add(REASON_PAUSE_MS);
            self.publish_outcome(cx, outcome);
        }
    }

    /// Runs the monitor early. The daemon also begins to watch the service's new process with it.
    pub(super) fn monitor_soon(&mut self, cx: &Reads, key: &(String, String), reason: &str) {
        if let Some(recurring) = self.recurring.get_mut(key) {
            recurring.trigger = Some(Trigger { at: cx.now.mono_ms, reason: reason.to_owned() });
        }
    }

    /// Ends a monitor and erases its history entry.
    pub(super) fn cancel_recurring(&mut self, cx: &mut Context, intent: &Intent) {
        let resource = intent.resource.id.clone();
        let task = intent.params.get("CRM_meta_operation").map_or(Task::Monitor, |name| name.as_str().into());
        let key = format!("{resource}_{task}_{}", intent.interval_ms);
        self.drop_recurring(cx, &resource, &key);
        // Also under the instance's name, which some histories use.
        self.drop_recurring(cx, &resource, &intent.key);
        let name = task.slot(intent.interval_ms);
        self.state.forget(&resource, Some(&name));
        self.remember_history(cx, &resource);
        let node = cx.me();
        let forget = Entry::Forget {
            node,
            resource,
            slot: Some(name),
            transition_key: Some(intent.transition_key.clone()),
        };
        cx.submit(forget);
    }

    /// Queues the recurring operations that are due, and runs the other timers of the local operations.
    pub fn tick(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let due: Vec<_> = self
            .recurring
            .iter()
            .filter(|(_, r)| r.next_run().is_some_and(|at| now >= at))
            .map(|(key, _)| key.clone())
            .collect();
        for key in due {
            let Some(recurring) = self.recurring.get_mut(&key) else { continue };
            // A peer that misses this node's heartbeats may be asking the device, without a permit from here.
            let was_stalled = recurring.due.is_some_and(|at| now > at + STALL_MS);
            if recurring.intent.resource.class == "stonith" && (was_stalled || !cx.net().silent.is_empty()) {
                recurring.due = Some(now + STALL_MS);
                continue;
            }
            let regular_at = recurring.due.take().filter(|at| now < *at);
            recurring.cause = recurring.trigger.take().map(|trigger| trigger.reason).zip(regular_at);
            let intent = recurring.intent.clone();
            let job = self.new_job(cx, intent, Purpose::Repeat, None);
            self.enqueue(cx, job);
        }
        let delay_ended: Vec<String> =
            self.delays().filter(|(_, at)| now >= *at).map(|(id, _)| id.clone()).collect();
        delay_ended.into_iter().for_each(|id| self.run_queue(cx, id));
        self.tick_strays(cx);
        self.tick_local_stop(cx);
        self.tick_permits(cx);
    }

    pub fn deadline(&self, cx: &Reads) -> Option<u64> {
        let delays = self.delays().map(|(_, at)| at);
        let delays =
            delays.chain(self.strays.values().map(|stray| stray.at)).filter(|at| *at > cx.now.mono_ms);
        self.recurring
            .values()
            .filter_map(Recurring::next_run)
            .chain(delays)
            .chain(self.self_fence_deadline())
            .chain(self.permits_deadline())
            .min()
    }
}

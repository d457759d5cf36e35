//! Runs the operations of each resource one at a time, and makes the last checks before an agent is called.

use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::coverage::cover;
use crate::ocf::Task;
use crate::replica::entry::Intent;
use crate::replica::status::NodeState;
use crate::resources::base;
use crate::{Operation, Output};

impl Job {
    pub(super) fn is_probe(&self) -> bool {
        self.intent.task == Task::Monitor && self.intent.interval_ms == 0
    }

    /// When the job's `start-delay` or retry delay ends. Later jobs queue behind it. Recurring operations have their
    /// own timer.
    pub(super) fn delayed_until(&self) -> Option<u64> {
        let can_be_delayed = self.purpose == Purpose::Ordered && self.intent.interval_ms == 0;
        let delay = Some(self.intent.delay_ms()).filter(|ms| can_be_delayed && *ms > 0);
        self.retry_at.or(delay.map(|ms| self.queued_at.saturating_add(ms)))
    }
}

impl LocalOperations {
    /// Resources whose next operation waits only for its `start-delay`, and until when.
    pub(super) fn delays(&self) -> impl Iterator<Item = (&String, u64)> {
        let delayed =
            self.queues.iter().filter_map(|(id, queue)| Some((id, queue.front()?.delayed_until()?)));
        delayed.filter(|(id, _)| !self.has_running_job(id))
    }

    /// Saves the job for the next node process, and queues it.
    pub(super) fn enqueue(&mut self, cx: &mut Context, job: Job) {
        self.remember_job(cx, &job);
        self.enqueue_saved(cx, job);
    }

    /// Queues a job that the caller has saved already, and runs it if it is next.
    pub(super) fn enqueue_saved(&mut self, cx: &mut Context, job: Job) {
        let resource = job.intent.resource.id.clone();
        self.queues.entry(resource.clone()).or_default().push_back(job);
        self.run_queue(cx, resource);
    }

    /// A notification is not in the history, so the DC repeats one that is late. If the original is still the
    /// resource's last job, that job takes over the new transition key, and this returns true.
    pub(super) fn merge_repeated_notification(&mut self, cx: &mut Context, intent: &Intent) -> bool {
        if intent.task != Task::Notify {
            return false;
        }
        let id = &intent.resource.id;
        let running = self.running.values_mut().filter(|job| job.intent.resource.id == *id);
        let last = running
            .chain(self.queues.get_mut(id).into_iter().flatten())
            .rfind(|job| job.purpose != Purpose::Repeat);
        let Some(job) = last.filter(|job| job.intent.key == intent.key && job.intent.params == intent.params)
        else {
            return false;
        };
        job.intent.transition_key.clone_from(&intent.transition_key);
        let job = job.clone();
        self.remember_job(cx, &job);
        true
    }

    /// Whether a monitor with `on-fail=block` has failed, and the DC has scheduled without that result.
    fn is_newly_blocked(&self, cx: &Reads, resource: &str) -> bool {
        let last_failure = |state: &NodeState| {
            let record = state.resources.get(resource)?.ops.get("last_failure_0")?;
            Some((record.key.clone(), record.call_id))
        };
        let unsequenced = last_failure(&self.state).filter(|local_failure| {
            cx.state_of(cx.me()).and_then(last_failure).as_ref() != Some(local_failure)
        });
        let monitor = unsequenced.and_then(|(key, _)| self.recurring.get(&(resource.to_owned(), key)));
        monitor
            .and_then(|monitor| monitor.intent.params.get("CRM_meta_on_fail"))
            .is_some_and(|on_fail| on_fail.eq_ignore_ascii_case("block"))
    }

    pub(super) fn has_running_job(&self, resource: &str) -> bool {
        self.running.values().any(|job| job.intent.resource.id == resource)
    }

    /// Starts the resource's next job, unless one is running or the next has to wait. Obsolete jobs are dropped.
    pub(super) fn run_queue(&mut self, cx: &mut Context, resource: String) {
        while !self.has_running_job(&resource) {
            let Some(queue) = self.queues.get_mut(&resource) else { return };
            let Some(job) = queue.pop_front() else {
                self.queues.remove(&resource);
                return;
            };
            let is_restart_forbidden = job.is_restart() && !self.may_activate(cx, &resource);
            if job.purpose == Purpose::Repeat && (is_restart_forbidden || !self.is_current_monitor(&job)) {
                self.forget_job(cx, job.id);
                continue;
            }
            if let Err(why) = self.may_execute(cx, &job) {
                self.report_not_executed(cx, &job, &why);
                self.forget_job(cx, job.id);
                continue;
            }
            if job.delayed_until().is_some_and(|at| cx.now.mono_ms < at)
                || cx.awaits_target(&job)
                || cx.awaits_device(&job)
                || self.awaits_permit(cx, &job)
            {
                cover!(MigrationAwaitsTarget, cx.awaits_target(&job));
                return self.queues.entry(resource).or_default().push_front(job);
            }
            if job.purpose == Purpose::Ordered && job.intent.interval_ms > 0 && job.intent.delay_ms() > 0 {
                self.confirm_delayed_monitor(cx, &job);
                continue;
            }
            self.execute(cx, job);
        }
    }

    /// Reports obsolete queued operations as not executed.
    pub(super) fn cancel_queued(
        &mut self,
        cx: &mut Context,
        why: &str,
        is_obsolete: impl Fn(&Reads, &Job) -> bool,
    ) {
        let waiting = self.queues.values().flatten();
        let jobs: Vec<Job> = waiting.filter(|job| is_obsolete(cx, job)).cloned().collect();
        for job in &jobs {
            if let Some(queue) = self.queues.get_mut(&job.intent.resource.id) {
                queue.retain(|other| other.id != job.id);
            }
            self.report_not_executed(cx, job, why);
            self.forget_job(cx, job.id);
        }
        for job in jobs {
            self.run_queue(cx, job.intent.resource.id);
        }
    }

    /// The last check before the agent runs; the error is the reason for refusing the job. A resource is activated only
    /// in an installed view, for this incarnation, and if quorum was not lost since (invariant S5 in
    /// `docs/internals/protocol.md`).
    fn may_execute(&self, cx: &Reads, job: &Job) -> Result<(), String> {
        if job.intent.interval_ms > 0 && job.purpose == Purpose::Ordered && !self.is_current_monitor(job) {
            return Err("the role to monitor changed while it was queued".to_owned());
        }
        let starts_monitor = job.intent.interval_ms > 0 && job.purpose == Purpose::Ordered;
        if starts_monitor && !matches!(self.mode, Mode::Managed) {
            cover!(MonitorRefusedWithoutQuorum);
            // The DC does not know which resources this node is stopping by itself.
            return Err("quorum was lost".to_owned());
        }
        let changes_state =
            job.purpose == Purpose::Ordered && job.intent.recorded && job.intent.task != Task::Monitor;
        if changes_state
            && matches!(self.mode, Mode::Managed)
            && self.is_newly_blocked(cx, &job.intent.resource.id)
        {
            return Err("a monitor with on-fail=block has failed meanwhile".to_owned());
        }
        let activates =
            matches!(job.intent.task, Task::Start | Task::Promote | Task::MigrateFrom | Task::MigrateTo);
        if !activates || job.purpose != Purpose::Ordered {
            return Ok(());
        }
        if job.intent.incarnation != cx.config.incarnation {
            return Err("requested in an earlier incarnation".to_owned());
        }
        if cx.view().is_none() {
            return Err("no view is installed".to_owned());
        }
        let has_waited = job.queued_at < cx.installed_at();
        if cx.quorum_lost() || (has_waited && !cx.may_decide()) {
            return Err("quorum was lost".to_owned());
        }
        Ok(())
    }

    fn execute(&mut self, cx: &mut Context, mut job: Job) {
        job.executed = true;
        self.apply_start_parameters(cx, &mut job);
        self.remember_job(cx, &job);
        let intent = &job.intent;
        let (task, interval_ms) = match job.purpose {
            Purpose::Verification => (Task::Monitor, 0),
            _ => (intent.task.clone(), intent.interval_ms),
        };
        if matches!(task, Task::Stop | Task::Demote | Task::Promote | Task::MigrateTo) && !job.is_restart() {
            // The operation ends the role that the recurring monitors check.
            let resource = intent.resource.id.clone();
            self.drop_recurring_of(cx, &resource);
        }
        let intent = &job.intent;
        let view = cx.last_view().map_or(0, |v| v.id.counter);
        let node = cx.name(cx.me());
        if job.purpose != Purpose::Repeat {
            cx.output(cx.operation_start_event(view, intent, &task, interval_ms));
        }
        let operation = Operation {
            id: job.id,
            resource: intent.resource.clone(),
            task: task.to_string(),
            interval_ms,
            timeout_ms: intent.timeout_ms,
            params: intent.params.clone(),
            node,
            incarnation: cx.config.incarnation,
            view,
            exec_before_ms: cx.now.mono_ms + cx.token_ms(),
        };
        self.running.insert(job.id, job);
        cx.output(Output::Execute(Box::new(operation)));
    }

    /// A fencing call or a permit has ended, so the operations that waited for it may run.
    pub fn resume_queues(&mut self, cx: &mut Context, resource: &str) {
        for id in self.queues.keys().filter(|id| base(id) == resource).cloned().collect::<Vec<_>>() {
            self.run_queue(cx, id);
        }
    }
}

impl Reads<'_> {
    /// Whether a monitor has to wait for fencing. Calls that only wait count too, so that fencing goes first.
    fn awaits_device(&self, job: &Job) -> bool {
        let Some(id) = monitored_device(job) else { return false };
        let calls = self.fence_calls.iter().filter(|device| **device == id).count();
        calls > 0 && self.own_device(id).is_some_and(|device| calls >= device.limit())
    }
}

/// The device of a recurring monitor. Starts do not count: the transition that fences a node also starts the devices
/// that ran there, and waiting for that would make fencing miss its time slot in a fence race.
pub(super) fn monitored_device(job: &Job) -> Option<&str> {
    let resource = &job.intent.resource;
    (resource.class == "stonith" && job.intent.interval_ms > 0).then(|| base(&resource.id))
}

//! Runs the operations of each resource one at a time, and makes the last checks before an agent is called.

use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::coverage::cover;
use crate::fencing::{UNFENCED, UNFENCING_FAILED, devices};
use crate::ocf::Task;
use crate::replica::entry::Intent;
use crate::replica::status::NodeState;
use crate::resources::base;
use crate::{Cib, Operation, Output};
use rhapsody_cib::nvpair;
use rhapsody_transition::ActionResource;

impl Job {
    pub(super) fn is_probe(&self) -> bool {
        self.intent.task == Task::Monitor && self.intent.interval_ms == 0
    }

    /// When its `start-delay` ends. Later operations queue behind it. Recurring operations have their own timer.
    pub(super) fn delayed_until(&self) -> Option<u64> {
        let waits = self.purpose == Purpose::Ordered && self.intent.interval_ms == 0;
        let delay = Some(self.intent.delay_ms()).filter(|ms| waits && *ms > 0);
        self.retry_at.or(delay.map(|ms| self.queued_at.saturating_add(ms)))
    }
}

impl LocalOperations {
    /// Resources whose next operation waits only for its `start-delay`, and until when.
    pub(super) fn delays(&self) -> impl Iterator<Item = (&String, u64)> {
        let next = self.queues.iter().filter_map(|(id, queue)| Some((id, queue.front()?.delayed_until()?)));
        next.filter(|(id, _)| !self.busy(id))
    }

    pub(super) fn enqueue(&mut self, cx: &mut Context, job: Job) {
        self.remember_job(cx, &job);
        self.enqueue_remembered(cx, job);
    }

    pub(super) fn enqueue_remembered(&mut self, cx: &mut Context, job: Job) {
        let key = job.intent.resource.id.clone();
        self.queues.entry(key.clone()).or_default().push_back(job);
        self.run_queue(cx, key);
    }

    /// A notification is not in the history, so the DC repeats one that is late. Returns true if the first one is still
    /// the resource's last operation; its result then answers the new request.
    pub(super) fn joins_notification(&mut self, cx: &mut Context, intent: &Intent) -> bool {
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
        let failure = |state: &NodeState| {
            let record = state.resources.get(resource)?.ops.get("last_failure_0")?;
            Some((record.key.clone(), record.call_id))
        };
        let unknown =
            failure(&self.state).filter(|own| cx.state_of(cx.me()).and_then(failure).as_ref() != Some(own));
        let monitor = unknown.and_then(|(key, _)| self.recurring.get(&(resource.to_owned(), key)));
        monitor
            .and_then(|monitor| monitor.intent.params.get("CRM_meta_on_fail"))
            .is_some_and(|on_fail| on_fail.eq_ignore_ascii_case("block"))
    }

    pub(super) fn busy(&self, key: &str) -> bool {
        self.running.values().any(|j| j.intent.resource.id == key)
    }

    pub(super) fn run_queue(&mut self, cx: &mut Context, key: String) {
        while !self.busy(&key) {
            let Some(queue) = self.queues.get_mut(&key) else { return };
            let Some(job) = queue.pop_front() else {
                self.queues.remove(&key);
                return;
            };
            let is_barred = job.is_restart() && !self.may_activate(cx, &key);
            if job.purpose == Purpose::Repeat && (is_barred || !self.is_current_monitor(&job)) {
                self.forget_job(cx, job.id);
                continue;
            }
            if let Err(why) = self.may_execute(cx, &job) {
                self.undo(cx, &job, &why);
                self.forget_job(cx, job.id);
                continue;
            }
            if job.delayed_until().is_some_and(|at| cx.now.mono_ms < at)
                || cx.awaits_target(&job)
                || cx.awaits_device(&job)
                || self.awaits_permit(cx, &job)
            {
                cover!(MigrationAwaitsTarget, cx.awaits_target(&job));
                return self.queues.entry(key).or_default().push_front(job);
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
        obsolete: impl Fn(&Reads, &Job) -> bool,
    ) {
        let waiting = self.queues.values().flatten();
        let jobs: Vec<Job> = waiting.filter(|job| obsolete(cx, job)).cloned().collect();
        for job in &jobs {
            if let Some(queue) = self.queues.get_mut(&job.intent.resource.id) {
                queue.retain(|other| other.id != job.id);
            }
            self.undo(cx, job, why);
            self.forget_job(cx, job.id);
        }
        for job in jobs {
            self.run_queue(cx, job.intent.resource.id);
        }
    }

    /// S5: a resource is activated only in an installed view, for this incarnation, and if quorum was not lost since.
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
        let changes =
            job.purpose == Purpose::Ordered && job.intent.recorded && job.intent.task != Task::Monitor;
        if changes && matches!(self.mode, Mode::Managed) && self.is_newly_blocked(cx, &job.intent.resource.id)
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

    /// Whether the resource needs an unfencing that has failed on this node, and was not started here.
    pub(super) fn probes_blind(&self, cx: &Reads, resource: &ActionResource) -> bool {
        let has = |name| self.state.attributes.contains_key(name);
        has(UNFENCING_FAILED)
            && !has(UNFENCED)
            && resource.class != "stonith"
            && !self.started.contains_key(&resource.id)
            && needs_unfencing(cx.cib(), &resource.id)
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

/// `requires=unfencing` is the default with an unfencing device. Any setting that may override it counts.
fn needs_unfencing(cib: &Cib, id: &str) -> bool {
    let id = Some(base(id));
    let mut all = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
    let Some(resource) = all.find(|e| cib.attr(*e, "id") == id) else { return false };
    let parents = std::iter::successors(Some(resource), |e| cib.parent(*e));
    let defaults = cib.configuration().and_then(|all| cib.children_named(all, "rsc_defaults").next());
    let owners = parents.chain([devices::kind(cib, resource)]).chain(defaults);
    let blocks = owners.flat_map(|owner| cib.children_named(owner, "meta_attributes"));
    blocks.filter_map(|block| nvpair::get(cib, block, "requires")).all(|value| value == "unfencing")
}

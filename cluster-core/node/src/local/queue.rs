//! One operation of a resource at a time, and the last check before it runs.

use super::{Job, Purpose};
use crate::{Bug, Node, Operation, Output};

impl Job {
    /// When its `start-delay` is over. What is ordered after it waits with it; a recurring operation has its own time.
    pub(super) fn delayed_until(&self) -> Option<u64> {
        let waits = self.purpose == Purpose::Ordered && self.intent.interval_ms == 0;
        Some(self.intent.delay_ms()).filter(|ms| waits && *ms > 0).map(|ms| self.queued_at.saturating_add(ms))
    }
}

impl Node {
    /// The resources whose next operation only waits for a time, with that.
    pub(super) fn delays(&self) -> impl Iterator<Item = (&String, u64)> {
        let next =
            self.local.queues.iter().filter_map(|(id, queue)| Some((id, queue.front()?.delayed_until()?)));
        next.filter(|(id, _)| !self.busy(id))
    }

    pub(crate) fn enqueue(&mut self, job: Job) {
        self.remember_job(&job);
        self.enqueue_remembered(job);
    }

    pub(super) fn enqueue_remembered(&mut self, job: Job) {
        let key = job.intent.resource.id.clone();
        self.local.queues.entry(key.clone()).or_default().push_back(job);
        self.run_queue(key);
    }

    fn busy(&self, key: &str) -> bool {
        self.local.running.values().any(|j| j.intent.resource.id == key)
    }

    pub(crate) fn run_queue(&mut self, key: String) {
        while !self.busy(&key) {
            let Some(queue) = self.local.queues.get_mut(&key) else { return };
            let Some(job) = queue.pop_front() else {
                self.local.queues.remove(&key);
                return;
            };
            if job.purpose == Purpose::Repeat && !self.is_asked_for(&job) {
                self.forget_job(job.id);
                continue;
            }
            if let Err(why) = self.may_execute(&job) {
                self.undo(&job, &why);
                self.forget_job(job.id);
                continue;
            }
            if job.delayed_until().is_some_and(|at| self.now.mono_ms < at)
                || self.awaits_target(&job)
                || self.awaits_device(&job)
            {
                return self.local.queues.entry(key).or_default().push_front(job);
            }
            if job.purpose == Purpose::Ordered && job.intent.interval_ms > 0 && job.intent.delay_ms() > 0 {
                self.begin_later(&job);
                continue;
            }
            self.execute(job);
        }
    }

    /// Orders that wait, and are `vain` by now, are answered as not executed.
    pub(super) fn give_up_waiting(&mut self, why: &str, vain: impl Fn(&Node, &Job) -> bool) {
        let waiting = self.local.queues.values().flatten();
        let jobs: Vec<Job> = waiting.filter(|job| vain(self, job)).cloned().collect();
        for job in &jobs {
            if let Some(queue) = self.local.queues.get_mut(&job.intent.resource.id) {
                queue.retain(|other| other.id != job.id);
            }
            self.undo(job, why);
            self.forget_job(job.id);
        }
        for job in jobs {
            self.run_queue(job.intent.resource.id);
        }
    }

    /// S5: what makes a resource active here is only done in an installed view, in this life, and
    /// while those who are heard carry a quorum (or the view never had one).
    fn may_execute(&self, job: &Job) -> Result<(), String> {
        if job.intent.interval_ms > 0 && job.purpose == Purpose::Ordered && !self.is_asked_for(job) {
            return Err("the role to monitor changed while it was queued".to_owned());
        }
        let begins_watch = job.intent.interval_ms > 0 && job.purpose == Purpose::Ordered;
        if begins_watch && self.local.stopping_alone.is_some() && !self.has_bug(Bug::WatchesWithoutQuorum) {
            // The coordinator does not know what this node stops by itself.
            return Err("quorum was lost".to_owned());
        }
        let rises = matches!(job.intent.task.as_str(), "start" | "promote" | "migrate_from" | "migrate_to");
        if !rises || job.purpose != Purpose::Ordered {
            return Ok(());
        }
        if job.intent.incarnation != self.config.incarnation {
            return Err("requested in an earlier incarnation".to_owned());
        }
        if self.view().is_none() {
            return Err("no view is installed".to_owned());
        }
        let has_waited = job.queued_at < self.membership.installed_at;
        if self.membership.quorum_lost || (has_waited && !self.may_decide()) {
            return Err("quorum was lost".to_owned());
        }
        Ok(())
    }

    fn execute(&mut self, mut job: Job) {
        job.executed = true;
        self.remember_or_give_started(&mut job);
        self.remember_job(&job);
        self.counters.operations += 1;
        let intent = &job.intent;
        let (task, interval_ms) = match job.purpose {
            Purpose::Look => ("monitor".to_owned(), 0),
            _ => (intent.task.clone(), intent.interval_ms),
        };
        if matches!(task.as_str(), "stop" | "demote" | "promote" | "migrate_to") {
            // The monitors watched the role that ends here.
            let resource = intent.resource.id.clone();
            self.drop_recurring_of(&resource);
        }
        let intent = &job.intent;
        let view = self.membership.view.as_ref().map_or(0, |v| v.id.counter);
        let node = self.name(self.me());
        if job.purpose != Purpose::Repeat {
            self.operation_begins(intent, &task, interval_ms);
        }
        let operation = Operation {
            id: job.id,
            resource: intent.resource.clone(),
            task,
            interval_ms,
            timeout_ms: intent.timeout_ms,
            params: intent.params.clone(),
            node,
            incarnation: self.config.incarnation,
            view,
            exec_before_ms: self.now.mono_ms + self.config.corosync.token_ms,
        };
        self.local.running.insert(job.id, job);
        self.put(Output::Execute(Box::new(operation)));
    }
}

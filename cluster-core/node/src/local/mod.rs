//! What runs on this node: the operations that were ordered for it, its recurring monitors, and its
//! own part of the status, of which it is the authority.
//!
//! One operation of a resource at a time, in the order in which they were ordered. Everything that a
//! node process needs after a crash is remembered by the executor *before* it is acted on.

pub(crate) mod agents;
pub mod queue;
pub mod recover;
pub mod recurring;
pub(crate) mod reported_failure;
pub(crate) mod started;
mod stderr;
pub(crate) mod stopping_alone;
pub(crate) mod tended;

use crate::replica::apply::pending_record;
use crate::replica::entry::{Entry, Intent, Outcome};
use crate::replica::status::{OpRecord, Part, slot};
use crate::{Bug, Config, Executed, Node, OpStatus, OperationId};
use rhapsody_cib::secrets;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// So long a [blind](Job::blind) probe may hang: starts on all nodes wait for it.
const BLIND_MS: u64 = 3000;

#[derive(Default)]
pub(crate) struct Local {
    pub part: Part,
    /// Attributes that the coordinator is yet to set for failures here.
    pub uncounted: BTreeMap<String, String>,
    pub next_operation: OperationId,
    /// Last `call-id` given.
    pub call_id: u32,
    pub running: BTreeMap<OperationId, Job>,
    /// By resource (an anonymous clone has one instance on a node).
    pub queues: BTreeMap<String, VecDeque<Job>>,
    /// By (history resource, operation key).
    pub recurring: BTreeMap<(String, String), recurring::Recurring>,
    /// What runs here (or may) was started with, by resource.
    pub started: BTreeMap<String, started::Started>,
    /// And what has stopped, as long as it has a history.
    pub stopped: BTreeMap<String, started::Started>,
    /// What agents have said, by name.
    pub agents: BTreeMap<String, crate::Agent>,
    /// Resources are stopped because quorum is lost, before any agreement.
    pub stopping_alone: Option<crate::local::stopping_alone::StoppingAlone>,
    pub leaving: bool,
}

/// One operation from its order to its result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub id: OperationId,
    pub intent: Intent,
    pub purpose: Purpose,
    /// What the history said before, for the case that nothing happens.
    pub before: Option<OpRecord>,
    pub queued_at: u64,
    pub queued_wall_s: i64,
    pub executed: bool,
    /// Of a probe: what is asked next if what the resource was started with does not find it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instead: Option<Box<Intent>>,
    /// Of that next one: how the first has ended, if with an error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<Box<started::Refused>>,
    /// A probe on a node that does not reach what the resource needs: its error means "not running".
    #[serde(default, skip_serializing_if = "crate::format::is_default")]
    pub blind: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    /// Ordered: its result answers the intent.
    Ordered,
    /// A further run of a recurring operation.
    Repeat,
    /// Nobody saw how the operation ended: this monitor looks.
    Look,
}

impl Local {
    pub fn new(config: &Config) -> Local {
        Local {
            part: Part {
                incarnation: config.incarnation,
                born: config.incarnation,
                expected: true,
                ..Part::default()
            },
            ..Local::default()
        }
    }
}

/// Puts the result of an operation into a part, as Pacemaker's controller names the entries: a
/// failed recurring operation is only kept as the last failure.
pub(crate) fn record_outcome(part: &mut Part, outcome: &Outcome) {
    let record = &outcome.record;
    if outcome.failed && (record.interval_ms > 0 || record.task == reported_failure::TASK) {
        let name = slot(&record.task, record.interval_ms);
        if let Some(history) = part.resources.get_mut(&outcome.resource.id)
            && record.interval_ms > 0
            && history.ops.get(&name).is_some_and(OpRecord::is_pending)
        {
            history.ops.remove(&name);
        }
        let history = part
            .resources
            .entry(outcome.resource.id.clone())
            .or_insert_with(|| crate::replica::status::History::of(&outcome.resource).into());
        history.ops.insert("last_failure_0".to_owned(), record.clone());
    } else {
        part.record(&outcome.resource, record.clone(), outcome.failed);
    }
}

impl Node {
    /// An intent for this node, in the view. S5 is checked here and again before each exec.
    pub(crate) fn begin_intent(&mut self, intent: &Intent) {
        if intent.incarnation != self.config.incarnation {
            self.counters.operations_refused += 1;
            return;
        }
        if intent.task == "cancel" {
            self.cancel_recurring(intent);
            return;
        }
        let name = slot(&intent.task, intent.interval_ms);
        let history = self.local.part.resources.get(&intent.resource.id);
        let before = history.and_then(|h| h.ops.get(&name)).cloned();
        let job = self.new_job(intent.clone(), Purpose::Ordered, before);
        // First of all: a process that dies here must not leave something pending that no job will end.
        self.remember_job(&job);
        if intent.recorded {
            self.local.part.record(&intent.resource, pending_record(intent), false);
            self.remember_history(&intent.resource.id);
        }
        if intent.interval_ms > 0 {
            self.add_recurring(intent);
        }
        self.enqueue_remembered(job);
    }

    pub(crate) fn new_job(&mut self, mut intent: Intent, purpose: Purpose, before: Option<OpRecord>) -> Job {
        let blind =
            intent.task == "monitor" && intent.interval_ms == 0 && self.is_kept_from(&intent.resource);
        if blind {
            intent.timeout_ms = intent.timeout_ms.min(BLIND_MS);
        }
        self.local.next_operation += 1;
        Job {
            id: self.local.next_operation,
            blind,
            intent,
            purpose,
            before,
            queued_at: self.now.mono_ms,
            queued_wall_s: self.wall_s(),
            executed: false,
            instead: None,
            refused: None,
        }
    }

    pub(crate) fn take_executed(&mut self, mut executed: Executed) {
        let Some(mut job) = self.local.running.remove(&executed.id) else { return };
        if self.has_bug(Bug::ForgetsJobsFirst) {
            self.forget_job(executed.id);
        }
        let what = job.intent.clone();
        self.settle_refusal(&mut job, &mut executed);
        if job.blind
            && matches!((executed.status, executed.rc), (OpStatus::Done, 1..=6) | (OpStatus::Timeout, _))
        {
            (executed.status, executed.rc) = (OpStatus::Done, 7);
            executed.exit_reason = "it cannot be probed before this node is unfenced".to_owned();
        }
        let goes_on = self.probes_instead(&mut job, &executed);
        match job.purpose {
            _ if goes_on => {}
            Purpose::Ordered if executed.status == OpStatus::Lost => self.look_for(job),
            Purpose::Look => self.looked(job, &executed),
            Purpose::Repeat => self.repeated(&job, &executed),
            Purpose::Ordered => self.finish(&job, &executed),
        }
        self.forget_job(executed.id);
        self.run_queue(what.resource.id.clone());
        if !self.local.part.resources.contains_key(&what.resource.id) {
            // It may have been deleted while this ran.
            self.look_for_removed();
        }
    }

    /// Turns an execution into a result, keeps it, and tells the cluster.
    pub(crate) fn finish(&mut self, job: &Job, executed: &Executed) {
        if executed.status == OpStatus::NotExecuted {
            self.undo(job, &executed.exit_reason);
            return;
        }
        let mut outcome = self.outcome_of(job, executed, true);
        outcome.recorded &= !self.is_overtaken(&job.intent) && !self.is_forgotten(job);
        self.started_after(job, &outcome);
        if job.intent.task == "stop" && !self.has_bug(Bug::ForgetsWhatFlies) {
            // Ordered meanwhile, by a coordinator that did not know that this node stops by itself.
            self.drop_recurring_of(&job.intent.resource.id);
        }
        if job.intent.interval_ms > 0 {
            self.first_result(&job.intent, &outcome);
        }
        self.keep_outcome(outcome);
    }

    /// A probe behind which a start waits, or the like. In the history its result would take the place of that, and a
    /// new coordinator would not know what is under way here.
    fn is_overtaken(&self, intent: &Intent) -> bool {
        let last =
            self.local.part.resources.get(&intent.resource.id).and_then(|history| history.ops.get("last_0"));
        intent.task == "monitor"
            && intent.interval_ms == 0
            && last.is_some_and(|op| op.is_pending() && op.task != "monitor")
    }

    /// The first run of a monitor that a refresh has ended meanwhile. With its result nobody would probe the resource,
    /// and all would rely on a monitor that does not run.
    fn is_forgotten(&self, job: &Job) -> bool {
        let Intent { resource, task, interval_ms, .. } = &job.intent;
        let history = self.local.part.resources.get(&resource.id);
        let is_listed = history.is_some_and(|history| history.ops.contains_key(&slot(task, *interval_ms)));
        *interval_ms > 0 && !is_listed && !self.is_asked_for(job)
    }

    pub(crate) fn outcome_of(&mut self, job: &Job, executed: &Executed, answers: bool) -> Outcome {
        self.local.call_id += 1;
        let (status, rc) = match executed.status {
            OpStatus::Done => (0, executed.rc),
            OpStatus::Cancelled => (1, 1),
            OpStatus::Timeout => (2, 1),
            OpStatus::NotInstalled => (7, 5),
            OpStatus::NotExecuted | OpStatus::Lost => (4, 1),
        };
        let intent = &job.intent;
        let failed = status != 0 || rc != intent.target_rc();
        let as_it_runs = self.as_it_runs(job);
        let compared = as_it_runs.as_ref().unwrap_or(intent);
        let (restart, secure) = self.digests(compared);
        let started = job.queued_wall_s + i64::try_from(executed.queue_ms / 1000).unwrap_or(0);
        let mut record = OpRecord {
            key: intent.key.clone(),
            task: intent.task.clone(),
            interval_ms: intent.interval_ms,
            transition_key: intent.transition_key.clone(),
            call_id: self.local.call_id,
            rc,
            status,
            last_rc_change: started,
            exec_ms: executed.exec_ms,
            queue_ms: executed.queue_ms,
            digest: compared.digest.clone(),
            restart,
            secure,
            migration: intent.migration(),
            // Here, for it goes into status, journals and reports, and outlives the password.
            exit_reason: secrets::scrub_given(executed.exit_reason.clone(), &intent.params),
            stderr: String::new(),
            shutdown_lock: intent.shutdown_lock(),
            previous: None,
        };
        if record.has_failed() {
            record.stderr = stderr::excerpt(&executed.stderr, &intent.params);
        }
        Outcome {
            node: self.me(),
            incarnation: self.config.incarnation,
            resource: intent.resource.clone(),
            record,
            failed,
            recorded: intent.recorded,
            answers,
        }
    }

    pub(crate) fn keep_outcome(&mut self, outcome: Outcome) {
        self.operation_event(&outcome);
        if outcome.recorded {
            record_outcome(&mut self.local.part, &outcome);
            // In this order: a process that dies between the two must not give the number again.
            self.remember_call_id();
            self.keep_count_ready(&outcome);
            self.remember_history(&outcome.resource.id);
            self.settle_arrival(&outcome);
        }
        if let Some(stopping_alone) = &mut self.local.stopping_alone {
            stopping_alone.ended(&outcome);
        }
        self.submit(Entry::Outcome(Box::new(outcome)));
    }

    /// It was not executed: nothing happened, and the history says again what it said before.
    fn undo(&mut self, job: &Job, why: &str) {
        self.counters.operations_refused += 1;
        let intent = &job.intent;
        let name = slot(&intent.task, intent.interval_ms);
        if intent.interval_ms > 0 && self.is_asked_for(job) {
            self.drop_recurring(&intent.resource.id, &intent.key);
        }
        // It has waited behind another order, whose result stands there now.
        let there = self.local.part.resources.get(&intent.resource.id).and_then(|h| h.ops.get(&name));
        let is_overwritten =
            job.before.as_ref().is_some_and(OpRecord::is_pending) && !there.is_some_and(OpRecord::is_pending);
        if intent.recorded && !is_overwritten {
            // What a probe before it has found is not known: it has to be looked for again.
            match job.before.as_ref().filter(|before| !before.is_pending() || before.task != "monitor") {
                Some(before) => {
                    self.local.part.record(&intent.resource, before.clone(), false);
                    let outcome = Outcome {
                        node: self.me(),
                        incarnation: self.config.incarnation,
                        resource: intent.resource.clone(),
                        record: before.clone(),
                        failed: false,
                        recorded: true,
                        answers: false,
                    };
                    self.submit(Entry::Outcome(Box::new(outcome)));
                }
                None => {
                    self.local.part.forget(&intent.resource.id, Some(&name));
                    self.submit(Entry::Forget {
                        node: self.me(),
                        resource: intent.resource.id.clone(),
                        slot: Some(name.clone()),
                        transition_key: None,
                    });
                }
            }
            self.remember_history(&intent.resource.id);
        }
        let executed = Executed {
            id: job.id,
            status: OpStatus::NotExecuted,
            rc: 1,
            exit_reason: why.to_owned(),
            stderr: String::new(),
            exec_ms: 0,
            queue_ms: 0,
        };
        let mut outcome = self.outcome_of(job, &executed, true);
        outcome.recorded = false;
        if let Some(stopping_alone) = &mut self.local.stopping_alone {
            stopping_alone.ended(&outcome);
        }
        self.submit(Entry::Outcome(Box::new(outcome)));
    }
}

#[cfg(test)]
mod tests;

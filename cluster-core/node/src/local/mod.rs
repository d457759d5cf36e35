//! The operations on this node, its recurring monitors, and its own status.
//!
//! Each resource runs one operation at a time, in sequence. Whatever the next process needs after a crash is saved with
//! the executor *before* it is acted on.

pub(crate) mod agents;
mod early_monitor;
mod failed_unfencing;
pub(crate) mod inspect;
mod migration;
mod missing_agent;
mod no_quorum;
mod own_status;
mod permits;
mod queue;
mod recover;
mod recurring;
mod reported_failure;
mod restart;
mod results;
mod self_fence;
pub(crate) mod started;
mod stderr;
mod strays;

use crate::context::{ComponentContext, extends};
use crate::coverage::cover;
use crate::membership::Cluster;
use crate::membership::view::View;
use crate::ocf::Task;
use crate::permit::PermitMessage;
use crate::replica::apply::pending_record;
use crate::replica::entry::{Entry, Intent};
use crate::replica::migration::ARRIVING;
use crate::replica::status::{NodeState, OpRecord};
use crate::{Config, NodeId, OperationId, Output};
use no_quorum::LocalStop;
use rhapsody_protocol::{EventData, REPORT_FAILURE};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// The timeout of a probe after a [failed unfencing](failed_unfencing). It is short, because starts on all nodes wait
/// for the probe.
const PROBE_TIMEOUT_WITHOUT_UNFENCING_MS: u64 = 3000;

#[derive(Default)]
pub(crate) struct LocalOperations {
    /// This node's operation history and transient attributes.
    state: NodeState,
    /// Fail counts that the DC has yet to sequence. If the DC is lost first, this node brings them into the next view.
    uncounted: BTreeMap<String, String>,
    next_operation: OperationId,
    /// The last `call-id` that was assigned.
    call_id: u32,
    running: BTreeMap<OperationId, Job>,
    /// The waiting jobs, by resource. An anonymous clone has only one instance on a node.
    queues: BTreeMap<String, VecDeque<Job>>,
    /// The recurring operations, by resource and operation key.
    recurring: BTreeMap<(String, String), recurring::Recurring>,
    early_monitors: early_monitor::RateLimit,
    /// The systemd units that have become active although their resources are stopped here.
    strays: BTreeMap<String, early_monitor::Trigger>,
    /// The permits, in the order in which they were requested.
    permits: Vec<permits::Permit>,
    /// The start parameters of each resource that may be active.
    started: BTreeMap<String, started::Started>,
    /// The last start parameters of stopped resources, for as long as those have a history.
    stopped: BTreeMap<String, started::Started>,
    /// Metadata, by agent name.
    agents: BTreeMap<String, crate::Agent>,
    mode: Mode,
    /// This node was asked to shut down.
    leaving: bool,
    /// The number of operations that were not executed.
    refused: u64,
}

#[derive(Default)]
enum Mode {
    /// Operations come from the DC.
    #[default]
    Managed,
    /// This node applies `no-quorum-policy` by itself, until a view is installed.
    QuorumLost(LocalStop),
    /// This node stops everything, and then restarts.
    DeclaredFenced {
        reason: String,
        stop: LocalStop,
        /// When to retry the stops that failed.
        retry_at: Option<u64>,
    },
}

pub(crate) struct Reads<'a> {
    pub cluster: Cluster<'a>,
    /// The device of each fencing call that runs or waits on this node.
    pub fence_calls: Vec<&'a str>,
    /// `start-failure-is-fatal` as the scheduler evaluated it, if this node is the DC.
    pub start_failure_is_fatal: Option<bool>,
}
extends!(Reads, cluster: Cluster<'a>);

#[derive(Debug)]
pub(crate) enum Effect {
    /// This node is declared fenced, and must be in no view.
    LeaveView,
    /// A message to the holder of a permit, which may be this node.
    Permit(NodeId, PermitMessage),
}

pub(crate) type Context<'a> = ComponentContext<Reads<'a>, Effect>;

/// One operation, from its intent to its result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    id: OperationId,
    intent: Intent,
    purpose: Purpose,
    /// The history entry to restore if it is not executed.
    before: Option<OpRecord>,
    queued_at: u64,
    queued_wall_s: i64,
    /// The job was handed to the executor.
    executed: bool,
    /// In a probe with the start parameters: the second probe, with the configured parameters, that may follow it.
    #[serde(rename = "instead", default, skip_serializing_if = "Option::is_none")]
    second_probe: Option<Box<Intent>>,
    /// In that second probe: the result of the first.
    #[serde(rename = "refused", default, skip_serializing_if = "Option::is_none")]
    first_probe: Option<Box<started::FirstProbe>>,
    /// A probe on a node whose unfencing failed. An error counts as "not running".
    #[serde(rename = "blind", default, skip_serializing_if = "crate::format::is_default")]
    lacks_unfencing: bool,
    /// When to repeat a probe whose agent was missing.
    #[serde(skip)]
    retry_at: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    /// The job carries out an intent.
    Ordered,
    /// A further run of a recurring operation, or a step of its [restart in place](restart).
    Repeat,
    /// A probe that determines a lost result.
    #[serde(rename = "Look")]
    Verification,
}

impl LocalOperations {
    pub fn new(config: &Config) -> LocalOperations {
        let incarnation = config.incarnation;
        LocalOperations {
            state: NodeState { incarnation, born: incarnation, expected: true, ..NodeState::default() },
            ..LocalOperations::default()
        }
    }

    pub fn on_entry(&mut self, cx: &mut Context, entry: &Entry) {
        let me = cx.me();
        match entry {
            Entry::Intent(intent) => {
                if intent.node == me {
                    self.begin_intent(cx, intent);
                }
                self.expect_arrival(cx, intent);
            }
            Entry::Outcome(outcome) if outcome.node == me => {
                self.forget_crossed_result(cx, outcome);
                self.share_history(cx, &outcome.resource.id);
            }
            Entry::Forget { node, resource, slot, .. } if *node == me => match slot.as_deref() {
                Some(started::SLOT) => self.release(cx, resource),
                slot => self.forget_history(cx, resource, slot),
            },
            Entry::Commit { .. } => {
                self.revoke_forbidden_permits(cx);
                self.probe_after_maintenance(cx);
            }
            // The local value of an arrival may be newer than the sequenced one, so it is not copied back.
            Entry::Attribute { name, .. } if name.starts_with(ARRIVING) => {
                self.run_queue(cx, name[ARRIVING.len()..].to_owned())
            }
            Entry::Attribute { node, name, value } if *node == me => {
                self.set_attribute(cx, name, value.as_deref());
                if let Some(resource) = name.strip_prefix(REPORT_FAILURE).filter(|_| value.is_some()) {
                    self.record_reported_failure(cx, resource);
                }
            }
            _ => {}
        }
    }

    /// Queues the job for an intent of this node. The incarnation is checked here, and again before the agent runs.
    fn begin_intent(&mut self, cx: &mut Context, intent: &Intent) {
        if intent.incarnation != cx.config.incarnation {
            self.refused += 1;
            return;
        }
        if intent.task == Task::Cancel {
            return self.cancel_recurring(cx, intent);
        }
        if self.merge_repeated_notification(cx, intent) {
            return;
        }
        let history = self.state.resources.get(&intent.resource.id);
        let before = history.and_then(|h| h.ops.get(&intent.task.slot(intent.interval_ms))).cloned();
        let job = self.new_job(cx, intent.clone(), Purpose::Ordered, before);
        // Saved first, so that a crash cannot leave a pending entry without a job to end it.
        self.remember_job(cx, &job);
        if intent.recorded {
            self.state.record(&intent.resource, pending_record(intent), false);
            self.remember_history(cx, &intent.resource.id);
        }
        if intent.interval_ms > 0 {
            self.add_recurring(cx, intent);
        }
        self.enqueue_saved(cx, job);
    }

    fn new_job(&mut self, cx: &Reads, mut intent: Intent, purpose: Purpose, before: Option<OpRecord>) -> Job {
        let lacks_unfencing = intent.task == Task::Monitor
            && intent.interval_ms == 0
            && self.lacks_unfencing(cx, &intent.resource);
        if lacks_unfencing {
            intent.timeout_ms = intent.timeout_ms.min(PROBE_TIMEOUT_WITHOUT_UNFENCING_MS);
        }
        self.next_operation += 1;
        Job {
            id: self.next_operation,
            lacks_unfencing,
            intent,
            purpose,
            before,
            queued_at: cx.now.mono_ms,
            queued_wall_s: cx.wall_s(),
            executed: false,
            second_probe: None,
            first_probe: None,
            retry_at: None,
        }
    }

    pub fn on_view(&mut self, cx: &mut Context, previous: Option<&View>) {
        self.mode = Mode::Managed;
        // The view may know shutdown locks of an earlier incarnation.
        if let Some(replicated) = cx.state_of(cx.me()) {
            self.state.inherit_locks(replicated);
        }
        self.cancel_queued(cx, "its target has not been informed of the migration", |cx, job| {
            cx.awaits_target(job)
        });
        // A delayed operation was scheduled for the previous members, and must not hold up the new transition.
        self.cancel_queued(cx, "the members have changed during its start-delay", |cx, job| {
            job.delayed_until().is_some_and(|at| cx.now.mono_ms < at) && job.intent.task != Task::Stop
        });
        self.cancel_obsolete_notifications(cx, previous);
        self.revoke_remote_permits(cx);
        self.probe_after_maintenance(cx);
        self.probe_removed(cx);
    }

    /// An agent that is notified about a lost node may wait for it, and block the resource's other operations.
    fn cancel_obsolete_notifications(&mut self, cx: &mut Context, previous: Option<&View>) {
        let (Some(previous), Some(view)) = (previous, cx.view()) else { return };
        let nodes = &cx.status().nodes;
        let is_lost =
            |id: &NodeId| !view.members.contains_key(id) && nodes.get(id).is_some_and(|state| state.expected);
        let lost_names: Vec<String> =
            previous.members.keys().filter(|id| is_lost(id)).map(|id| cx.name(*id)).collect();
        if lost_names.is_empty() {
            return;
        }
        let is_obsolete = |job: &Job| {
            let lists_lost_node = |(name, nodes): (&String, &String)| {
                let is_node_list = name.starts_with("CRM_meta_notify_") && name.ends_with("_uname");
                let is_node_list =
                    is_node_list && !name.ends_with("_all_uname") && !name.ends_with("_available_uname");
                is_node_list
                    && nodes.split_whitespace().any(|node| lost_names.iter().any(|lost| lost == node))
            };
            job.intent.task == Task::Notify && job.intent.params.iter().any(lists_lost_node)
        };
        let running: Vec<_> =
            self.running.iter().filter(|(_, job)| is_obsolete(job)).map(|(id, _)| *id).collect();
        for id in running {
            cover!(ObsoleteNotificationCancelled);
            cx.output(Output::Cancel(id));
        }
        self.cancel_queued(cx, "it is about a node that is gone", |_, job| is_obsolete(job));
    }

    pub fn begin_shutdown(&mut self, cx: &mut Context) {
        self.leaving = true;
        let value = cx.wall_s().to_string();
        cx.event("this node was asked to leave", EventData::Shutdown { node: cx.name(cx.me()) });
        self.publish_attribute(cx, "shutdown", Some(&value));
    }
}

#[cfg(test)]
mod tests;

//! The restart in place after an [early monitor](super::early_monitor) has failed.
//!
//! For the cluster the resource stays started here, so no other node starts it. The stop and the start belong to the
//! monitor. They run in the resource's queue with their own timeouts, and nothing ends them earlier, because a service
//! may be recovering its data. The regular monitor waits for them, and then [records the crash](super::crash).

use super::crash::Crash;
use super::early_monitor::Setting;
use super::recurring::{Recurring, RecurringKey};
use super::started::is_meta;
use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::coverage::cover;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Intent, TIMEOUT_DEFAULT_MS};
use crate::replica::status::OpRecord;
use crate::resources::relations::{serialized, stop_order};
use crate::resources::settings::{operations, parents, timeout_ms};
use crate::resources::{base, primitive};
use crate::{Cib, Executed, OpStatus};
use rhapsody_cib::{Element, Score, boolean, duration};
use rhapsody_protocol::{EventData, RESTARTING};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

impl LocalOperations {
    /// Logs the failure of an early monitor, and begins the restart in place if that is allowed.
    pub(super) fn on_early_failure(&mut self, cx: &mut Context, job: &Job, failure: OpRecord, cause: &str) {
        let obstacle = self.obstacle_to_restart(cx, job, &failure);
        let consequence = match obstacle {
            None => "it is restarted in place".to_owned(),
            Some(why) => format!("it has failed, and is left to its regular monitor because {why}"),
        };
        let text = format!("the monitor of {} ran early: {cause}; {consequence}", job.intent.resource.id);
        log_early_monitor(cx, job, cause, &text);
        let key = RecurringKey::for_intent(&job.intent);
        if let Some(monitor) = self.recurring.get_mut(&key).filter(|_| obstacle.is_none()) {
            // The failed monitor is not logged as an operation. That would begin a failover, and the end of any later
            // transition would report it as complete, even if the resource is still down.
            monitor.crash = Some(Box::new(Crash { failure, start: None }));
            monitor.trigger = None;
            self.remember_recurring(cx, &key);
            self.publish_attribute(cx, &format!("{RESTARTING}{}", key.resource), Some("1"));
            self.queue_restart_step(cx, job, Task::Stop);
        }
    }

    /// Handles the result of the stop or the start.
    pub(super) fn on_restart_step(&mut self, cx: &mut Context, job: &Job, executed: &Executed) {
        let (id, task) = (&job.intent.resource.id, &job.intent.task);
        if executed.status == OpStatus::Cancelled {
            return;
        }
        let mut outcome = self.new_outcome(cx, job, executed);
        outcome.record.key = format!("{id}_{task}_0");
        let key = RecurringKey::for_intent(&job.intent);
        if self.is_failed_start(cx, job, executed) {
            return self.report_failed_start(cx, &key, outcome);
        }
        if executed.code() != Some(OcfCode::Success) {
            let end =
                if executed.status == OpStatus::Timeout { "has not ended in time" } else { "has failed" };
            let cause = format!("its {task} in place {end}");
            let exit_reason = &outcome.record.exit_reason;
            let detail = if exit_reason.is_empty() { String::new() } else { format!(" ({exit_reason})") };
            let text = format!("{id} is left to its regular monitor: {cause}{detail}");
            return log_early_monitor(cx, job, &cause, &text);
        }
        cx.output(cx.operation_event(&outcome));
        if !self.is_restarting(job) {
            return;
        }
        if *task == Task::Stop {
            self.queue_restart_step(cx, job, Task::Start);
        } else if let Some(crash) = self.recurring.get_mut(&key).and_then(|monitor| monitor.crash.as_mut()) {
            crash.start = Some(outcome.record);
            self.remember_recurring(cx, &key);
            self.monitor_soon(cx, &key, "it was restarted");
        }
    }

    /// Whether the restart that this step belongs to goes on. It ends with its monitor, and when its crash is reported.
    pub(super) fn is_restarting(&self, step: &Job) -> bool {
        let monitor = self.recurring.get(&RecurringKey::for_intent(&step.intent));
        self.is_current_monitor(step) && monitor.is_some_and(Recurring::has_incomplete_restart)
    }

    /// Whether the step is a start whose failure counts like that of an ordered one. One that fails before the regular
    /// monitor is due does not, because the cluster's own start would have come later, when the cause may be gone.
    fn is_failed_start(&self, cx: &Reads, step: &Job, executed: &Executed) -> bool {
        let has_failed_late = executed.code().is_some_and(|code| code != OcfCode::Success)
            && self.is_monitor_due(cx, &step.intent.resource.id);
        step.intent.task == Task::Start
            && self.is_restarting(step)
            && (executed.status == OpStatus::Timeout || has_failed_late)
    }

    /// Whether a regular monitor of the resource is due, or waits in its queue.
    pub(super) fn is_monitor_due(&self, cx: &Reads, resource: &str) -> bool {
        self.recurring_of(resource).any(|monitor| monitor.due.is_none_or(|at| cx.now.mono_ms >= at))
    }

    /// The resources whose stop or start in place is running or queued. Their monitors wait.
    pub(super) fn restarting(&self) -> BTreeSet<&str> {
        self.jobs().filter(|job| job.is_restart()).map(|job| job.intent.resource.id.as_str()).collect()
    }

    /// Deletes the mark [`RESTARTING`] of each resource whose restart has ended, in whatever way.
    pub(super) fn unmark_ended_restarts(&mut self, cx: &mut Context) {
        let from = self.state.attributes.range::<str, _>((Bound::Included(RESTARTING), Bound::Unbounded));
        let marked = from.map_while(|(name, _)| Some((name, name.strip_prefix(RESTARTING)?)));
        let ended = marked.filter(|(_, id)| !self.restarting().contains(id));
        for name in ended.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.publish_attribute(cx, &name, None);
        }
    }

    /// Queues the stop or start ahead of other jobs.
    fn queue_restart_step(&mut self, cx: &mut Context, previous: &Job, task: Task) {
        let id = &previous.intent.resource.id;
        let configured_ms = primitive(cx.cib(), id)
            .and_then(|element| timeout_ms(cx.cib(), element, task.as_str(), cx.wall_s()));
        let timeout_ms = configured_ms.filter(|ms| *ms > 0).unwrap_or(TIMEOUT_DEFAULT_MS);
        // The step has the meta attributes of the monitor, and the parameters with which the resource was started.
        let mut params = previous.intent.params.clone();
        params.retain(|name, _| is_meta(name) && name != "CRM_meta_interval");
        if let Some(started) = self.started.get(id) {
            params.extend(started.params.clone());
        }
        params.insert("CRM_meta_in_place".to_owned(), "true".to_owned());
        params.insert("CRM_meta_name".to_owned(), task.to_string());
        params.insert("CRM_meta_timeout".to_owned(), timeout_ms.to_string());
        let intent = Intent { task, interval_ms: 0, timeout_ms, params, ..previous.intent.clone() };
        let job = self.new_job(cx, intent, Purpose::Repeat, None);
        self.enqueue_first(cx, job);
    }

    /// Whether the resource may be started in place: this node may activate resources (invariant S5 in protocol.md),
    /// no other member runs it, and the cluster has queued no other operation for it.
    pub(super) fn may_activate(&self, cx: &Reads, resource: &str) -> bool {
        let mut queued = self.queues.get(resource).into_iter().flatten();
        matches!(self.mode, Mode::Managed)
            && !self.leaving
            && cx.view().is_some()
            && cx.may_decide()
            && !cx.quorum_lost()
            && !cx.is_unmanaged(resource)
            && queued.all(|job| job.purpose == Purpose::Repeat)
            && !has_copy_elsewhere(cx, resource)
    }

    /// Why the resource cannot be restarted in place. `None` if the cluster itself would respond to this failure by
    /// restarting only this resource, on this node.
    fn obstacle_to_restart(&self, cx: &Reads, job: &Job, failure: &OpRecord) -> Option<&'static str> {
        let (id, cib) = (&job.intent.resource.id, cx.cib());
        let Some(element) = primitive(cib, id) else { return Some("it is not configured") };
        let setting = cx.early_monitor_setting(id);
        if !matches!(setting, Setting::Auto | Setting::On) {
            Some("its early-monitor does not ask for a restart")
        } else if self.recurring_of(id).any(|monitor| monitor.crash.is_some()) {
            Some("it was restarted in this interval already")
        } else if self.recurring_of(id).any(|monitor| monitor.confirms_start) {
            // That monitor would see the new process, and pass a unit that never stays up.
            Some("it has only just started")
        } else if has_roles_or_notifications(cx, id, element) {
            Some("its clone has roles or notifications")
        } else if !self.started.contains_key(id) || !self.may_activate(cx, id) || !self.was_healthy(id) {
            Some("the cluster is not keeping it running here just now")
        } else if !calls_for_restart(cib, element, &job.intent, failure) {
            Some("this failure does not ask for a restart")
        } else if self.would_reach_threshold(cx, id) {
            Some("it would reach its migration-threshold")
        } else if has_own_settings(cib, element, "start") || has_own_settings(cib, element, "stop") {
            Some("its start or stop has parameters or a delay")
        } else if setting == Setting::Auto && has_dependents(cib, id, element) {
            Some("other resources are ordered after it")
        } else if self.is_monitor_due(cx, id) {
            Some("that is due now")
        } else {
            None
        }
    }

    /// Whether all monitors of the resource have last reported success.
    fn was_healthy(&self, resource: &str) -> bool {
        self.recurring_of(resource).all(|monitor| monitor.last == Some((ExecStatus::Done, OcfCode::Success)))
    }

    /// How long the resource's last start here took; 0 if the history has none.
    pub(super) fn last_start_ms(&self, resource: &str) -> u64 {
        let last = self.state.resources.get(resource).and_then(|history| history.last_op());
        last.filter(|op| op.task == Task::Start).map_or(0, |op| op.exec_ms)
    }

    /// Whether one more failure would reach the resource's `migration-threshold`.
    fn would_reach_threshold(&self, cx: &Reads, resource: &str) -> bool {
        let threshold = cx.meta(resource, "migration-threshold").and_then(|text| Score::read(&text));
        threshold.is_some_and(|Score(limit)| limit > 0 && self.fail_count(resource) >= limit - 1)
    }

    /// The sum of the resource's fail counts on this node, including those that are not sequenced yet.
    fn fail_count(&self, resource: &str) -> i32 {
        let attributes: BTreeMap<_, _> = self.state.attributes.iter().chain(&self.uncounted).collect();
        let counts = attributes.into_iter().filter_map(|(name, count)| {
            let (id, _) = name.strip_prefix("fail-count-")?.rsplit_once('#')?;
            Score::read(count).filter(|_| base(id) == base(resource))
        });
        counts.fold(0, |sum, count| sum.saturating_add(count.0))
    }
}

/// Whether the failure is a soft one, and the monitor's `on-fail` is `restart`, which is the default.
fn calls_for_restart(cib: &Cib, element: Element, monitor: &Intent, failure: &OpRecord) -> bool {
    let is_soft =
        failure.status == ExecStatus::Done && matches!(failure.rc, OcfCode::NotRunning | OcfCode::Error);
    // A monitor keeps running when its `on-fail` is changed, so the configuration may be newer.
    let configured = operations(cib, element, "monitor")
        .filter(|op| cib.attr(*op, "interval").and_then(duration::parse_ms) == Some(monitor.interval_ms))
        .find_map(|op| cib.attr(op, "on-fail"));
    let on_fail = configured.or(monitor.params.get("CRM_meta_on_fail").map(String::as_str));
    is_soft && on_fail.is_none_or(|response| response.eq_ignore_ascii_case("restart"))
}

/// Whether another member has started the resource, which is in no clone. Without fencing, it does so during a split.
fn has_copy_elsewhere(cx: &Reads, id: &str) -> bool {
    let cib = cx.cib();
    let is_single = |element| parents(cib, element).all(|parent| cib.name(parent) == "group");
    let others = cx.status().nodes.iter().filter(|(node, _)| **node != cx.me() && cx.is_member(**node));
    let mut last_ops = others.filter_map(|(_, state)| state.resources.get(id)?.last_op());
    let has_copy = last_ops.any(|op| op.task == Task::Start || op.shows_active())
        && primitive(cib, id).is_some_and(is_single);
    cover!(RestartYieldsToCopy, has_copy);
    has_copy
}

fn has_roles_or_notifications(cx: &Reads, id: &str, element: Element) -> bool {
    let cib = cx.cib();
    let is_enabled = |name: &str| cx.meta(id, name).and_then(|text| boolean::parse(&text)) == Some(true);
    is_enabled("promotable")
        || parents(cib, element).any(|parent| cib.name(parent) == "master")
        || is_enabled("notify")
}

/// Whether the operation has parameters or a `start-delay` of its own. Only the scheduler evaluates those.
fn has_own_settings(cib: &Cib, element: Element, operation: &str) -> bool {
    operations(cib, element, operation).any(|op| {
        cib.has_attr(op, "start-delay") || cib.children_named(op, "instance_attributes").next().is_some()
    })
}

/// Whether other resources must stop before this one, or their operations are serialized with its own or a parent's.
fn has_dependents(cib: &Cib, id: &str, element: Element) -> bool {
    let is_own_or_parent_id = |name: &str| {
        std::iter::once(element).chain(parents(cib, element)).any(|e| cib.attr(e, "id") == Some(name))
    };
    stop_order(cib).get(base(id)).is_some_and(|dependents| !dependents.is_empty())
        || serialized(cib).any(is_own_or_parent_id)
}

pub(super) fn log_early_monitor(cx: &mut Context, job: &Job, cause: &str, text: &str) {
    let (node, resource) = (cx.name(cx.me()), job.intent.resource.id.clone());
    cx.event(text, EventData::EarlyMonitor { node, resource, reason: cause.to_owned() });
}

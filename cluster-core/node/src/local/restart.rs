//! The restart in place after an [early monitor](super::early_monitor) has failed.
//!
//! For the cluster the resource stays started here, so no other node starts it and nothing is counted. The stop and the
//! start belong to the monitor: they end with it, and run in the resource's queue. If they do not help, the regular
//! monitor reports the failure at its usual time.

use super::recurring::RecurringKey;
use super::started::is_meta;
use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Intent, Outcome, TIMEOUT_DEFAULT_MS};
use crate::replica::status::OpRecord;
use crate::resources::relations::{serialized, stop_order};
use crate::resources::settings::{operations, parents, timeout_ms};
use crate::resources::{base, primitive};
use crate::{Cib, Executed};
use rhapsody_cib::{Element, Score, boolean};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;

/// A restart since the last regular monitor.
#[derive(Debug, Clone)]
pub(crate) enum Restart {
    /// The restart is running or has failed, so the resource may be half started. The early monitor's result still
    /// applies.
    Incomplete(Executed),
    /// The stop and the start have succeeded.
    Complete,
}

impl LocalOperations {
    /// Logs the failure of an early monitor, and begins the restart in place if that is allowed.
    pub(super) fn on_early_failure(
        &mut self,
        cx: &mut Context,
        job: &Job,
        executed: &Executed,
        outcome: &Outcome,
        cause: &str,
    ) {
        let obstacle = self.obstacle_to_restart(cx, job, outcome);
        let consequence = match obstacle {
            None => "it is restarted in place".to_owned(),
            Some(why) => format!("it has failed, and is left to its regular monitor because {why}"),
        };
        let text = format!("the monitor of {} ran early: {cause}; {consequence}", job.intent.resource.id);
        log_early_monitor(cx, job, cause, &text);
        if obstacle.is_none() {
            // The failed monitor is not logged as an operation. That would begin a failover, and the end of any later
            // transition would report it as complete, even if the resource is still down.
            self.set_restart(job, Restart::Incomplete(executed.clone()));
            self.queue_restart_step(cx, job, Task::Stop);
        }
    }

    /// Handles the result of the stop or the start. Neither goes into the history.
    pub(super) fn on_restart_step(&mut self, cx: &mut Context, job: &Job, executed: &Executed) {
        let (id, task) = (&job.intent.resource.id, &job.intent.task);
        let mut outcome = self.new_outcome(cx, job, executed);
        if executed.code() != Some(OcfCode::Success) {
            let cause = format!("its {task} in place has failed");
            let exit_reason = &outcome.record.exit_reason;
            let detail = if exit_reason.is_empty() { String::new() } else { format!(" ({exit_reason})") };
            let text = format!("{id} is left to its regular monitor: {cause}{detail}");
            return log_early_monitor(cx, job, &cause, &text);
        }
        outcome.record.key = format!("{id}_{task}_0");
        cx.output(cx.operation_event(&outcome));
        if *task == Task::Start {
            self.set_restart(job, Restart::Complete);
            self.monitor_soon(cx, &RecurringKey::for_intent(&job.intent), "it was restarted");
        } else if self.is_current_monitor(job) && self.is_restarting(job) && self.may_activate(cx, id) {
            self.queue_restart_step(cx, job, Task::Start);
        }
    }

    /// False after a crash of the node process, which forgets the restart.
    fn is_restarting(&self, job: &Job) -> bool {
        self.recurring
            .get(&RecurringKey::for_intent(&job.intent))
            .is_some_and(|monitor| monitor.restart.is_some())
    }

    fn set_restart(&mut self, job: &Job, restart: Restart) {
        if self.is_current_monitor(job)
            && let Some(monitor) = self.recurring.get_mut(&RecurringKey::for_intent(&job.intent))
        {
            monitor.restart = Some(restart);
        }
    }

    /// Queues the stop or start ahead of any monitor that has become due meanwhile.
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
    /// and the cluster has queued no other operation for the resource.
    pub(super) fn may_activate(&self, cx: &Reads, resource: &str) -> bool {
        let mut queued = self.queues.get(resource).into_iter().flatten();
        matches!(self.mode, Mode::Managed)
            && !self.leaving
            && cx.view().is_some()
            && cx.may_decide()
            && !cx.quorum_lost()
            && !cx.is_unmanaged(resource)
            && queued.all(|job| job.purpose == Purpose::Repeat)
    }

    /// Why the resource cannot be restarted in place. `None` if the cluster itself would respond to this failure by
    /// restarting only this resource, on this node.
    fn obstacle_to_restart(&self, cx: &Reads, job: &Job, outcome: &Outcome) -> Option<&'static str> {
        let (id, cib) = (&job.intent.resource.id, cx.cib());
        let Some(element) = primitive(cib, id) else { return Some("it is not configured") };
        if self.is_restarting(job) {
            Some("it was restarted in this interval already")
        } else if has_roles_or_notifications(cx, id, element) {
            Some("its clone has roles or notifications")
        } else if !self.started.contains_key(id) || !self.may_activate(cx, id) || !self.was_healthy(id) {
            Some("the cluster is not keeping it running here just now")
        } else if !calls_for_restart(&job.intent, &outcome.record) {
            Some("this failure does not ask for a restart")
        } else if self.would_reach_threshold(cx, id) {
            Some("it would reach its migration-threshold")
        } else if has_own_settings(cib, element, "start") || has_own_settings(cib, element, "stop") {
            Some("its start or stop has parameters or a delay")
        } else if cx.early_monitor_setting(id) != Some(true) && has_dependents(cib, id, element) {
            Some("other resources are ordered after it")
        } else {
            None
        }
    }

    /// Whether all monitors of the resource have last reported success, and none has restarted it since.
    fn was_healthy(&self, resource: &str) -> bool {
        let mut monitors = self.recurring.values().filter(|monitor| monitor.intent.resource.id == resource);
        monitors.all(|monitor| {
            monitor.last == Some((ExecStatus::Done, OcfCode::Success)) && monitor.restart.is_none()
        })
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
fn calls_for_restart(monitor: &Intent, failure: &OpRecord) -> bool {
    let is_soft =
        failure.status == ExecStatus::Done && matches!(failure.rc, OcfCode::NotRunning | OcfCode::Error);
    let on_fail = monitor.params.get("CRM_meta_on_fail");
    is_soft && on_fail.is_none_or(|response| response.eq_ignore_ascii_case("restart"))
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

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{ERROR, NOT_CONFIGURED, NOT_INSTALLED, NOT_RUNNING, SUCCESS, SingleNode, action};

    const FAIL_COUNT: &str = "fail-count-a#monitor_20000";

    /// A node on which `a` runs, and an early monitor has just returned `rc`. The regular monitor is due in 20 s.
    fn after_crash(resources: &str, rc: i32) -> SingleNode {
        let mut single = SingleNode::new(&format!("<resources>{resources}</resources>"));
        for task in ["start", "monitor 20000"] {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(SUCCESS);
        }
        crash(&mut single, rc);
        single
    }

    /// Reports the exit of the service, and ends the early monitor with `rc`.
    fn crash(single: &mut SingleNode, rc: i32) {
        single.handle(Input::ServiceEvent { resource: "a".into(), reason: "process 7 exited".into() });
        assert_eq!(single.finish_last(rc).task, "monitor");
    }

    fn with_meta(name: &str, value: &str) -> String {
        format!(
            "<primitive id='a'><meta_attributes id='m'><nvpair id='n' name='{name}' value='{value}'/>\
             </meta_attributes></primitive>"
        )
    }

    #[test]
    fn there_is_one_uncounted_restart_in_each_interval() {
        let start = "<operations><op id='o' name='start' timeout='90s'/></operations>";
        let mut single = after_crash(&format!("<primitive id='a'>{start}</primitive>"), NOT_RUNNING);
        let steps =
            [(); 3].map(|()| single.finish_last(SUCCESS)).map(|op| format!("{} {}", op.task, op.timeout_ms));
        assert_eq!(steps[..2], ["stop 20000", "start 90000"]);
        assert!(steps[2].starts_with("monitor"));
        crash(&mut single, NOT_RUNNING);
        assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
        single.advance(20_000);
        single.finish_last(SUCCESS);
        crash(&mut single, NOT_RUNNING);
        assert_eq!(single.finish_last(SUCCESS).task, "stop");
        assert_eq!(single.node.own_attribute(FAIL_COUNT), None);
    }

    #[test]
    fn after_a_failed_restart_the_regular_monitor_reports_the_crash() {
        // The results of the stop and the start, and that of the regular monitor.
        for (step_results, monitor_result) in [
            (&[ERROR][..], NOT_RUNNING),
            (&[SUCCESS, NOT_CONFIGURED], NOT_RUNNING),
            (&[SUCCESS, ERROR], SUCCESS),
        ] {
            let mut single = after_crash("<primitive id='a'/>", NOT_RUNNING);
            for rc in step_results {
                single.finish_last(*rc);
            }
            single.advance(19_000);
            assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
            single.advance(1000);
            single.finish_last(monitor_result);
            assert_eq!(single.history("a_last_failure_0").unwrap()["rc-code"], "7");
            assert_eq!(single.node.own_attribute(FAIL_COUNT), Some("1"));
        }
    }

    #[test]
    fn an_ordered_stop_prevents_the_start() {
        let mut single = after_crash("<primitive id='a'/>", NOT_RUNNING);
        single.run_transition(vec![action(1, "stop", "a", "")]);
        assert_eq!([single.finish_last(SUCCESS).task, single.finish_last(SUCCESS).task], ["stop", "stop"]);
        assert!(single.executing.is_empty());
    }

    #[test]
    fn anything_but_a_restart_of_this_resource_alone_waits_for_the_regular_monitor() {
        let group = |a: &str| format!("<group id='g'>{a}<primitive id='b'/></group>");
        for (resources, rc, restarts) in [
            (with_meta("migration-threshold", "1"), NOT_RUNNING, false),
            (with_meta("migration-threshold", "2"), NOT_RUNNING, true),
            (with_meta("is-managed", "false"), NOT_RUNNING, false),
            (with_meta("priority", "1"), NOT_INSTALLED, false),
            (format!("<clone id='c'>{}</clone>", with_meta("promotable", "true")), NOT_RUNNING, false),
            (group("<primitive id='a'/>"), NOT_RUNNING, false),
            (group(&with_meta("early-monitor", "true")), NOT_RUNNING, true),
            ("<group id='g'><primitive id='b'/><primitive id='a'/></group>".to_owned(), NOT_RUNNING, true),
        ] {
            let single = after_crash(&resources, rc);
            assert_eq!(!single.executing.is_empty(), restarts, "{resources}");
            assert!(single.history("a_last_failure_0").is_none());
        }
    }
}

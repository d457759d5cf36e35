//! The restart in place after an [early monitor](super::early_monitor) has failed.
//!
//! For the cluster the resource stays started here, so no other node starts it and nothing is counted. The stop and the
//! start belong to the monitor: they end with it, and run in the resource's queue. If they do not help, the regular
//! monitor reports the failure at its usual time.

use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Intent, Outcome};
use crate::resources::relations::{serialized, stop_order};
use crate::resources::settings::{operations, parents, timeout_ms};
use crate::resources::{base, primitive};
use crate::{Executed, OpStatus};
use rhapsody_cib::{Score, boolean};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;

/// Pacemaker's default for an operation without a configured timeout.
const DEFAULT_TIMEOUT_MS: u64 = 20_000;

/// A restart since the last regular monitor.
#[derive(Debug, Clone)]
pub(crate) enum Restart {
    /// The restart is running or has failed, so the resource may be half started. The early monitor's result still
    /// applies.
    Incomplete(Executed),
    Complete,
}

impl Job {
    pub(super) fn is_restart(&self) -> bool {
        self.purpose == Purpose::Repeat && self.intent.interval_ms == 0
    }

    fn monitor_key(&self) -> (String, String) {
        (self.intent.resource.id.clone(), self.intent.key.clone())
    }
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
        let consequence = obstacle.map_or("it is restarted in place".to_owned(), |why| {
            format!("it has failed, and is left to its regular monitor because {why}")
        });
        log(
            cx,
            job,
            cause,
            &format!("the monitor of {} ran early: {cause}; {consequence}", job.intent.resource.id),
        );
        if obstacle.is_none() {
            // The failed monitor is not logged as an operation. That would begin a failover, and the end of any later
            // transition would report it as complete, even if the resource is still down.
            self.set_restart(job, Restart::Incomplete(executed.clone()));
            self.queue_restart_step(cx, job, Task::Stop);
        }
    }

    pub(super) fn on_restart_step(&mut self, cx: &mut Context, job: &Job, executed: &Executed) {
        let (id, task) = (&job.intent.resource.id, &job.intent.task);
        if executed.status != OpStatus::Done || executed.code() != Some(OcfCode::Success) {
            let cause = format!("its {task} in place has failed");
            let detail = self.outcome_of(cx, job, executed, false).record.exit_reason;
            let detail = if detail.is_empty() { detail } else { format!(" ({detail})") };
            return log(cx, job, &cause, &format!("{id} is left to its regular monitor: {cause}{detail}"));
        }
        let mut outcome = self.outcome_of(cx, job, executed, false);
        outcome.record.key = format!("{id}_{task}_0");
        cx.output(cx.operation_event(&outcome));
        if *task == Task::Start {
            self.set_restart(job, Restart::Complete);
            self.monitor_soon(cx, &job.monitor_key(), "it was restarted");
        } else if self.is_current_monitor(job) && self.is_restarting(job) && self.may_activate(cx, id) {
            self.queue_restart_step(cx, job, Task::Start);
        }
    }

    /// False after a crash of the node process, which forgets the restart.
    fn is_restarting(&self, job: &Job) -> bool {
        self.recurring.get(&job.monitor_key()).is_some_and(|monitor| monitor.restart.is_some())
    }

    fn set_restart(&mut self, job: &Job, restart: Restart) {
        if self.is_current_monitor(job) {
            self.recurring.entry(job.monitor_key()).and_modify(|monitor| monitor.restart = Some(restart));
        }
    }

    /// Queues the stop or start ahead of any monitor that has become due meanwhile.
    fn queue_restart_step(&mut self, cx: &mut Context, previous: &Job, task: Task) {
        let id = previous.intent.resource.id.clone();
        let configured =
            primitive(cx.cib(), &id).and_then(|e| timeout_ms(cx.cib(), e, &task.to_string(), cx.wall_s()));
        let timeout_ms = configured.filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS);
        let mut params = previous.intent.params.clone();
        params.retain(|name, _| {
            name.starts_with("CRM_meta_") && name != "CRM_meta_interval" || name == "crm_feature_set"
        });
        params.extend(self.started.get(&id).into_iter().flat_map(|started| started.params.clone()));
        params.insert("CRM_meta_in_place".to_owned(), "true".to_owned());
        params.insert("CRM_meta_name".to_owned(), task.to_string());
        params.insert("CRM_meta_timeout".to_owned(), timeout_ms.to_string());
        let intent = Intent { task, interval_ms: 0, timeout_ms, params, ..previous.intent.clone() };
        let job = self.new_job(cx, intent, Purpose::Repeat, None);
        self.remember_job(cx, &job);
        self.queues.entry(id).or_default().push_front(job);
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
        let (id, record, cib) = (&job.intent.resource.id, &outcome.record, cx.cib());
        let Some(element) = primitive(cib, id) else { return Some("it is not configured") };
        let mut monitors = self.recurring.values().filter(|monitor| monitor.intent.resource.id == *id);
        let healthy = Some((ExecStatus::Done, OcfCode::Success));
        let is_soft =
            record.status == ExecStatus::Done && matches!(record.rc, OcfCode::NotRunning | OcfCode::Error);
        let on_fail = job.intent.params.get("CRM_meta_on_fail");
        let threshold = cx.meta(id, "migration-threshold").and_then(|text| Score::read(&text));
        let is_set = |name| cx.meta(id, name).and_then(|text| boolean::parse(&text)) == Some(true);
        let has_roles = is_set("promotable") || parents(cib, element).any(|e| cib.name(e) == "master");
        let own_and_parent_ids =
            || std::iter::once(element).chain(parents(cib, element)).filter_map(|e| cib.attr(e, "id"));
        let is_needed_by_others = || {
            stop_order(cib).get(base(id)).is_some_and(|dependents| !dependents.is_empty())
                || serialized(cib).any(|name| own_and_parent_ids().any(|ancestor| ancestor == name))
        };
        // Only the scheduler evaluates the parameters and the delay of an operation.
        let has_own_settings = |name| {
            operations(cib, element, name).any(|op| {
                cib.has_attr(op, "start-delay")
                    || cib.children_named(op, "instance_attributes").next().is_some()
            })
        };
        Some(if self.is_restarting(job) {
            "it was restarted in this interval already"
        } else if has_roles || is_set("notify") {
            "its clone has roles or notifications"
        } else if !self.started.contains_key(id)
            || !self.may_activate(cx, id)
            || monitors.any(|monitor| monitor.last != healthy || monitor.restart.is_some())
        {
            "the cluster is not keeping it running here just now"
        } else if !is_soft || on_fail.is_some_and(|response| !response.eq_ignore_ascii_case("restart")) {
            "this failure does not ask for a restart"
        } else if threshold.is_some_and(|Score(limit)| limit > 0 && self.fail_count(id) >= limit - 1) {
            "it would reach its migration-threshold"
        } else if has_own_settings("start") || has_own_settings("stop") {
            "its start or stop has parameters or a delay"
        } else if cx.early_monitor_setting(id) != Some(true) && is_needed_by_others() {
            "other resources are ordered after it"
        } else {
            return None;
        })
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

pub(super) fn log(cx: &mut Context, job: &Job, cause: &str, text: &str) {
    let (node, resource) = (cx.name(cx.me()), job.intent.resource.id.clone());
    cx.event(text, EventData::EarlyMonitor { node, resource, reason: cause.to_owned() });
}

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{SingleNode, action};

    const COUNT: &str = "fail-count-a#monitor_20000";

    /// A node on which `a` runs, and an early monitor has just returned `rc`. The regular monitor is due in 20 s.
    fn after_crash(resources: &str, rc: i32) -> SingleNode {
        let mut single = SingleNode::new(&format!("<resources>{resources}</resources>"));
        for task in ["start", "monitor 20000"] {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(0);
        }
        crash(&mut single, rc);
        single
    }

    fn crash(single: &mut SingleNode, rc: i32) {
        single.handle(Input::ServiceEvent { resource: "a".into(), reason: "process 7 exited".into() });
        assert_eq!(single.finish_last(rc).task, "monitor");
    }

    fn with_meta(name: &str, value: &str) -> String {
        format!(
            "<primitive id='a'><meta_attributes id='m'><nvpair id='n' name='{name}' value='{value}'/></meta_attributes></primitive>"
        )
    }

    #[test]
    fn there_is_one_uncounted_restart_in_each_interval() {
        let start = "<operations><op id='o' name='start' timeout='90s'/></operations>";
        let mut single = after_crash(&format!("<primitive id='a'>{start}</primitive>"), 7);
        let steps =
            [(); 3].map(|()| single.finish_last(0)).map(|op| format!("{} {}", op.task, op.timeout_ms));
        assert_eq!(steps[..2], ["stop 20000", "start 90000"]);
        assert!(steps[2].starts_with("monitor"));
        crash(&mut single, 7);
        assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
        single.advance(20_000);
        single.finish_last(0);
        crash(&mut single, 7);
        assert_eq!((single.finish_last(0).task.as_str(), single.node.own_attribute(COUNT)), ("stop", None));
    }

    #[test]
    fn after_a_failed_restart_the_regular_monitor_reports_the_crash() {
        for (results, seen_later) in [(&[1][..], 7), (&[0, 6], 7), (&[0, 1], 0)] {
            let mut single = after_crash("<primitive id='a'/>", 7);
            results.iter().for_each(|rc| drop(single.finish_last(*rc)));
            single.advance(19_000);
            assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
            single.advance(1000);
            single.finish_last(seen_later);
            assert_eq!(single.history("a_last_failure_0").unwrap()["rc-code"], "7");
            assert_eq!(single.node.own_attribute(COUNT), Some("1"));
        }
    }

    #[test]
    fn an_ordered_stop_prevents_the_start() {
        let mut single = after_crash("<primitive id='a'/>", 7);
        single.run_transition(vec![action(1, "stop", "a", "")]);
        assert_eq!([single.finish_last(0).task, single.finish_last(0).task], ["stop", "stop"]);
        assert!(single.executing.is_empty());
    }

    #[test]
    fn anything_but_a_restart_of_this_resource_alone_waits_for_the_regular_monitor() {
        let group = |a: &str| format!("<group id='g'>{a}<primitive id='b'/></group>");
        for (resources, rc, restarts) in [
            (with_meta("migration-threshold", "1"), 7, false),
            (with_meta("migration-threshold", "2"), 7, true),
            (with_meta("is-managed", "false"), 7, false),
            (with_meta("priority", "1"), 5, false),
            (format!("<clone id='c'>{}</clone>", with_meta("promotable", "true")), 7, false),
            (group("<primitive id='a'/>"), 7, false),
            (group(&with_meta("early-monitor", "true")), 7, true),
            ("<group id='g'><primitive id='b'/><primitive id='a'/></group>".to_owned(), 7, true),
        ] {
            let single = after_crash(&resources, rc);
            assert_eq!(!single.executing.is_empty(), restarts, "{resources}");
            assert!(single.history("a_last_failure_0").is_none());
        }
    }
}

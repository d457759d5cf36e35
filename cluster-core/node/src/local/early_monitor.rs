//! Runs a recurring monitor ahead of its interval when the shell reports an event of its service.
//!
//! That must never end worse than waiting for the regular monitor. So a failure is reported early only if it leads to a
//! restart, and that recovery is [provisional](crate::replica::provisional).

use super::{Context, Job, LocalOperations, Mode, Purpose, Reads};
use crate::fencing::devices;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::Outcome;
use crate::replica::provisional::PROVISIONAL;
use crate::resources::relations::families;
use crate::resources::settings::meta;
use crate::resources::{base, primitive, primitives};
use crate::{Cib, Executed, OpStatus};
use rhapsody_cib::{Element, Score, boolean};
use rhapsody_transition::ActionResource;
use std::collections::BTreeMap;

/// A resource gets this many early monitors at once, and then one in each period.
const BURST: u64 = 5;
const PERIOD_MS: u64 = 2000;
const FAILED_PROMOTED: OcfCode = OcfCode::Other(9);

/// A request for an early run.
#[derive(Debug, Clone)]
pub(crate) struct Trigger {
    pub at: u64,
    pub reason: String,
}

/// A token bucket for each resource. It outlasts a restart of the resource, so that it also slows a crash loop.
#[derive(Default)]
pub(super) struct RateLimit {
    full_at: BTreeMap<String, u64>,
}

impl RateLimit {
    /// Takes a token if there is one before `deadline`, and returns when it may be used.
    pub fn take(&mut self, resource: &str, now: u64, deadline: Option<u64>) -> Option<u64> {
        self.full_at.retain(|_, at| *at > now);
        let full_at = self.full_at.entry(resource.to_owned()).or_insert(now);
        let at = full_at.saturating_sub((BURST - 1) * PERIOD_MS).max(now);
        deadline.is_none_or(|deadline| at < deadline).then(|| {
            *full_at += PERIOD_MS;
            at
        })
    }
}

impl LocalOperations {
    /// A resource that is being stopped, or is in maintenance, has no recurring monitor, so none runs.
    pub fn handle_service_event(&mut self, cx: &mut Context, resource: &str, reason: String) {
        if cx.meta(resource, "early-monitor").and_then(|text| boolean::parse(&text)) == Some(false) {
            return;
        }
        self.suspect_stray(cx, resource, &reason);
        let monitors = self.recurring.values_mut();
        let monitors =
            monitors.filter(|r| r.intent.resource.id == resource && r.intent.task == Task::Monitor);
        // The most frequent one is the cheapest. One with a start-delay may not have begun yet.
        let monitor = monitors.min_by_key(|r| (r.intent.delay_ms(), r.intent.interval_ms));
        if let Some(monitor) = monitor.filter(|monitor| monitor.trigger.is_none())
            && let Some(at) = self.early_monitors.take(resource, cx.now.mono_ms, monitor.due)
        {
            // A run under way may have checked before the event, so another follows it.
            monitor.trigger = Some(Trigger { at, reason });
        }
    }

    /// Whether the cluster would answer this failure with no more than a restart.
    pub(super) fn only_restarts(&self, cx: &Reads, outcome: &Outcome) -> bool {
        let (id, record) = (&outcome.resource.id, &outcome.record);
        let is_soft = record.status == ExecStatus::Done
            && matches!(record.rc, OcfCode::NotRunning | OcfCode::Error | FAILED_PROMOTED);
        let threshold = cx.meta(id, "migration-threshold").and_then(|text| Score::read(&text));
        let bans = threshold.is_some_and(|Score(limit)| limit > 0 && self.fail_count(id) >= limit - 1);
        is_soft && !bans && !escalates(cx.cib(), id)
    }

    fn fail_count(&self, resource: &str) -> i32 {
        let attributes: BTreeMap<_, _> = self.state.attributes.iter().chain(&self.uncounted).collect();
        let counts = attributes.into_iter().filter_map(|(name, count)| {
            let (id, _) = name.strip_prefix("fail-count-")?.rsplit_once('#')?;
            Score::read(count).filter(|_| base(id) == base(resource))
        });
        counts.fold(0, |sum, count| sum.saturating_add(count.0))
    }

    /// Must follow the failure's report, because an idle DC ends it.
    pub(super) fn begin_provisional(&mut self, cx: &mut Context, resource: &str, regular_at: u64) {
        self.preempted.retain(|_, at| *at > cx.now.mono_ms);
        let end = self.preempted.entry(resource.to_owned()).or_insert(regular_at).to_string();
        self.publish_attribute(cx, &format!("{PROVISIONAL}{resource}"), Some(&end));
    }

    pub(super) fn expire_provisional(&mut self, cx: &mut Context) {
        // An attempt that began before the end does not count, however late it fails.
        let is_trying = |id: &str, end| {
            self.running.values().any(|job| job.intent.resource.id == id && job.queued_at < end)
        };
        let over =
            self.state.provisional().filter(|(id, end)| cx.now.mono_ms >= *end && !is_trying(id, *end));
        for name in over.map(|(id, _)| format!("{PROVISIONAL}{id}")).collect::<Vec<_>>() {
            self.publish_attribute(cx, &name, None);
        }
    }

    /// Changes a failure in a provisional recovery to one that the DC answers with another attempt.
    pub(super) fn soften(&mut self, cx: &mut Context, job: &Job, executed: &mut Executed) {
        let intent = &job.intent;
        let has_failed = executed.code().is_some_and(|rc| rc != intent.target_rc().into())
            || matches!(executed.status, OpStatus::Timeout | OpStatus::NotInstalled);
        let recovers = job.purpose == Purpose::Ordered && intent.recorded && !job.is_probe();
        let is_urgent = self.leaving || !matches!(self.mode, Mode::Managed) || !cx.may_decide();
        if !has_failed || !recovers || is_urgent || !cx.is_provisional(&intent.resource.id) {
            return;
        }
        let outcome = self.outcome_of(cx, job, executed, true);
        if intent.task == Task::Stop {
            // The history goes back to "active". The monitors have ended, and are needed again if no other stop follows.
            self.forget_monitors(cx, &intent.resource.id);
            cx.output(cx.operation_event(&outcome));
            executed.status = OpStatus::NotExecuted;
        } else if outcome.record.rc.is_error() && outcome.record.rc != OcfCode::Error {
            executed.exit_reason =
                format!("exit code {}, which does not ban yet. {}", outcome.record.rc, executed.exit_reason);
            (executed.status, executed.rc) = (OpStatus::Done, OcfCode::Error.into());
        }
    }

    pub fn monitored(&self) -> impl Iterator<Item = (&ActionResource, &BTreeMap<String, String>)> {
        let intents = self.recurring.values().map(|recurring| &recurring.intent);
        let monitors = intents.filter(|intent| intent.task == Task::Monitor && intent.delay_ms() == 0);
        monitors.map(|intent| (&intent.resource, &intent.params))
    }
}

impl Reads<'_> {
    pub(super) fn meta(&self, resource: &str, name: &str) -> Option<String> {
        meta(self.cib(), primitive(self.cib(), resource)?, name, self.wall_s())
    }
}

/// Whether an `on-fail` of the resource, or of one that may be restarted with it, asks for more than a restart. Rules
/// are taken to apply. Stops are left out, because they can be retried.
fn escalates(cib: &Cib, resource: &str) -> bool {
    let families = families(cib);
    let related = primitives(cib).filter(|(id, _)| families.get(*id) == families.get(base(resource)));
    let all = related.flat_map(|(_, e)| [e, devices::kind(cib, e)]).flat_map(|e| cib.descendants(e));
    let operations = all.filter(|e| cib.name(*e) == "op" && cib.attr(*e, "name") != Some("stop"));
    let on_fail =
        |e: Element| cib.attr(e, if cib.attr(e, "name") == Some("on-fail") { "value" } else { "on-fail" });
    let mut responses =
        operations.chain(cib.section("op_defaults")).flat_map(|e| cib.descendants(e)).filter_map(on_fail);
    responses.any(|response| !matches!(response, "restart" | "demote" | "ignore"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Input;
    use crate::testing::{SingleNode, action};

    /// A node on which these operations of `a` have succeeded.
    fn after(tasks: &[&str]) -> SingleNode {
        configured("", tasks)
    }

    fn configured(settings: &str, tasks: &[&str]) -> SingleNode {
        let mut one = SingleNode::new(&format!(
            "<resources><group id='g'><primitive id='a'>{settings}</primitive><primitive id='b'/></group>\
             <primitive id='c'/></resources>"
        ));
        for task in tasks {
            one.plan(vec![action(1, task, "a", "")]);
            one.ends(0);
        }
        one
    }

    fn event(one: &mut SingleNode) {
        one.give(Input::ServiceEvent { resource: "a".into(), reason: "process 7 exited".into() });
    }

    #[test]
    fn the_most_frequent_monitor_runs_at_once_and_decides() {
        let mut one = after(&["start", "monitor 100000", "monitor 20000"]).crash(&[]);
        assert_eq!(one.node.monitored().count(), 2);
        for (rc, has_failed) in [(0, false), (7, true)] {
            event(&mut one);
            assert_eq!(one.ends(rc).interval_ms, 20_000);
            assert_eq!(one.history("a_last_failure_0").is_some(), has_failed);
        }
    }

    fn meta(name: &str, value: &str) -> String {
        format!("<meta_attributes id='m'><nvpair id='n' name='{name}' value='{value}'/></meta_attributes>")
    }

    #[test]
    fn the_meta_attribute_turns_them_off() {
        let mut one = configured(&meta("early-monitor", "false"), &["start", "monitor 20000"]);
        event(&mut one);
        assert!(one.executes.is_empty());
    }

    #[test]
    fn a_ban_or_fencing_waits_for_the_regular_monitor_which_keeps_its_time() {
        let on_fail = |op| format!("<operations><op id='o' name='{op}' on-fail='fence'/></operations>");
        for (settings, rc, waits) in [
            (meta("migration-threshold", "1"), 7, true),
            (meta("migration-threshold", "2"), 7, false),
            (on_fail("monitor"), 7, true),
            (on_fail("start"), 7, true),
            (on_fail("stop"), 7, false),
            (String::new(), 5, true),
        ] {
            let mut one = configured(&settings, &["start", "monitor 20000"]);
            one.pass(15_000);
            event(&mut one);
            one.ends(rc);
            assert_eq!(one.history("a_last_failure_0").is_none(), waits, "{settings}");
            one.pass(5000);
            one.ends(rc);
            assert_eq!(one.node.own_attribute("fail-count-a#monitor_20000"), Some("1"));
        }
    }

    #[test]
    fn a_failed_recovery_counts_once_the_regular_monitor_was_due() {
        for (task, id, wait_ms, counts) in [
            ("start", "a", 0, false),
            ("start", "b", 0, false),
            ("stop", "a", 0, false),
            ("start", "c", 0, true),
            ("start", "a", 20_000, true),
            ("stop", "a", 20_000, true),
        ] {
            let mut one = configured("", &["start", "monitor 20000"]);
            event(&mut one);
            one.ends(7);
            one.pass(wait_ms);
            if wait_ms > 0 {
                one.ends(7);
            }
            one.answer(vec![action(1, task, id, "")], None);
            assert_eq!(one.ends(6).task, task);
            assert_eq!(
                one.node.own_attribute(&format!("fail-count-{id}#{task}_0")).is_some(),
                counts,
                "{task} {id}"
            );
            assert_eq!(one.history(&format!("{id}_last_0")).unwrap()["rc-code"] == "6", counts);
        }
    }

    #[test]
    fn failures_count_again_after_a_complete_recovery() {
        let mut one = after(&["start", "monitor 20000"]);
        event(&mut one);
        one.ends(7);
        one.answer(vec![action(1, "start", "a", "")], None);
        one.ends(0);
        one.plan(vec![action(1, "stop", "a", "")]);
        one.ends(1);
        assert_eq!(one.node.own_attribute("fail-count-a#stop_0"), Some("INFINITY"));
    }

    #[test]
    fn events_during_a_run_cause_one_more() {
        let mut one = after(&["start"]);
        one.plan(vec![action(1, "monitor 20000", "a", "")]);
        for _ in 0..2 {
            event(&mut one);
            event(&mut one);
            one.ends(0);
        }
        assert_eq!(one.ends(0).task, "monitor");
        assert!(one.executes.is_empty());
    }

    #[test]
    fn nothing_runs_without_a_monitor_or_during_a_stop() {
        let mut one = after(&["start"]);
        event(&mut one);
        assert!(one.executes.is_empty());

        let mut one = after(&["start", "monitor 20000"]);
        one.plan(vec![action(1, "stop", "a", "")]);
        event(&mut one);
        assert_eq!(one.ends(0).task, "stop");
        assert!(one.executes.is_empty());
    }

    #[test]
    fn events_over_the_limit_are_delayed() {
        let mut one = after(&["start", "monitor 20000"]);
        for _ in 0..BURST {
            event(&mut one);
            one.ends(0);
        }
        event(&mut one);
        one.pass(PERIOD_MS / 2);
        assert!(one.executes.is_empty());
        one.pass(PERIOD_MS / 2);
        assert_eq!(one.executes.len(), 1);
    }
}

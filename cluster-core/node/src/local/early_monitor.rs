//! Runs a recurring monitor ahead of its interval when the shell reports an event of its service.
//!
//! That must never end worse than waiting for the regular monitor. So the cluster never learns of an early failure. It
//! leads to at most one [restart in place](super::restart) until the regular monitor, which keeps its time.

use super::{Context, LocalOperations, Reads};
use crate::ocf::Task;
use crate::resources::primitive;
use crate::resources::settings::meta;
use rhapsody_cib::boolean;
use rhapsody_transition::ActionResource;
use std::collections::BTreeMap;

/// A resource gets this many early monitors at once, and then one in each period.
const BURST: u64 = 5;
const PERIOD_MS: u64 = 2000;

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
        if cx.early_monitor_setting(resource) == Some(false) {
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

    pub(super) fn early_monitor_setting(&self, resource: &str) -> Option<bool> {
        boolean::parse(&self.meta(resource, "early-monitor")?)
    }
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
        let mut one =
            SingleNode::new(&format!("<resources><primitive id='a'>{settings}</primitive></resources>"));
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
    fn the_most_frequent_monitor_runs_at_once() {
        let mut one = after(&["start", "monitor 100000", "monitor 20000"]).crash(&[]);
        assert_eq!(one.node.monitored().count(), 2);
        event(&mut one);
        assert_eq!(one.ends(0).interval_ms, 20_000);
        assert!(one.executes.is_empty());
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

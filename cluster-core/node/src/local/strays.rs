//! Finds services that run although the history shows them as stopped, because a socket, a timer or a user has started
//! them.

use super::early_monitor::Trigger;
use super::{Context, LocalOperations, Reads};
use crate::ocf::Task;
use crate::replica::entry::{Intent, digest_of};
use crate::resources::primitive;
use crate::resources::settings::{parents, stop_timeout_ms};
use rhapsody_protocol::EventData;
use rhapsody_transition::ActionResource;

/// Longer than the 90 s after which systemd kills a unit.
const STOP_TIMEOUT_MS: u64 = 100_000;

impl LocalOperations {
    pub fn stopped(&self) -> impl Iterator<Item = ActionResource> {
        let stopped = self.state.resources.iter().filter(|(_, history)| history.shows_stopped());
        stopped.map(|(id, history)| history.resource(id))
    }

    /// Schedules a check of a stopped unit. The only event that such a unit can have is that it has become active.
    pub(super) fn suspect_stray(&mut self, cx: &Reads, resource: &str, reason: &str) {
        if self.stopped_unit(resource).is_some()
            && !self.strays.contains_key(resource)
            && let Some(at) = self.early_monitors.take_token(resource, cx.now.mono_ms, None)
        {
            self.strays.insert(resource.to_owned(), Trigger { at, reason: reason.to_owned() });
        }
    }

    fn stopped_unit(&self, id: &str) -> Option<ActionResource> {
        let history = self.state.resources.get(id)?;
        (matches!(history.class.as_str(), "systemd" | "service") && history.shows_stopped())
            .then(|| history.resource(id))
    }

    /// Handles the stray units that are a second copy. A unit is left alone while it is the only copy, so that an
    /// administrator can test a disabled resource.
    pub(super) fn tick_strays(&mut self, cx: &mut Context) {
        for (id, stray) in std::mem::take(&mut self.strays) {
            let Some(resource) = self.stopped_unit(&id) else { continue };
            let others = cx.status().nodes.iter().filter(|(node, _)| **node != cx.me());
            let mut histories = others.filter_map(|(_, state)| state.resources.get(&id));
            if cx.now.mono_ms >= stray.at
                && histories.any(|history| history.shows_active() && !history.shows_stopped())
            {
                self.handle_stray(cx, resource, &stray.reason);
            } else {
                self.strays.insert(id, stray);
            }
        }
    }

    /// Logs the second copy, stops it if `multiple-active` allows that, and probes the resource.
    fn handle_stray(&mut self, cx: &mut Context, resource: ActionResource, reason: &str) {
        let (cib, id) = (cx.cib(), resource.id.clone());
        let Some(element) = primitive(cib, &id) else { return };
        let is_cloned = parents(cib, element).any(|parent| cib.name(parent) != "group");
        let unit_name = |r: &ActionResource| r.agent.trim_end_matches(".service").to_owned();
        let is_used_by_other_resource =
            self.started.values().any(|other| unit_name(&other.resource) == unit_name(&resource));
        if is_cloned || is_used_by_other_resource || cx.is_unmanaged(&id) {
            return;
        }
        let node = cx.name(cx.me());
        let text = format!("a second copy of {id} was started on {node} outside the cluster: {reason}");
        cx.event(text, EventData::EarlyMonitor { node, resource: id.to_owned(), reason: reason.to_owned() });
        // The scheduler cannot tell which copy is the cluster's, and would restart both.
        if cx.meta(&id, "multiple-active").is_none_or(|policy| policy == "stop_unexpected") {
            let timeout_ms = stop_timeout_ms(cib, element).unwrap_or(STOP_TIMEOUT_MS);
            let stop =
                Intent { recorded: false, timeout_ms, ..cx.unscheduled_intent(Task::Stop, resource.clone()) };
            self.begin_intent(cx, &stop);
        }
        self.probe_stopped(cx, resource);
    }

    /// Probes the resources whose histories the DC does not erase after maintenance, because they have a failure or a
    /// lock.
    pub(super) fn probe_after_maintenance(&mut self, cx: &mut Context) {
        for (node, id, history) in cx.unverified_after_maintenance() {
            let is_stopped = self.state.resources.get(id).is_some_and(|local| local.shows_stopped());
            if node == cx.me() && !history.is_dispensable() && is_stopped && self.stopped.contains_key(id) {
                self.probe_stopped(cx, history.resource(id));
            }
        }
    }

    /// Probes a stopped resource with the parameters that it last ran with here.
    fn probe_stopped(&mut self, cx: &mut Context, resource: ActionResource) {
        let params = self.stopped.get(&resource.id).map(|last| last.all_params()).unwrap_or_default();
        let probe = Intent {
            digest: digest_of(&params, 0),
            params,
            ..cx.unscheduled_intent(Task::Monitor, resource)
        };
        self.begin_intent(cx, &probe);
    }
}

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{SingleNode, action};

    #[test]
    fn a_unit_is_stopped_once_it_is_a_second_copy() {
        for (setting, expected) in [
            ("name='priority' value='1'", &["stop", "monitor"][..]),
            ("name='multiple-active' value='block'", &["monitor"]),
            ("name='is-managed' value='false'", &[]),
            ("name='early-monitor' value='false'", &[]),
        ] {
            let mut single = SingleNode::new(&format!(
                "<resources><primitive id='a'><meta_attributes id='m'><nvpair id='n' {setting}/></meta_attributes>\
                 </primitive></resources>"
            ));
            let [started, _] = ["start", "stop"].map(|task| {
                let mut action = action(1, task, "a", "");
                action.resource.as_mut().unwrap().class = "systemd".into();
                single.run_transition(vec![action]);
                single.finish_last(0);
                single.status_mut().nodes[&1].clone()
            });
            single.handle(Input::ServiceEvent { resource: "a".into(), reason: "a.service is active".into() });
            assert!(single.executing.is_empty());
            single.status_mut().nodes.entry(2).or_default().facts = started.facts;
            single.advance(1);
            expected.iter().for_each(|task| assert_eq!(single.finish_last(0).task, *task));
            assert!(single.executing.is_empty(), "{setting}");
        }
    }
}

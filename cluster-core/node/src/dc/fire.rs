//! From an action of the graph to something that happens.

use super::Flight;
use crate::replica::entry::{Entry, Intent};
use crate::replica::status::is_reload;
use crate::{Bug, Node, NodeId};
use rhapsody_cib::digest;
use rhapsody_transition::{Action, ActionKind};
use serde_json::json;
use std::collections::BTreeMap;

/// Beyond an operation's own timeout: its way to the node and back, and the queue there.
pub(super) const GRACE_MS: u64 = 10_000;
/// A node that has nothing left to stop stays so long at most, for the sake of the others.
const LEAVE_MS: u64 = 5_000;
const TIMEOUT_DEFAULT_MS: u64 = 20_000;
/// Each action is told to each member. Beyond so many messages the rest waits for the next call, which is asked
/// for at once: what has come in meanwhile is not kept waiting by a large transition.
const MESSAGES_A_STEP: usize = 256;

impl Node {
    pub(crate) fn has_said_enough(&self) -> bool {
        self.said_in_step >= MESSAGES_A_STEP
    }

    pub(crate) fn fire_ready(&mut self) {
        // Each confirmation may free others; a graph is finite.
        for _ in 0..100_000 {
            if !self.may_act() || self.has_said_enough() {
                return;
            }
            let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut()) else { return };
            let mut ready = runner.ready_ids();
            // Who leaves ends the view, and with it this transition: the rest goes first.
            ready.sort_by_cached_key(|id| {
                runner.action(*id).is_some_and(|action| action.task == "do_shutdown")
            });
            let mut progress = false;
            for id in ready {
                let action = self.dc.as_ref().and_then(|dc| dc.runner.as_ref()?.action(id));
                let Some(action) = action.filter(|_| !self.has_said_enough()).cloned() else { return };
                progress |= self.fire(&action);
            }
            if !progress {
                return;
            }
        }
    }

    fn runner_do(&mut self, what: impl FnOnce(&mut super::runner::Runner)) {
        if let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut()) {
            what(runner);
        }
    }

    /// Fires one action; false if it has to wait for a time.
    fn fire(&mut self, action: &Action) -> bool {
        let id = action.id;
        let node = self.action_node(action);
        match (action.kind, action.task.as_str()) {
            (ActionKind::Cluster, "stonith") => return self.fire_stonith(action),
            (ActionKind::Cluster, "do_shutdown") => {
                if node.is_some_and(|node| self.is_at_work(node)) || self.others_are_at_work() {
                    return false;
                }
                self.runner_do(|r| r.confirm(id));
                if let Some(node) = node {
                    let text = format!("{} may leave", self.name(node));
                    self.event("shutdown", text, json!({"node": self.name(node)}));
                    self.order(Entry::Dismiss { node });
                }
            }
            (_, "clear_failcount") => {
                self.runner_do(|r| r.confirm(id));
                if let (Some(node), Some(resource)) = (node, &action.resource) {
                    for entry in self.failures_of(node, &resource.id, None) {
                        self.order_own(entry);
                    }
                    let history =
                        self.replica.status.parts.get(&node).and_then(|p| p.resources.get(&resource.id));
                    // A failed probe has no fail count, whose end would bring the plan that tries it again.
                    if history.is_some_and(|history| history.ops.contains_key("last_failure_0"))
                        && !self.has_bug(Bug::RestsAfterFailedProbes)
                    {
                        self.plan_again();
                    }
                    let (resource, slot) = (resource.id.clone(), Some("last_failure_0".to_owned()));
                    self.order_own(Entry::Forget { node, resource, slot, transition_key: None });
                }
            }
            (_, "lrm_delete" | "delete") => {
                self.runner_do(|r| r.confirm(id));
                if let (Some(node), Some(resource)) = (node, &action.resource) {
                    let resource = resource.id.clone();
                    self.order_own(Entry::Forget { node, resource, slot: None, transition_key: None });
                }
            }
            (ActionKind::Resource, _) => match (node, &action.resource) {
                (Some(node), Some(resource)) => {
                    let part = self.replica.status.parts.get(&node).filter(|_| action.task == "stop");
                    let too_soon =
                        part.is_some_and(|part| self.may_yet_arrive(part, &resource.id) && self.may_decide());
                    if too_soon
                        || self.is_as_good_as_gone(node)
                        || self.goes_to_the_doomed(&resource.id)
                        || self.awaits_related(action, node, &resource.id)
                        || self.awaits_unplanned(action, &resource.id)
                        || self.is_changing(node, &resource.id, &action.task, &action.key)
                    {
                        return false;
                    }
                    self.fire_operation(action, node);
                }
                _ => {
                    self.runner_do(|r| r.fail(id));
                    self.abort_transition(&format!("no member can perform {}", action.key));
                }
            },
            _ => {
                // A cluster action that this build does not know: it cannot be left undone in silence.
                self.event(
                    "transition",
                    format!("{} is not known here", action.task),
                    json!({"key": action.key}),
                );
                self.runner_do(|r| r.fail(id));
            }
        }
        true
    }

    /// A member that was fenced, or let go: the next view is without it, and brings another plan.
    fn is_as_good_as_gone(&self, node: NodeId) -> bool {
        let Some(life) = self.view().and_then(|view| view.members.get(&node)) else { return false };
        let is_over = self.fencing.over.get(&node).is_some_and(|over| over >= life);
        let is_dismissed = self.replica.status.parts.get(&node).is_some_and(|part| !part.expected);
        (is_over || is_dismissed) && !self.has_bug(Bug::OrdersTheFenced)
    }

    /// It stays where it is until it is known whether its next node lives on.
    fn goes_to_the_doomed(&self, resource: &str) -> bool {
        let waiting = || self.dc.iter().flat_map(|dc| &dc.runner).flat_map(|runner| runner.waiting());
        self.doomed().any(|node| {
            waiting().any(|action| {
                matches!(action.task.as_str(), "start" | "promote" | "migrate_from")
                    && action.node.as_deref() == Some(node)
                    && action.resource.as_ref().is_some_and(|r| r.id == resource)
            })
        })
    }

    /// A stop that was ordered earlier is not in this transition; as long as it runs, so may the resource.
    /// And a probe that has begun may find one, and a migration may bring one.
    pub(crate) fn is_at_work(&self, node: NodeId) -> bool {
        let part = self.replica.status.parts.get(&node);
        let brings = |flight: &Flight| part.is_some_and(|part| part.arrives_from(&flight.resource).is_some());
        let mut flights = self.dc.iter().flat_map(|dc| &dc.flights);
        flights.any(|(key, flight)| (key.0 == node && flight.tells()) || brings(flight))
            || part.is_some_and(|part| part.pending().next().is_some())
    }

    /// What an earlier transition has begun with this resource may make of it what this plan does not know:
    /// a monitor of what is just being stopped would find a failure. Its end brings another plan.
    fn is_changing(&self, node: NodeId, resource: &str, task: &str, key: &str) -> bool {
        if self.has_bug(Bug::ForgetsWhatFlies) {
            return false;
        }
        let Some(dc) = self.dc.as_ref().filter(|_| !matches!(task, "notify" | "cancel")) else {
            return false;
        };
        let same = (node, flight_key(task, key));
        let mut there = dc.flights.range((node, String::new())..).take_while(|(key, _)| key.0 == node);
        !dc.flights.contains_key(&same) && there.any(|(_, flight)| flight.changes(resource))
    }

    /// The members that stay take over what ran on the one that leaves, and their agents are told of it:
    /// cut short, that would be told again, or never. They are not awaited for long.
    fn others_are_at_work(&mut self) -> bool {
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return false };
        let busy = dc.runner.as_ref().is_some_and(|runner| runner.flying() > 0);
        let until = *dc.leave_at.get_or_insert(now + LEAVE_MS);
        if busy && now < until && !self.config.has_bug(Bug::LeavesAmidNotifications) {
            return true;
        }
        dc.leave_at = None;
        false
    }

    /// The member that performs an action (the router for a remote node).
    pub(crate) fn action_node(&self, action: &Action) -> Option<NodeId> {
        let name = action.router_node.as_ref().or(action.node.as_ref())?;
        self.id_of(name).or_else(|| action.node_id.as_ref().and_then(|id| id.parse().ok()))
    }

    fn fire_operation(&mut self, action: &Action, node: NodeId) {
        let id = action.id;
        let now = self.now.mono_ms;
        if self.replica.status.parts.get(&node).is_some_and(|part| part.away) {
            // Nothing is done there meanwhile; at most a monitor would have been ended.
            self.runner_do(|r| r.confirm(id));
            return;
        }
        let watched =
            action.resource.as_ref().filter(|_| action.task == "monitor" && action.interval_ms() > 0);
        if watched.is_some_and(|resource| self.is_between_halves(node, &resource.id)) {
            // As when it was unmanaged meanwhile: a monitor would find a failure at both ends.
            self.runner_do(|r| r.confirm(id));
            return;
        }
        let incarnation = self.view().and_then(|v| v.members.get(&node).copied());
        let (Some(incarnation), Some(resource)) = (incarnation, action.resource.clone()) else {
            self.runner_do(|r| r.fail(id));
            self.abort_transition(&format!("{} is not a member", self.name(node)));
            return;
        };
        let rises = matches!(action.task.as_str(), "start" | "promote");
        if rises && self.dc.as_ref().is_some_and(|dc| dc.frozen.contains(&resource.id)) {
            self.runner_do(|r| r.fail(id));
            return;
        }
        let flight_key = (node, flight_key(&action.task, &action.key));
        let number = self.transitions;
        let transition_key = format!("{}:{number}:{}:{}", id.0, action.target_rc(), self.transition_uuid());
        let mut timeout_ms = action.timeout_ms().unwrap_or(TIMEOUT_DEFAULT_MS);
        // The scheduler names no operation where none is configured.
        if action.task == "stop" && action.meta("name").is_none() {
            timeout_ms = timeout_ms.max(self.last_stop_timeout_ms(&resource.id));
        }
        let delay = action.meta("start_delay").and_then(|v| v.parse().ok()).unwrap_or(0);
        let flight = Flight {
            transition_key: transition_key.clone(),
            deadline: now + timeout_ms + delay + GRACE_MS,
            resource: resource.id.clone(),
            task: action.task.clone(),
            adopted: false,
        };
        let recorded = flight.tells();
        let Some(dc) = &mut self.dc else { return };
        if let Some(runner) = &mut dc.runner {
            runner.flies(id);
        }
        // The same thing is under way already, ordered by an aborted transition or an earlier
        // coordinator: its result will do.
        if dc.flights.contains_key(&flight_key) {
            if is_reload(&action.task) {
                // Unless it has older parameters, which the next plan sees.
                self.plan_again();
            }
            return;
        }
        dc.flights.insert(flight_key, flight);
        let intent = Intent {
            node,
            incarnation,
            resource,
            task: action.task.clone(),
            key: action.key.clone(),
            interval_ms: action.interval_ms(),
            timeout_ms,
            digest: digest_of(&action.params, action.interval_ms()),
            params: action.params.clone(),
            transition_key,
            recorded,
            ordered_at: self.wall_s(),
        };
        self.order(Entry::Intent(Box::new(intent)));
    }

    /// Identifies the life of the coordinator in transition keys; 36 characters, as Pacemaker's.
    pub(crate) fn transition_uuid(&self) -> String {
        let life = self.config.incarnation;
        format!("{:08x}-{:04x}-4000-8000-{:012x}", self.me(), (life >> 48) & 0xffff, life & 0xffff_ffff_ffff)
    }

    /// What forgets the failures of a resource on a node: all, or those of one operation (`monitor_10000`).
    pub(crate) fn failures_of(&self, node: NodeId, resource: &str, operation: Option<&str>) -> Vec<Entry> {
        let Some(part) = self.replica.status.parts.get(&node) else { return Vec::new() };
        part.attributes
            .keys()
            .filter(|name| {
                let rest = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
                let Some((rsc, op)) = rest.and_then(|r| r.rsplit_once('#')) else { return false };
                let base = rsc.split_once(':').map_or(rsc, |(base, _)| base);
                (rsc == resource || base == resource) && operation.is_none_or(|o| o == op)
            })
            .map(|name| Entry::Attribute { node, name: name.clone(), value: None })
            .collect()
    }
}

/// `op-digest`.
pub(crate) fn digest_of(params: &BTreeMap<String, String>, interval_ms: u64) -> String {
    let recurring = interval_ms > 0;
    let params = params.iter().map(|(k, v)| (k.as_str(), v.as_str()));
    digest::op_digest(params.filter(|(name, _)| digest::in_op_digest(name, recurring)))
}

/// A cancel and the operation that it ends are two things.
pub(crate) fn flight_key(task: &str, key: &str) -> String {
    if task == "cancel" { format!("cancel {key}") } else { key.to_owned() }
}

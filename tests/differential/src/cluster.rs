//! A simulated cluster. Unlike `crm_simulate`, it leaves the status that a live cluster would: a stop ends the
//! monitors, a failed start counts as INFINITY, time passes, and agents set their node attributes.

use crate::edit::Cib;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::nvpair;
use rhapsody_scheduler::{Options, schedule_document};
use rhapsody_transition::{Action, ActionId, ActionKind};
use rhapsody_xml::Element;

/// The fixed time at which every case is scheduled, in seconds since 1970.
pub const NOW: i64 = 1_700_000_000;

/// The parameter that no agent can reload.
pub const FIXED_PARAMETER: &str = "state";

/// The limit for `settle`. Without stickiness, some layouts never become idle.
const TRANSITIONS_MAX: usize = 6;

pub struct Cluster {
    pub cib: Cib,
    /// The scores that a promotable agent sets when it is unpromoted, and when it is promoted.
    promotion_scores: [&'static str; 2],
    /// The recurring actions that run.
    pub monitors: Vec<Action>,
    /// The number of recorded operations, which is the last call id.
    calls: i64,
}

/// Runs our scheduler, and returns the actions of the transition.
pub fn transition(cib: &Cib) -> Vec<Action> {
    schedule_document(&cib.0, &Options { now: NOW, ..Options::default() }).transition.actions
}

impl Cluster {
    pub fn boot(cib: Cib, promotion_scores: [&'static str; 2]) -> Cluster {
        let mut cluster = Cluster { cib, promotion_scores, monitors: Vec::new(), calls: 0 };
        for node in cluster.cib.all("node") {
            cluster.join(&cluster.cib.id(node));
        }
        if !cluster.cib.all("rsc_ticket").is_empty() {
            cluster.set_ticket("granted", "true");
        }
        cluster
    }

    pub fn online(&self) -> Vec<String> {
        let states = self.cib.all("node_state").into_iter();
        states
            .filter(|&state| self.cib.attr(state, "crmd") == "online")
            .map(|state| self.cib.id(state))
            .collect()
    }

    fn state(&mut self, node: &str) -> Element {
        self.cib.child(self.cib.section("status"), "node_state", node)
    }

    fn set_membership(&mut self, node: &str, [in_ccm, crmd, join, expected]: [&str; 4]) {
        let state = self.state(node);
        let attributes =
            [("uname", node), ("in_ccm", in_ccm), ("crmd", crmd), ("join", join), ("expected", expected)];
        self.cib.set(state, &attributes);
        self.cib.remove_where(state, |cib, e| cib.0.name(e) == "transient_attributes");
        self.monitors.retain(|monitor| monitor.node.as_deref() != Some(node));
        let (online, node_count) = (self.online(), self.cib.all("node").len());
        // A two-node cluster keeps its quorum, as with `two_node`.
        let quorum = if node_count == 2 || 2 * online.len() > node_count { "1" } else { "0" };
        let dc = online.first().map_or("", String::as_str);
        self.cib.set(self.cib.0.root(), &[("have-quorum", quorum), ("dc-uuid", dc)]);
    }

    fn erase_history(&mut self, node: &str) {
        let state = self.state(node);
        self.cib.remove_where(state, |cib, e| cib.0.name(e) == "lrm");
    }

    pub fn join(&mut self, node: &str) {
        self.erase_history(node);
        self.set_membership(node, ["true", "online", "member", "member"]);
    }

    pub fn lose(&mut self, node: &str) {
        self.set_membership(node, ["false", "offline", "down", "member"]);
    }

    pub fn set_ticket(&mut self, name: &str, value: &str) {
        let tickets = self.cib.child(self.cib.section("status"), "tickets", "");
        let ticket = self.cib.child(tickets, "ticket_state", "site");
        self.cib.set(ticket, &[("last-granted", &NOW.to_string()), (name, value)]);
    }

    fn attributes(&mut self, node: &str) -> Element {
        let state = self.state(node);
        let transient = self.cib.child(state, "transient_attributes", node);
        self.cib.child(transient, "instance_attributes", &format!("status-{node}"))
    }

    /// Sets a transient node attribute. An empty value deletes it.
    pub fn set_attribute(&mut self, node: &str, name: &str, value: &str) {
        let block = self.attributes(node);
        nvpair::set_or_remove(&mut self.cib.0, block, name, value);
    }

    /// Runs transitions until only pseudo-actions remain.
    pub fn settle(&mut self) {
        for _ in 0..TRANSITIONS_MAX {
            let actions = transition(&self.cib);
            if actions.iter().all(|action| action.kind == ActionKind::Pseudo) {
                return;
            }
            self.run(&actions, None);
        }
    }

    /// Runs a transition. `failure` is an action that fails, with its exit code; only the actions that are ready at the
    /// same time still complete.
    pub fn run(&mut self, actions: &[Action], failure: Option<(ActionId, i32)>) {
        let mut done: Vec<ActionId> = Vec::new();
        while !failure.is_some_and(|(id, _)| done.contains(&id)) {
            let is_ready = |a: &&Action| !done.contains(&a.id) && a.inputs.iter().all(|id| done.contains(id));
            let ready: Vec<&Action> = actions.iter().filter(is_ready).collect();
            if ready.is_empty() {
                return;
            }
            for action in ready {
                let failure = failure.filter(|&(id, _)| id == action.id);
                self.perform(action, failure.map_or(action.target_rc(), |(_, rc)| rc));
                done.push(action.id);
            }
        }
    }

    /// Records an action with the exit code `rc`, and applies its effects. An action on a node is a fencing or a
    /// shutdown.
    pub fn perform(&mut self, action: &Action, rc: i32) {
        let Some(node) = action.node.as_deref().filter(|_| action.kind != ActionKind::Pseudo) else { return };
        let Some(resource) = &action.resource else {
            if action.task == "stonith" {
                self.erase_history(node);
            }
            return self.set_membership(node, ["false", "offline", "down", "down"]);
        };
        let (id, state) = (resource.id.split(':').next().unwrap_or_default(), self.state(node));
        let lrm = self.cib.child(state, "lrm", node);
        let list = self.cib.child(lrm, "lrm_resources", "");
        let history = self.cib.child(list, "lrm_resource", id);
        let provider = resource.provider.as_deref().unwrap_or_default();
        self.cib
            .set(history, &[("class", &resource.class), ("provider", provider), ("type", &resource.agent)]);
        match action.task.as_str() {
            "notify" => return,
            "cancel" => return self.cancel(history, node, &format!("{id}_monitor_{}", action.interval_ms())),
            "clear_failcount" => {
                let (counter, entry) = (format!("-{id}#"), format!("{id}_last_failure_0"));
                return self.cib.remove_where(state, |cib, e| {
                    cib.attr(e, "name").contains(&counter) || cib.id(e) == entry
                });
            }
            "monitor" if action.is_probe() => {}
            "monitor" => {
                let key = format!("{id}_monitor_{}", action.interval_ms());
                self.monitors.push(Action { key, ..action.clone() });
            }
            _ => self.cancel(history, node, &format!("{id}_monitor_")),
        }
        self.record(history, action, rc);
        if rc != action.target_rc() {
            return self.count_failure(node, id, action);
        }
        let [unpromoted, promoted] = self.promotion_scores;
        let score = format!("master-{id}");
        match (resource.agent.as_str(), action.task.as_str()) {
            ("Stateful", "start" | "demote") => self.set_attribute(node, &score, unpromoted),
            ("Stateful", "promote") => self.set_attribute(node, &score, promoted),
            ("Stateful", "stop") => self.set_attribute(node, &score, ""),
            ("ping", "start") => self.set_attribute(node, "pingd", "1000"),
            ("ping", "stop") => self.set_attribute(node, "pingd", ""),
            _ => {}
        }
    }

    fn cancel(&mut self, history: Element, node: &str, prefix: &str) {
        self.cib.remove_where(history, |cib, entry| cib.attr(entry, "id").starts_with(prefix));
        self.monitors
            .retain(|monitor| monitor.node.as_deref() != Some(node) || !monitor.key.starts_with(prefix));
    }

    fn count_failure(&mut self, node: &str, id: &str, action: &Action) {
        let operation = format!("{id}#{}_{}", action.task, action.interval_ms());
        let (block, counter) = (self.attributes(node), format!("fail-count-{operation}"));
        let before: u32 = nvpair::get(&self.cib.0, block, &counter).and_then(|n| n.parse().ok()).unwrap_or(0);
        let count = match action.task.as_str() {
            "start" | "stop" => "INFINITY".to_owned(),
            "monitor" | "promote" | "demote" if !action.is_probe() => (before + 1).to_string(),
            _ => return,
        };
        self.set_attribute(node, &counter, &count);
        self.set_attribute(node, &format!("last-failure-{operation}"), &NOW.to_string());
    }

    /// Writes the `lrm_rsc_op` entries of an operation, as the controller would.
    fn record(&mut self, history: Element, action: &Action, rc: i32) {
        self.calls += 1;
        let (id, interval_ms, failed) =
            (self.cib.id(history), action.interval_ms(), rc != action.target_rc());
        let task = match action.task.as_str() {
            "reload" | "reload-agent" if failed => "monitor",
            "reload" | "reload-agent" => "start",
            task => task,
        };
        let key = format!("{id}_{task}_{interval_ms}");
        let transition =
            format!("{}:1:{}:00000000-0000-0000-0000-000000000000", self.calls, action.target_rc());
        let params = || action.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let mut values = vec![
            ("operation_key", key.clone()),
            ("operation", task.to_owned()),
            ("on_node", action.node.clone().unwrap_or_default()),
            ("transition-magic", format!("0:{rc};{transition}")),
            ("transition-key", transition),
            ("call-id", self.calls.to_string()),
            ("rc-code", rc.to_string()),
            ("op-status", "0".to_owned()),
            ("interval", interval_ms.to_string()),
            ("last-rc-change", (NOW - 10_000 + self.calls).to_string()),
            ("op-digest", op_digest(params().filter(|(name, _)| in_op_digest(name, interval_ms > 0)))),
        ];
        if interval_ms == 0 {
            values.push(("op-force-restart", format!(" {FIXED_PARAMETER} ")));
            values.push((
                "op-restart-digest",
                op_digest(params().filter(|(name, _)| *name == FIXED_PARAMETER)),
            ));
        }
        for side in ["migrate_source", "migrate_target"] {
            values.extend(action.meta(side).map(|node| (side, node.to_owned())));
        }
        let regular_entry =
            if interval_ms == 0 { Some(format!("{id}_last_0")) } else { (!failed).then_some(key) };
        for entry in regular_entry.into_iter().chain(failed.then(|| format!("{id}_last_failure_0"))) {
            let entry = self.cib.child(history, "lrm_rsc_op", &entry);
            values.iter().for_each(|(name, value)| self.cib.0.set_attr(entry, name, value));
        }
    }
}

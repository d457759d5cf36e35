//! The effects of one action on a simulated cluster: its operation history, fail counts, monitors and node attributes.

use super::{Cluster, DOWN, FIXED_PARAMETER, NOW, PromotionScores};
use crate::cib::without_instance;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::nvpair;
use rhapsody_transition::{Action, ActionKind, ActionResource};
use rhapsody_xml::Element;

/// The time at which the history begins. Each operation is recorded one second after the previous one.
const HISTORY_START: i64 = NOW - 10_000;

/// A primitive on one node.
#[derive(Clone, Copy)]
struct Target<'a> {
    node: &'a str,
    /// The primitive's id, without an instance number.
    id: &'a str,
    /// Its `lrm_resource` element.
    history: Element,
}

impl Cluster {
    /// Records an action with the exit code `rc`, and applies its effects.
    pub fn perform(&mut self, action: &Action, rc: i32) {
        let Some(node) = action.node.as_deref().filter(|_| action.kind != ActionKind::Pseudo) else { return };
        if let Some(resource) = &action.resource {
            self.perform_on_resource(node, resource, action, rc);
        } else {
            // An action on a node is a fencing or a shutdown.
            if action.task == "stonith" {
                self.erase_history(node);
            }
            self.set_membership(node, DOWN);
        }
    }

    fn perform_on_resource(&mut self, node: &str, resource: &ActionResource, action: &Action, rc: i32) {
        let id = without_instance(&resource.id);
        let target = Target { node, id, history: self.ensure_history(node, id, resource) };
        match action.task.as_str() {
            // Notifications leave no history.
            "notify" => {}
            "cancel" => self.cancel_monitors(target, &monitor_key(id, action)),
            "clear_failcount" => self.clear_failures(target),
            _ => {
                self.update_monitors(target, action);
                self.record(target, action, rc);
                if rc == action.target_rc() {
                    self.set_agent_attributes(target, &resource.agent, &action.task);
                } else {
                    self.count_failure(target, action);
                }
            }
        }
    }

    fn ensure_history(&mut self, node: &str, id: &str, resource: &ActionResource) -> Element {
        let state = self.ensure_node_state(node);
        let lrm = self.cib.ensure_child(state, "lrm", node);
        let resources = self.cib.ensure_child(lrm, "lrm_resources", "");
        let history = self.cib.ensure_child(resources, "lrm_resource", id);
        let provider = resource.provider.as_deref().unwrap_or_default();
        self.cib.set_attrs(
            history,
            &[("class", &resource.class), ("provider", provider), ("type", &resource.agent)],
        );
        history
    }

    /// A recurring monitor keeps running. Any task other than a monitor or a probe ends all monitors of the target.
    fn update_monitors(&mut self, target: Target, action: &Action) {
        if action.task != "monitor" {
            self.cancel_monitors(target, &format!("{}_monitor_", target.id));
        } else if !action.is_probe() {
            self.monitors.push(Action { key: monitor_key(target.id, action), ..action.clone() });
        }
    }

    /// Ends the monitors whose key starts with `prefix`, and removes their history.
    fn cancel_monitors(&mut self, target: Target, prefix: &str) {
        self.cib.remove_where(target.history, |cib, entry| cib.attr(entry, "id").starts_with(prefix));
        self.monitors.retain(|monitor| {
            monitor.node.as_deref() != Some(target.node) || !monitor.key.starts_with(prefix)
        });
    }

    /// Removes the attributes `fail-count-ID#*` and `last-failure-ID#*`, and the history entry of the last failure.
    fn clear_failures(&mut self, Target { node, id, .. }: Target) {
        let state = self.ensure_node_state(node);
        let (name_infix, entry_id) = (format!("-{id}#"), last_failure_id(id));
        self.cib.remove_where(state, |cib, element| {
            cib.attr(element, "name").contains(&name_infix) || cib.attr(element, "id") == entry_id
        });
    }

    /// Sets the node attributes that an agent sets when `task` succeeds.
    fn set_agent_attributes(&mut self, Target { node, id, .. }: Target, agent: &str, task: &str) {
        let PromotionScores { unpromoted, promoted } = self.promotion_scores;
        let score = format!("master-{id}");
        match (agent, task) {
            ("Stateful", "start" | "demote") => self.set_attribute(node, &score, unpromoted),
            ("Stateful", "promote") => self.set_attribute(node, &score, promoted),
            ("Stateful", "stop") => self.set_attribute(node, &score, ""),
            ("ping", "start") => self.set_attribute(node, "pingd", "1000"),
            ("ping", "stop") => self.set_attribute(node, "pingd", ""),
            _ => {}
        }
    }

    fn count_failure(&mut self, Target { node, id, .. }: Target, action: &Action) {
        let operation = format!("{id}#{}_{}", action.task, action.interval_ms());
        let (block, counter) = (self.ensure_attributes(node), format!("fail-count-{operation}"));
        let before: u32 =
            nvpair::get(&self.cib.doc, block, &counter).and_then(|n| n.parse().ok()).unwrap_or(0);
        let count = match action.task.as_str() {
            "start" | "stop" => "INFINITY".to_owned(),
            "monitor" | "promote" | "demote" if !action.is_probe() => (before + 1).to_string(),
            // Probes, migrations and reloads have no fail count.
            _ => return,
        };
        self.set_attribute(node, &counter, &count);
        self.set_attribute(node, &format!("last-failure-{operation}"), &NOW.to_string());
    }

    /// Writes the `lrm_rsc_op` entries of an operation, as the controller would.
    fn record(&mut self, target: Target, action: &Action, rc: i32) {
        self.last_call_id += 1;
        let (id, interval_ms) = (target.id, action.interval_ms());
        let has_failed = rc != action.target_rc();
        // The history has no reloads: one appears as a start, or as a monitor if it has failed.
        let task = match action.task.as_str() {
            "reload" | "reload-agent" if has_failed => "monitor",
            "reload" | "reload-agent" => "start",
            task => task,
        };
        let key = format!("{id}_{task}_{interval_ms}");
        let mut attributes = vec![("operation_key", key.clone()), ("operation", task.to_owned())];
        attributes.extend(result_attributes(action, self.last_call_id, rc));
        attributes.extend(parameter_attributes(action));

        let mut entry_ids = Vec::new();
        if interval_ms == 0 {
            entry_ids.push(format!("{id}_last_0"));
        } else if !has_failed {
            entry_ids.push(key);
        }
        if has_failed {
            entry_ids.push(last_failure_id(id));
        }
        for entry_id in entry_ids {
            let entry = self.cib.ensure_child(target.history, "lrm_rsc_op", &entry_id);
            for (name, value) in &attributes {
                self.cib.doc.set_attr(entry, name, value);
            }
        }
    }
}

fn monitor_key(primitive: &str, action: &Action) -> String {
    format!("{primitive}_monitor_{}", action.interval_ms())
}

fn last_failure_id(primitive: &str) -> String {
    format!("{primitive}_last_failure_0")
}

/// The attributes of an `lrm_rsc_op` that say where and when the operation ran, and how it ended.
fn result_attributes(action: &Action, call_id: i64, rc: i32) -> Vec<(&'static str, String)> {
    let transition_key = format!("{call_id}:1:{}:00000000-0000-0000-0000-000000000000", action.target_rc());
    vec![
        ("on_node", action.node.clone().unwrap_or_default()),
        ("transition-magic", format!("0:{rc};{transition_key}")),
        ("transition-key", transition_key),
        ("call-id", call_id.to_string()),
        ("rc-code", rc.to_string()),
        ("op-status", "0".to_owned()),
        ("interval", action.interval_ms().to_string()),
        ("last-rc-change", (HISTORY_START + call_id).to_string()),
    ]
}

/// The attributes of an `lrm_rsc_op` that come from the parameters: their digests, and the nodes of a migration.
fn parameter_attributes(action: &Action) -> Vec<(&'static str, String)> {
    let is_recurring = action.interval_ms() > 0;
    let params = || action.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let digest = op_digest(params().filter(|(name, _)| in_op_digest(name, is_recurring)));
    let mut attributes = vec![("op-digest", digest)];
    if !is_recurring {
        let restart_digest = op_digest(params().filter(|(name, _)| *name == FIXED_PARAMETER));
        attributes.push(("op-force-restart", format!(" {FIXED_PARAMETER} ")));
        attributes.push(("op-restart-digest", restart_digest));
    }
    for side in ["migrate_source", "migrate_target"] {
        attributes.extend(action.meta(side).map(|node| (side, node.to_owned())));
    }
    attributes
}

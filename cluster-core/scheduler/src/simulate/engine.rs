//! Simulates a transition. Each action succeeds at once, unless a failure is injected, and is recorded in the status.

use super::history::{Agent, Deleted, History, Outcome};
use super::inject::{self, OpSpec};
use super::output::Step;
use crate::Cluster;
use crate::export::Exporter;
use crate::plan::{Plan, PlanContext};
use crate::steps::StepIdx;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_transition::{Action, ActionKind};
use rhapsody_xml::Document;
use rustc_hash::FxHashSet;
use smol_str::SmolStr;

/// Runs the ready actions in passes until none is ready. Returns the events and the deleted history entries. Each
/// action is built only when it runs, because all of them together would take most of a simulation's memory.
pub fn execute(
    ctx: PlanContext,
    plan: &Plan,
    doc: &mut Document,
    to_fail: &[OpSpec],
) -> (Vec<Step>, Deleted) {
    let mut engine = Engine::new(doc, ctx.cluster, to_fail);
    let mut exporter = Exporter::new(ctx, plan);
    let mut done = vec![false; plan.graph.capacity()];
    let mut waiting: Vec<StepIdx> = plan.graph.actions().collect();
    loop {
        let before = waiting.len();
        waiting.retain(|&at| {
            // After a failure only pseudo-actions run. The rest waits for a new transition.
            let is_ready = plan.graph.inputs(at).iter().all(|input| done[input.index()]);
            if !is_ready || (engine.failed && exporter.heading(at).kind != ActionKind::Pseudo) {
                return true;
            }
            done[at.index()] = true;
            engine.perform(&exporter.action(at));
            false
        });
        if waiting.len() == before {
            break;
        }
    }
    if !waiting.is_empty() && !engine.failed {
        engine.steps.push(Step::Incomplete);
    }
    (engine.steps, engine.history.take_deleted())
}

/// Writes results into a status section, for a caller that decides which actions of a transition happen.
pub struct Recorder<'a>(Engine<'a>);

impl<'a> Recorder<'a> {
    /// `cluster` is the state for which the transition was computed.
    pub fn new(doc: &'a mut Document, cluster: &Cluster, to_fail: &'a [OpSpec]) -> Recorder<'a> {
        let mut engine = Engine::new(doc, cluster, to_fail);
        // Unlike crm_simulate, a node never numbers an anonymous instance.
        engine.known_ids.extend(cluster.config.resources.iter().map(|resource| resource.name.clone()));
        Recorder(engine)
    }

    /// Records the action's result: success, unless `to_fail` lists it.
    pub fn perform(&mut self, action: &Action) {
        self.0.perform(action);
    }

    /// Sets a transient attribute.
    pub fn set_attribute(&mut self, node: &str, node_id: &str, name: &str, value: &str) {
        self.0.history.set_attribute(node, node_id, name, value);
    }

    /// The node is offline and clean.
    pub fn node_down(&mut self, node: &str, node_id: &str) {
        self.0.history.node_down(node, node_id);
    }

    /// Removes the history entries that `delete` actions have made obsolete.
    pub fn finish(self) {
        let mut history = self.0.history;
        let deleted = history.take_deleted();
        history.drop_deleted(&deleted);
    }
}

/// Performs actions by writing their results into a status section.
struct Engine<'a> {
    /// The resource ids under which a history may be recorded without the action's long id.
    known_ids: FxHashSet<SmolStr>,
    history: History<'a>,
    now: i64,
    to_fail: &'a [OpSpec],
    steps: Vec<Step>,
    failed: bool,
}

impl<'a> Engine<'a> {
    fn new(doc: &'a mut Document, cluster: &Cluster, to_fail: &'a [OpSpec]) -> Engine<'a> {
        let now = cluster.now;
        let mut known_ids: FxHashSet<SmolStr> =
            cluster.config.resources.iter().map(|resource| resource.id.clone()).collect();
        known_ids.extend(cluster.observed.resources.iter().filter_map(|state| state.history_id.clone()));
        Engine { known_ids, history: History::new(doc, now), now, to_fail, steps: Vec::new(), failed: false }
    }

    fn perform(&mut self, action: &Action) {
        let node = action.node.as_deref().unwrap_or("");
        match action.kind {
            ActionKind::Pseudo => {
                self.steps.push(Step::Pseudo { task: action.key.clone(), node: action.node.clone() });
            }
            ActionKind::Cluster if action.task == "stonith" => {
                let fence_action = action.meta("stonith_action").unwrap_or("reboot").to_owned();
                if fence_action != "on" {
                    self.history.node_down(node, action.node_id.as_deref().unwrap_or(node));
                }
                self.steps.push(Step::Fencing { target: node.to_owned(), action: fence_action });
            }
            ActionKind::Cluster => {
                if let Some(resource) = action.resource.as_ref().filter(|_| action.task == "lrm_delete") {
                    self.history.delete(node, &resource.id);
                }
                let resource = action.resource.as_ref().map(|resource| resource.id.clone());
                self.steps.push(Step::Cluster { task: action.task.clone(), resource, node: node.to_owned() });
            }
            ActionKind::Resource => self.perform_resource_action(node, action),
        }
    }

    fn perform_resource_action(&mut self, node: &str, action: &Action) {
        let Some(resource) = &action.resource else { return };
        let name = match &resource.long_id {
            Some(long) if !self.known_ids.contains(resource.id.as_str()) => long,
            _ => &resource.id,
        };
        let interval_ms = action.interval_ms();
        self.steps.push(Step::Resource {
            resource: name.clone(),
            task: action.task.clone(),
            interval_ms,
            node: node.to_owned(),
        });
        if action.task == "delete" {
            for id in [Some(&resource.id), resource.long_id.as_ref()].into_iter().flatten() {
                self.history.delete(node, id);
            }
            return;
        }
        let task = match action.task.as_str() {
            "reload" | "reload-agent" => "start",
            task => task,
        };
        let entry = match task {
            "notify" => {
                let kind = action.meta("notify_key_type").unwrap_or("");
                let operation = action.meta("notify_key_operation").unwrap_or("");
                Some(format!("{name}_{kind}_notify_{operation}_0"))
            }
            "migrate_to" | "migrate_from" => Some(format!("{name}_{task}_{interval_ms}")),
            _ => None,
        };
        let ids = [Some(&resource.id), resource.long_id.as_ref()];
        let failure = self.to_fail.iter().find(|spec| {
            spec.node == node
                && spec.task == action.task
                && spec.interval_ms == interval_ms
                && ids.iter().flatten().any(|id| **id == spec.resource)
        });
        let expected = action.target_rc();
        let outcome = Outcome {
            task,
            interval_ms,
            rc: failure.map_or(expected, |spec| spec.rc),
            expected,
            action: Some(action.id.0),
            entry,
            exit_reason: if failure.is_some() { "User-injected result" } else { "" },
            digest: Some(digest(action)),
            extra_attributes: ["migrate_source", "migrate_target"]
                .into_iter()
                .filter_map(|key| Some((key, action.meta(key)?.to_owned())))
                .collect(),
        };
        let node_id =
            if action.router_node.is_some() { node } else { action.node_id.as_deref().unwrap_or(node) };
        let name = failure.map_or(name, |spec| &spec.resource);
        let agent = Agent {
            name,
            class: &resource.class,
            provider: resource.provider.as_deref(),
            agent: &resource.agent,
        };
        self.history.record(node, node_id, &agent, &outcome);
        let Some(failure) = failure else { return };
        self.failed = true;
        self.steps.push(Step::Failed { action: action.id.0, rc: failure.rc });
        let counted = inject::count_failure(&mut self.history, failure, node_id, self.now);
        self.steps.extend(counted.into_iter().map(Step::Attribute));
    }
}

fn digest(action: &Action) -> String {
    let is_recurring = action.interval_ms() > 0;
    let params = action.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    op_digest(params.filter(|(name, _)| in_op_digest(name, is_recurring)))
}

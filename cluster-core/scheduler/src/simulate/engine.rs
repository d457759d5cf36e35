//! Simulates a transition. Each action succeeds at once, unless a failure is injected, and is recorded in the status.

use super::inject;
use super::op_spec::OpSpec;
use super::output::Step;
use super::status::{Deleted, OperationResult, RecordedResource, StatusWriter};
use crate::Cluster;
use crate::export::Exporter;
use crate::plan::{Plan, PlanContext};
use crate::steps::StepIdx;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_transition::{Action, ActionKind, ActionResource};
use rhapsody_xml::Document;
use rustc_hash::FxHashSet;
use smol_str::SmolStr;

/// The result of a simulated transition.
pub struct Execution {
    /// The CIB with the results of all actions.
    pub doc: Document,
    pub steps: Vec<Step>,
    /// The history entries that have been deleted, but are still in `doc`.
    pub deleted: Deleted,
}

/// Runs the transition on a copy of its CIB, in passes over the actions until none is ready. Each action is built only
/// when it runs, because all of them together would take most of a simulation's memory.
pub fn execute(ctx: PlanContext, plan: &Plan, to_fail: &[OpSpec]) -> Execution {
    let mut doc = Document::clone(ctx.input.doc);
    let mut engine = Engine::new(&mut doc, ctx.cluster, to_fail);
    let mut exporter = Exporter::new(ctx, plan);
    let mut is_done = vec![false; plan.graph.capacity()];
    let mut waiting: Vec<StepIdx> = plan.graph.actions().collect();
    loop {
        let waiting_before = waiting.len();
        waiting.retain(|&step| {
            let is_ready = plan.graph.inputs(step).iter().all(|input| is_done[input.index()]);
            // After a failure only pseudo-actions run. The rest waits for a new transition.
            if !is_ready || (engine.has_failed && exporter.heading(step).kind != ActionKind::Pseudo) {
                return true;
            }
            is_done[step.index()] = true;
            engine.perform(&exporter.action(step));
            false
        });
        if waiting.len() == waiting_before {
            break;
        }
    }
    if !waiting.is_empty() && !engine.has_failed {
        engine.steps.push(Step::Incomplete);
    }
    let (steps, deleted) = engine.finish();
    Execution { doc, steps, deleted }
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
        self.0.status.set_attribute(node, node_id, name, value);
    }

    /// Marks the node as offline and clean, and erases its history and transient attributes.
    pub fn node_down(&mut self, node: &str, node_id: &str) {
        self.0.status.node_down(node, node_id);
    }

    /// Removes the history entries that `delete` actions have made obsolete.
    pub fn finish(self) {
        let mut status = self.0.status;
        let deleted = status.take_deleted();
        status.remove_deleted(&deleted);
    }
}

/// Performs actions by writing their results into a status section.
struct Engine<'a> {
    /// The ids under which a history may be recorded. An action with any other id is recorded under its long id.
    known_ids: FxHashSet<SmolStr>,
    status: StatusWriter<'a>,
    now: i64,
    to_fail: &'a [OpSpec],
    /// The events so far.
    steps: Vec<Step>,
    /// An action of `to_fail` has run.
    has_failed: bool,
}

impl<'a> Engine<'a> {
    fn new(doc: &'a mut Document, cluster: &Cluster, to_fail: &'a [OpSpec]) -> Engine<'a> {
        let now = cluster.now;
        let mut known_ids: FxHashSet<SmolStr> =
            cluster.config.resources.iter().map(|resource| resource.id.clone()).collect();
        known_ids.extend(cluster.observed.resources.iter().filter_map(|state| state.history_id.clone()));
        let status = StatusWriter::new(doc, now);
        Engine { known_ids, status, now, to_fail, steps: Vec::new(), has_failed: false }
    }

    /// Releases the document, and returns the events and the deleted history entries.
    fn finish(mut self) -> (Vec<Step>, Deleted) {
        let deleted = self.status.take_deleted();
        (self.steps, deleted)
    }

    fn perform(&mut self, action: &Action) {
        let node = action.node.as_deref().unwrap_or("");
        match action.kind {
            ActionKind::Pseudo => {
                self.steps.push(Step::Pseudo { task: action.key.clone(), node: action.node.clone() });
            }
            ActionKind::Cluster if action.task == "stonith" => {
                let fence_action = action.meta("stonith_action").unwrap_or("reboot").to_owned();
                let is_unfencing = fence_action == "on";
                if !is_unfencing {
                    self.status.node_down(node, action.node_id.as_deref().unwrap_or(node));
                }
                self.steps.push(Step::Fencing { target: node.to_owned(), action: fence_action });
            }
            ActionKind::Cluster => {
                if let Some(resource) = action.resource.as_ref().filter(|_| action.task == "lrm_delete") {
                    self.status.mark_deleted(node, &resource.id);
                }
                let resource = action.resource.as_ref().map(|resource| resource.id.clone());
                self.steps.push(Step::Cluster { task: action.task.clone(), resource, node: node.to_owned() });
            }
            ActionKind::Resource => {
                if let Some(resource) = &action.resource {
                    self.perform_resource_action(action, resource, node);
                }
            }
        }
    }

    fn perform_resource_action(&mut self, action: &Action, resource: &ActionResource, node: &str) {
        let history_id = match &resource.long_id {
            Some(long_id) if !self.known_ids.contains(resource.id.as_str()) => long_id,
            _ => &resource.id,
        };
        self.steps.push(Step::Resource {
            resource: history_id.clone(),
            task: action.task.clone(),
            interval_ms: action.interval_ms(),
            node: node.to_owned(),
        });
        if action.task == "delete" {
            for id in resource_ids(resource) {
                self.status.mark_deleted(node, id);
            }
            return;
        }
        let failure = self.injected_failure(action, resource, node);
        // The id of a remote node is its name.
        let node_id =
            if action.router_node.is_some() { node } else { action.node_id.as_deref().unwrap_or(node) };
        let recorded = RecordedResource {
            // A failure is recorded under the id that the user gave.
            id: failure.map_or(history_id.as_str(), |spec| spec.resource.as_str()),
            class: &resource.class,
            provider: resource.provider.as_deref(),
            agent: &resource.agent,
        };
        self.status.record(node, node_id, &recorded, &operation_result(action, history_id, failure));
        if let Some(failure) = failure {
            self.has_failed = true;
            self.steps.push(Step::Failed { action: action.id.0, rc: failure.rc });
            let counted = inject::count_failure(&mut self.status, failure, node_id, self.now);
            self.steps.extend(counted.into_iter().map(Step::Attribute));
        }
    }

    /// The entry of `to_fail` that names this action.
    fn injected_failure(&self, action: &Action, resource: &ActionResource, node: &str) -> Option<&'a OpSpec> {
        self.to_fail.iter().find(|spec| {
            spec.node == node
                && spec.task == action.task
                && spec.interval_ms == action.interval_ms()
                && resource_ids(resource).any(|id| id == spec.resource)
        })
    }
}

/// The resource's id, and then its id with the instance number if that differs.
fn resource_ids(resource: &ActionResource) -> impl Iterator<Item = &str> {
    std::iter::once(resource.id.as_str()).chain(resource.long_id.as_deref())
}

/// The result to record for an action: the expected one, unless a failure is injected.
fn operation_result<'a>(
    action: &'a Action,
    history_id: &str,
    failure: Option<&OpSpec>,
) -> OperationResult<'a> {
    let interval_ms = action.interval_ms();
    // A reload is recorded as a start, which puts the digest of the new parameters into the history.
    let task = match action.task.as_str() {
        "reload" | "reload-agent" => "start",
        task => task,
    };
    // Notifications and migrations get entries of their own, so that they do not replace the last operation.
    let entry_id = match task {
        "notify" => {
            let key_type = action.meta("notify_key_type").unwrap_or("");
            let operation = action.meta("notify_key_operation").unwrap_or("");
            Some(format!("{history_id}_{key_type}_notify_{operation}_0"))
        }
        "migrate_to" | "migrate_from" => Some(format!("{history_id}_{task}_{interval_ms}")),
        _ => None,
    };
    let expected_rc = action.target_rc();
    OperationResult {
        task,
        interval_ms,
        rc: failure.map_or(expected_rc, |spec| spec.rc),
        expected_rc,
        action_id: Some(action.id.0),
        entry_id,
        exit_reason: failure.map(|_| "User-injected result"),
        digest: Some(digest(action)),
        extra_attributes: ["migrate_source", "migrate_target"]
            .into_iter()
            .filter_map(|name| Some((name, action.meta(name)?.to_owned())))
            .collect(),
    }
}

/// The `op-digest` of the action's parameters.
fn digest(action: &Action) -> String {
    let is_recurring = action.interval_ms() > 0;
    let params = action.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    op_digest(params.filter(|(name, _)| in_op_digest(name, is_recurring)))
}

//! Converts the graph of steps into a [`Transition`]. Only this module knows the names, keys and pseudo-actions of
//! Pacemaker's graph format.

mod attributes;
mod names;
mod notify;
mod routing;

pub use names::{key, task_name};

use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::Affinity;
use crate::observe::Verdict;
use crate::plan::{Plan, PlanContext};
use crate::steps::{Mark, Step, StepIdx, Task, Verb, When, guests_on};
use attributes::Attributes;
use rhapsody_transition::{Action, ActionId, ActionKind, ActionResource, Transition};
use std::collections::BTreeMap;

/// Builds the whole transition, with all actions and their parameters.
pub fn transition(ctx: PlanContext, plan: &Plan) -> Transition {
    let settings = &ctx.config.settings;
    let mut exporter = Exporter::new(ctx, plan);
    let mut actions = Vec::with_capacity(plan.graph.actions().count());
    actions.extend(plan.graph.actions().map(|at| exporter.action(at)));
    Transition {
        actions,
        cluster_delay_ms: settings.cluster_delay_ms,
        fencing_timeout_ms: settings.fencing_timeout_ms,
        batch_limit: settings.batch_limit,
        migration_limit: settings.migration_limit,
        start_failure_is_fatal: settings.start_failure_is_fatal,
        // Computed last, because the parameters of actions may have rules too.
        recheck_at: [ctx.observed.recheck_at, uncounted_failure_expires(ctx), ctx.input.next_rule_change()]
            .into_iter()
            .flatten()
            .min(),
    }
}

/// A failed probe has no fail count that could expire, so a live cluster schedules again when the failure itself
/// expires.
fn uncounted_failure_expires(ctx: PlanContext) -> Option<i64> {
    let PlanContext { input, config, observed, .. } = ctx;
    let expiring =
        config.primitives().filter(|&primitive| input.live && config[primitive].failure_timeout_s > 0);
    let times = expiring.flat_map(|primitive| {
        let uncounted = observed[primitive]
            .histories
            .iter()
            .filter(move |history| observed[primitive].fail_count(history.node).is_none());
        let records = uncounted.flat_map(|history| observed.records(history));
        let failures =
            records.filter(|record| matches!(record.result, Verdict::Failed | Verdict::Unavailable));
        failures.map(move |record| record.time.saturating_add(config[primitive].failure_timeout_s))
    });
    times.filter(|&time| time > input.now).min()
}

/// Builds one action at a time, because all actions with their parameters need much memory.
pub struct Exporter<'a> {
    ctx: PlanContext<'a>,
    plan: &'a Plan,
    /// The action id of each step, or 0 if it is not in the graph.
    ids: Vec<u32>,
    attributes: Attributes<'a>,
}

impl<'a> Exporter<'a> {
    pub fn new(ctx: PlanContext<'a>, plan: &'a Plan) -> Exporter<'a> {
        let mut ids = vec![0; plan.graph.capacity()];
        plan.graph.actions().zip(1..).for_each(|(at, id)| ids[at.index()] = id);
        Exporter { ctx, plan, ids, attributes: Attributes::new(ctx, plan) }
    }

    pub fn action(&mut self, at: StepIdx) -> Action {
        let step = self.plan.graph.step(&self.plan.steps, at);
        let mut action = self.heading(at);
        let is_pseudo = action.kind == ActionKind::Pseudo;
        action.resource = step.resource.filter(|_| !is_pseudo).and_then(|primitive| self.resource(primitive));
        action.params = self.attributes.for_step(step, is_pseudo);
        action.downed =
            self.downed(step).into_iter().map(|node| self.ctx.config[node].id.to_string()).collect();
        action.priority = self.priority(step);
        action.inputs =
            self.plan.graph.inputs(at).iter().map(|input| ActionId(self.ids[input.index()])).collect();
        action.reason = step.node.and_then(|node| match step.task {
            Task::Fence => Some(self.plan.steps.fencings[node.index()].as_ref()?.reason.clone()),
            Task::Unfence => self.plan.steps.unfencings[node.index()].as_ref()?.reason.clone(),
            _ => None,
        });
        action
    }

    /// Builds only the identifying fields of an action, without its resource, parameters or inputs.
    pub fn heading(&self, at: StepIdx) -> Action {
        let (config, steps) = (self.ctx.config, &self.plan.steps);
        let step = self.plan.graph.step(steps, at);
        let kind = self.kind(step);
        let node = step.node.filter(|_| kind != ActionKind::Pseudo || step.task == Task::Fence);
        let step_key = key(self.ctx, steps, step);
        let (key, internal_key) = match names::history_key(self.ctx, steps, step) {
            Some(key) if key != step_key => (key, Some(step_key)),
            _ => (step_key, None),
        };
        let router = node.filter(|_| step.resource.is_some()).and_then(|_| routing::router(self.ctx, step));
        Action {
            id: ActionId(self.ids[at.index()]),
            kind,
            task: task_name(self.ctx, steps, step).into_owned(),
            key,
            internal_key,
            node: node.map(|node| config[node].name.to_string()),
            node_id: node.map(|node| config[node].id.to_string()),
            router_node: router.map(|router| config[router].name.to_string()),
            resource: None,
            params: BTreeMap::new(),
            reason: None,
            downed: Vec::new(),
            priority: 0,
            inputs: Vec::new(),
        }
    }

    fn kind(&self, step: &Step) -> ActionKind {
        match step.task {
            _ if step.implied => ActionKind::Pseudo,
            Task::Change(Verb::Start) if step.resource.is_some_and(|primitive| self.migrates(primitive)) => {
                ActionKind::Pseudo
            }
            Task::Milestone(..) | Task::FencingNotice(_) | Task::Vacated | Task::Barrier(_) => {
                ActionKind::Pseudo
            }
            Task::Fence | Task::Unfence | Task::Shutdown | Task::ClearFailures | Task::ClearHistory => {
                ActionKind::Cluster
            }
            _ => ActionKind::Resource,
        }
    }

    fn migrates(&self, primitive: ResourceIdx) -> bool {
        self.plan
            .steps
            .find(primitive, Task::MigrateFrom)
            .is_some_and(|arrival| self.plan.graph.runs(arrival))
    }

    /// An anonymous instance is known to its node without a number.
    fn resource(&self, primitive: ResourceIdx) -> Option<ActionResource> {
        let resource = &self.ctx.config[primitive];
        let agent = resource.agent()?;
        let recorded = self.ctx.observed[primitive].history_id.as_ref();
        let (id, long_id) = match recorded {
            _ if resource.unique || resource.instance.is_none() => (&resource.id, None),
            Some(recorded) if *recorded != resource.name && resource.is_removed() => {
                (recorded, Some(&resource.id))
            }
            Some(recorded) if *recorded != resource.name => (&resource.name, Some(recorded)),
            _ => (&resource.name, Some(&resource.id)),
        };
        Some(ActionResource {
            id: id.to_string(),
            long_id: long_id.map(ToString::to_string),
            class: agent.class.to_string(),
            provider: agent.provider.as_ref().map(ToString::to_string),
            agent: agent.name.to_string(),
        })
    }

    /// The nodes that are expected to go down because of the step.
    fn downed(&self, step: &Step) -> Vec<NodeIdx> {
        match (step.task, step.resource, step.node) {
            (Task::Shutdown, _, Some(node)) => vec![node],
            (Task::Fence, _, Some(node)) => [node].into_iter().chain(guests_on(self.ctx, node)).collect(),
            (Task::Change(Verb::Stop), Some(primitive), _) if !step.implied && !self.migrates(primitive) => {
                self.ctx.config[primitive].connects.into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Actions that complete a change of a clone get the highest priority, so that their dependents need not wait.
    fn priority(&self, step: &Step) -> i32 {
        let Some(resource) = step.resource.map(|rsc| &self.ctx.config[rsc]) else { return 0 };
        match step.task {
            Task::Milestone(_, Mark::End) if resource.as_group().is_none() => INFINITY,
            Task::Milestone(_, Mark::Notify(When::Post) | Mark::Notified(When::Post))
            | Task::Notify(_, When::Post)
            | Task::FencingNotice(_) => INFINITY,
            _ => step
                .resource
                .map_or(0, |rsc| resource.priority.saturating_add(self.promotion_colocation_score(rsc)))
                .clamp(0, INFINITY),
        }
    }

    /// The first member of a promotable group also has the scores of the colocations that draw its
    /// promotion to its node (promotion/cloned-group-with-primitive).
    fn promotion_colocation_score(&self, primitive: ResourceIdx) -> i32 {
        let PlanContext { config, facts, placement, .. } = self.ctx;
        let is_first_member_of =
            |group: ResourceIdx| config[group].as_group().is_some() && config[group].children[0] == primitive;
        if !config[primitive].parent.is_some_and(is_first_member_of) || !config.is_promotable(primitive) {
            return 0;
        }
        let is_met = |affinity: &&Affinity| {
            let mut primaries = config.primitives_of(affinity.primary).map(|primary| placement[primary]);
            primaries.any(|primary| {
                primary.node.is_some()
                    && primary.node == placement[primitive].node
                    && affinity.primary_role.is_none_or(|role| role == primary.role)
            })
        };
        let as_dependent =
            facts.affinities.iter().filter(|affinity| affinity.dependent == config.outermost(primitive));
        let promoting = as_dependent.filter(|affinity| affinity.dependent_role == Some(Role::Promoted));
        promoting.filter(is_met).fold(0, |sum, affinity| sum.saturating_add(affinity.score))
    }
}

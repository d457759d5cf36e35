//! Builds the transition summary: an entry for each fenced node, and for each primitive that changes or is blocked from
//! changing.

use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::export;
use crate::plan::{Plan, PlanContext};
use crate::precedence::{Cause, Fact};
use crate::steps::{Need, Obstacle, StepIdx, Task, Verb};
use smol_str::SmolStr;

/// One entry of the transition summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    Fence {
        /// `Fence (reboot)`.
        task: String,
        node: SmolStr,
        /// The container, if the node is a guest.
        container: Option<SmolStr>,
        reason: Option<String>,
    },
    Resource(ResourceChange),
}

/// The change that a transition makes to one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceChange {
    /// `Start`, `Move`, `Recover`, ...
    pub change: &'static str,
    pub id: SmolStr,
    pub role: Role,
    pub next_role: Role,
    pub from: Option<SmolStr>,
    pub to: Option<SmolStr>,
    pub reason: Option<String>,
    /// The change is needed, but cannot be carried out.
    pub is_blocked: bool,
}

impl ResourceChange {
    /// Whether the roles add information to the kind of change.
    pub fn needs_role(&self) -> bool {
        self.role > Role::Started || self.next_role > Role::Unpromoted
    }
}

pub(crate) fn changes(ctx: PlanContext, plan: &Plan) -> Vec<Change> {
    let config = ctx.config;
    let fencings = config.node_indices().rev().filter_map(|node| fencing_change(ctx, plan, node));
    let primitives = config.top.iter().flat_map(|&top| in_listed_order(ctx, top));
    let resources =
        primitives.flat_map(|primitive| Summarizer { ctx, plan, primitive }.changes()).map(Change::Resource);
    fencings.chain(resources).collect()
}

/// A bundle is listed replica by replica.
fn in_listed_order(ctx: PlanContext, top: ResourceIdx) -> Vec<ResourceIdx> {
    let Some(bundle) = ctx.config[top].as_bundle() else { return ctx.config.primitives_of(top).collect() };
    bundle
        .replicas
        .iter()
        .flat_map(|replica| [replica.ip, Some(replica.container), replica.connection, replica.instance])
        .flatten()
        .collect()
}

fn fencing_change(ctx: PlanContext, plan: &Plan, at: NodeIdx) -> Option<Change> {
    let (action, reason) = match &plan.steps.fencings[at.index()] {
        Some(fencing) => (fencing.action, &fencing.reason),
        None => ("on", plan.steps.unfencings[at.index()].as_ref()?.reason.as_ref()?),
    };
    let node = &ctx.config[at];
    Some(Change::Fence {
        task: format!("Fence ({action})"),
        node: node.name.clone(),
        container: node.container.map(|container| ctx.config[container].id.clone()),
        reason: Some(reason.clone()),
    })
}

/// Builds the entries of one primitive.
#[derive(Clone, Copy)]
struct Summarizer<'a> {
    ctx: PlanContext<'a>,
    plan: &'a Plan,
    primitive: ResourceIdx,
}

impl Summarizer<'_> {
    fn changes(self) -> Vec<ResourceChange> {
        let Summarizer { ctx, plan, primitive } = self;
        let (state, placed) = (&ctx.observed[primitive], &ctx.placement[primitive]);
        let Some(start) = plan.steps.start(primitive).filter(|_| state.managed) else { return Vec::new() };
        let required =
            |task| plan.steps.doing(primitive, task).find(|&step| plan.resolution.is_required(step));
        let running = |task| plan.steps.find(primitive, task).filter(|&step| plan.graph.runs(step));
        let (from, to) = (ctx.current(primitive), placed.node);
        let promote = required(Task::Change(Verb::Promote)).filter(|_| placed.role == Role::Promoted);
        let demote = required(Task::Change(Verb::Demote));
        let single_entry =
            |change, step, from, to| vec![self.entry(change, step, self.reason(step), from, to)];

        if let Some(arrival) = running(Task::MigrateFrom) {
            return single_entry("Migrate", arrival, from, to);
        }
        if from.is_none() {
            return match (to, promote) {
                (None, _) => Vec::new(),
                _ if self.lacks_partner(start) => Vec::new(),
                (_, Some(promote)) => single_entry("Promote", promote, None, to),
                _ => single_entry("Start", start, None, to),
            };
        }
        if required(Task::Change(Verb::Stop)).is_none() {
            return match (demote, promote, running(Task::Reload)) {
                (_, _, Some(reload)) => single_entry("Reload", reload, from, to),
                (Some(_), Some(promote), _) => single_entry("Re-promote", promote, from, to),
                (Some(demote), None, _) => single_entry("Demote", demote, from, to),
                (None, Some(promote), _) if state.role != Role::Promoted => {
                    single_entry("Promote", promote, from, to)
                }
                _ => Vec::new(),
            };
        }
        if self.is_blocked(start) {
            let is_active_there =
                |&stop: &StepIdx| plan.steps[stop].node.is_some_and(|node| state.active.contains(&node));
            let stops = plan.steps.stops(primitive).filter(is_active_there);
            let entry = |stop| {
                self.entry("Stop", stop, self.reason_to_stop(stop, start), plan.steps[stop].node, None)
            };
            return stops.map(entry).collect();
        }
        // With `multiple-active=stop_unexpected` the copy that stays is the one to report.
        let from = if plan.steps[start].implied { to } else { from };
        let change = if state.failed {
            "Recover"
        } else if from != to {
            "Move"
        } else {
            "Restart"
        };
        let reason = match plan.steps[start].implied && state.failed {
            true => Some("being multiply active".to_owned()),
            false => self.reason_not_to_migrate().or_else(|| self.reason(start)),
        };
        vec![self.entry(change, start, reason, from, to)]
    }

    fn entry(
        self,
        change: &'static str,
        step: StepIdx,
        reason: Option<String>,
        from: Option<NodeIdx>,
        to: Option<NodeIdx>,
    ) -> ResourceChange {
        let Summarizer { ctx, primitive, .. } = self;
        let name = |node: NodeIdx| ctx.config[node].name.clone();
        ResourceChange {
            change,
            id: ctx.config[primitive].id.clone(),
            role: ctx.observed[primitive].role,
            next_role: ctx.placement[primitive].role,
            from: from.map(name),
            to: to.map(name),
            reason,
            is_blocked: self.is_blocked(step),
        }
    }

    fn is_blocked(self, step: StepIdx) -> bool {
        self.plan.resolution.is_blocked(step)
    }

    fn reason_to_stop(self, stop: StepIdx, start: StepIdx) -> Option<String> {
        if self.plan.steps[start].node.is_none() {
            return Some("node availability".to_owned());
        }
        if self.lacks_partner(start) {
            return None;
        }
        if self.stops_for_previous_member(start) {
            return self.reason(stop);
        }
        let (first, second) = if self.is_blocked(stop) { (stop, start) } else { (start, stop) };
        let migration = self.reason_not_to_migrate().filter(|_| !self.is_blocked(stop));
        migration.or_else(|| self.reason(first)).or_else(|| self.reason(second))
    }

    /// A member of a group goes down both because the one before it stops, and because that one cannot start. The
    /// summary alternates between these two reasons along the group (conformance case `cloned-group-stop`).
    fn stops_for_previous_member(self, start: StepIdx) -> bool {
        let (steps, config) = (&self.plan.steps, self.ctx.config);
        let cause = |step| match self.plan.resolution.cause(Fact::Required(step)) {
            Some(Cause::Step(before)) => Some(before),
            _ => None,
        };
        let parent = |step: StepIdx| steps[step].resource.and_then(|rsc| config[rsc].parent);
        let Some(group) = parent(start).filter(|&group| config[group].as_group().is_some()) else {
            return false;
        };
        let chain =
            std::iter::successors(cause(start), |&step| cause(step).filter(|_| parent(step) == Some(group)));
        let length = chain.take(config[group].children.len()).count();
        length > 0 && length % 2 == 0
    }

    /// Whether this is an interleaved instance that has no partner on its node, or whose partner has none.
    fn lacks_partner(self, start: StepIdx) -> bool {
        let (steps, config) = (&self.plan.steps, self.ctx.config);
        let cause = |step| self.plan.resolution.cause(Fact::Blocked(step));
        let is_instance =
            |step: StepIdx| steps[step].resource.is_some_and(|rsc| config[rsc].instance.is_some());
        let chain = std::iter::successors(Some(start), |&step| match cause(step) {
            Some(Cause::Step(before)) if is_instance(step) && is_instance(before) => Some(before),
            _ => None,
        });
        chain.take(config.resources.len()).any(|step| cause(step) == Some(Cause::NoPartner))
    }

    fn reason_not_to_migrate(self) -> Option<String> {
        let arrival = self.plan.steps.find(self.primitive, Task::MigrateFrom)?;
        Some(self.describe("unmigrateable", self.plan.resolution.cause(Fact::Blocked(arrival))?))
    }

    fn reason(self, step: StepIdx) -> Option<String> {
        let cause = |fact| self.plan.resolution.cause(fact);
        match (self.plan.steps[step].obstacle, self.plan.steps[step].need) {
            (Some(Obstacle::NoQuorum), _) => Some("no quorum".to_owned()),
            (Some(Obstacle::QuorumFreeze), _) => Some("quorum freeze".to_owned()),
            (_, Need::Redefined)
                if !self.ctx.starts_unconditionally(self.primitive)
                    && !self.ctx.observed[self.primitive].failed =>
            {
                Some("resource definition change".to_owned())
            }
            _ => {
                if let Some(with @ Cause::Colocation { prevails: true, .. }) = cause(Fact::Blocked(step)) {
                    return Some(self.describe("", with));
                }
                let required = cause(Fact::Required(step)).map(|cause| self.describe("required", cause));
                required
                    .or_else(|| cause(Fact::Blocked(step)).map(|cause| self.describe("unrunnable", cause)))
            }
        }
    }

    fn describe(self, adjective: &str, cause: Cause) -> String {
        let config = self.ctx.config;
        match cause {
            Cause::Colocation { with, .. } => format!("colocation with {}", config[with].id),
            Cause::NoPartner => "node availability".to_owned(),
            Cause::Step(step) => {
                let step = &self.plan.steps[step];
                let task = export::task_name(self.ctx, &self.plan.steps, step);
                match step.resource {
                    Some(rsc) => format!("{adjective} {} {task}", config[rsc].id),
                    None => format!("{adjective} {task}"),
                }
            }
        }
    }
}

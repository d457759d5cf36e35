//! Builds the transition summary: an entry for each fenced node, and for each primitive that changes or is blocked from
//! changing.

mod reason;

use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::plan::{Plan, PlanContext};
use crate::steps::{StepIdx, Task, Verb};
use smol_str::SmolStr;

/// One entry of the transition summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A node is fenced or unfenced.
    Fence {
        /// `Fence (reboot)`, `Fence (off)`, or `Fence (on)` for unfencing.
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
    /// The role before the transition.
    pub role: Role,
    /// The role that placement has chosen.
    pub next_role: Role,
    /// The node on which the resource is active; `None` for a start.
    pub from: Option<SmolStr>,
    /// The node on which the resource will be active; `None` for a stop.
    pub to: Option<SmolStr>,
    /// The text that follows "due to", such as `node availability`.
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

/// The entries of the summary: the nodes in reverse order, then the resources.
pub(crate) fn changes(ctx: PlanContext, plan: &Plan) -> Vec<Change> {
    let config = ctx.config;
    let fencings = config.node_indices().rev().filter_map(|node| fencing_change(ctx, plan, node));
    let primitives = config.top.iter().flat_map(|&top| in_listed_order(ctx, top));
    let resources =
        primitives.flat_map(|primitive| Summarizer { ctx, plan, primitive }.changes()).map(Change::Resource);
    fencings.chain(resources).collect()
}

/// The primitives of a top-level resource. A bundle is listed replica by replica.
fn in_listed_order(ctx: PlanContext, top: ResourceIdx) -> Vec<ResourceIdx> {
    let Some(bundle) = ctx.config[top].as_bundle() else { return ctx.config.primitives_of(top).collect() };
    bundle
        .replicas
        .iter()
        .flat_map(|replica| [replica.ip, Some(replica.container), replica.connection, replica.instance])
        .flatten()
        .collect()
}

fn fencing_change(ctx: PlanContext, plan: &Plan, node: NodeIdx) -> Option<Change> {
    let (action, reason) = match &plan.steps.fencings[node.index()] {
        Some(fencing) => (fencing.action, &fencing.reason),
        // An unfencing is listed only if it has a reason.
        None => ("on", plan.steps.unfencings[node.index()].as_ref()?.reason.as_ref()?),
    };
    Some(Change::Fence {
        task: format!("Fence ({action})"),
        node: ctx.config[node].name.clone(),
        container: ctx.config[node].container.map(|container| ctx.config[container].id.clone()),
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
    /// A primitive has at most one entry, except that a stop is listed for each node.
    fn changes(self) -> Vec<ResourceChange> {
        let Summarizer { ctx, plan, primitive } = self;
        let Some(start) = plan.steps.start(primitive).filter(|_| ctx.observed[primitive].managed) else {
            return Vec::new();
        };
        if let Some(arrival) = self.running_step(Task::MigrateFrom) {
            vec![self.entry_with_reason("Migrate", arrival)]
        } else if ctx.current(primitive).is_none() {
            Vec::from_iter(self.activation(start))
        } else if self.required_step(Verb::Stop).is_none() {
            Vec::from_iter(self.change_in_place())
        } else if self.is_blocked(start) {
            self.stops(start)
        } else {
            vec![self.restart(start)]
        }
    }

    /// The entry of an inactive primitive.
    fn activation(self, start: StepIdx) -> Option<ResourceChange> {
        if self.ctx.target(self.primitive).is_none() || self.lacks_partner(start) {
            return None;
        }
        Some(match self.required_promote() {
            Some(promote) => self.entry_with_reason("Promote", promote),
            None => self.entry_with_reason("Start", start),
        })
    }

    /// The entry of an active primitive that is not stopped.
    fn change_in_place(self) -> Option<ResourceChange> {
        if let Some(reload) = self.running_step(Task::Reload) {
            return Some(self.entry_with_reason("Reload", reload));
        }
        let is_promoted = self.ctx.observed[self.primitive].role == Role::Promoted;
        match (self.required_step(Verb::Demote), self.required_promote()) {
            (Some(_), Some(promote)) => Some(self.entry_with_reason("Re-promote", promote)),
            (Some(demote), None) => Some(self.entry_with_reason("Demote", demote)),
            (None, Some(promote)) if !is_promoted => Some(self.entry_with_reason("Promote", promote)),
            (None, _) => None,
        }
    }

    /// The entries of a primitive that stops and cannot start again: one for each node on which it is active.
    fn stops(self, start: StepIdx) -> Vec<ResourceChange> {
        let Summarizer { ctx, plan, primitive } = self;
        let mut entries = Vec::new();
        for stop in plan.steps.stops(primitive) {
            let node = plan.steps[stop].node;
            if node.is_some_and(|node| ctx.observed[primitive].active.contains(&node)) {
                let reason = self.reason_to_stop(stop, start);
                entries.push(ResourceChange { reason, ..self.entry("Stop", stop, node, None) });
            }
        }
        entries
    }

    /// The entry of a primitive that stops and starts again, on the same node or on another.
    fn restart(self, start: StepIdx) -> ResourceChange {
        let Summarizer { ctx, plan, primitive } = self;
        let has_failed = ctx.observed[primitive].failed;
        // With `multiple-active=stop_unexpected` the start is implied, and the copy that stays is the one to report.
        let one_copy_stays = plan.steps[start].implied;
        let to = ctx.target(primitive);
        let from = if one_copy_stays { to } else { ctx.current(primitive) };
        let change = if has_failed {
            "Recover"
        } else if from != to {
            "Move"
        } else {
            "Restart"
        };
        let reason = if one_copy_stays && has_failed {
            Some("being multiply active".to_owned())
        } else {
            self.reason_not_to_migrate().or_else(|| self.reason(start))
        };
        ResourceChange { reason, ..self.entry(change, start, from, to) }
    }

    /// An entry from the primitive's current node to its target, with the reason of the step.
    fn entry_with_reason(self, change: &'static str, step: StepIdx) -> ResourceChange {
        let (from, to) = (self.ctx.current(self.primitive), self.ctx.target(self.primitive));
        ResourceChange { reason: self.reason(step), ..self.entry(change, step, from, to) }
    }

    /// An entry without a reason. It is blocked if the step is.
    fn entry(
        self,
        change: &'static str,
        step: StepIdx,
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
            reason: None,
            is_blocked: self.is_blocked(step),
        }
    }

    fn running_step(self, task: Task) -> Option<StepIdx> {
        self.plan.steps.find(self.primitive, task).filter(|&step| self.plan.graph.runs(step))
    }

    fn required_step(self, verb: Verb) -> Option<StepIdx> {
        self.plan
            .steps
            .doing(self.primitive, Task::Change(verb))
            .find(|&step| self.plan.resolution.is_required(step))
    }

    /// The promote of an instance that is not chosen can be required too, but is not reported.
    fn required_promote(self) -> Option<StepIdx> {
        self.required_step(Verb::Promote)
            .filter(|_| self.ctx.placement[self.primitive].role == Role::Promoted)
    }

    fn is_blocked(self, step: StepIdx) -> bool {
        self.plan.resolution.is_blocked(step)
    }
}

//! Lists the steps that each primitive, collection and node may need to get from the observed state to the placement.
//!
//! A step is a candidate. A primitive that stays where it is has a stop and a start too, both optional:
//! [`crate::resolve`] finds out whether something it depends on makes them necessary.

mod drift;
mod fencing;
mod lifecycle;
mod monitors;
mod probes;
mod step;
mod unfencing;

pub use fencing::{Fencing, Reach, guests_on};
pub use probes::may_probe;
pub use step::{Mark, Need, Obstacle, Recurring, Step, StepIdx, Task, Verb, When};
pub use unfencing::{Unfencing, needs_unfencing};

use crate::config::{Kind, NodeIdx, PlacementStrategy, ResourceIdx};
use crate::lower::Effect;
use crate::plan::PlanContext;
use crate::precedence::Orders;
use smol_str::SmolStr;
use std::ops::{Index, Range};

/// All candidate steps: those of resources, then those of nodes, then the barriers.
pub struct Steps {
    all: Vec<Step>,
    by_resource: Vec<Range<u32>>,
    by_node: Vec<Range<u32>>,
    first_barrier: u32,
    /// For each node, why and how it is fenced.
    pub fencings: Vec<Option<Fencing>>,
    /// For each node, why it is unfenced.
    pub unfencings: Vec<Option<Unfencing>>,
    /// For each resource, whether it is a primitive whose utilization counts.
    pub takes_capacity: Vec<bool>,
    /// The constraint or set of each [`Task::Barrier`], and whether it counts instances of a clone.
    pub barriers: Vec<(SmolStr, bool)>,
}

pub fn derive(ctx: PlanContext, orders: &Orders) -> Steps {
    let config = ctx.config;
    let probes = probes::needed(ctx);
    let fencings = fencing::decide(ctx);
    let findings = drift::review(ctx);
    let unfencings = unfencing::decide(ctx, &probes, &findings);

    let mut all = Vec::with_capacity(probes.iter().map(Vec::len).sum::<usize>() + 4 * config.resources.len());
    let mut by_resource = Vec::with_capacity(config.resources.len());
    for rsc in config.resource_indices() {
        let from = all.len() as u32;
        if config[rsc].is_primitive() {
            let findings = &findings[rsc.index()];
            all.extend(lifecycle::steps(ctx, rsc, findings, &fencings));
            all.extend(monitors::steps(ctx, rsc, findings, &fencings));
            all.extend(findings.iter().filter_map(|finding| finding.step(rsc, &fencings)));
            all.extend(probes::steps(ctx, rsc, &probes[rsc.index()], &fencings));
        } else {
            all.extend(milestones(ctx, rsc));
        }
        by_resource.push(from..all.len() as u32);
    }

    let takes_capacity: Vec<bool> = config.resource_indices().map(|rsc| takes_capacity(ctx, rsc)).collect();
    let mut offers_capacity = vec![false; config.nodes.len()];
    for preference in ctx
        .facts
        .preferences
        .iter()
        .filter(|p| p.effect == Effect::Admit && takes_capacity[p.resource.index()])
    {
        preference.scores.iter().for_each(|(node, _)| offers_capacity[node.index()] = true);
    }
    let mut by_node = Vec::with_capacity(config.nodes.len());
    for node in config.node_indices() {
        let from = all.len() as u32;
        let state = &ctx.observed[node];
        let fencing = &fencings[node.index()];
        let leaves = state.online && state.shutdown && fencing.is_none() && !config[node].is_remote();
        let may_be_vacated = offers_capacity[node.index()]
            || state.active.iter().any(|primitive| takes_capacity[primitive.index()]);
        let tasks = [
            (Task::Fence, fencing.is_some()),
            (Task::Unfence, unfencings[node.index()].is_some()),
            (Task::Shutdown, leaves),
            (Task::Vacated, may_be_vacated),
        ];
        all.extend(tasks.into_iter().filter(|(_, is_due)| *is_due).map(|(task, _)| Step {
            node: Some(node),
            implied: task == Task::Fence && config[node].container.is_some(),
            ..Step::new(task, Need::Required)
        }));
        by_node.push(from..all.len() as u32);
    }

    let first_barrier = all.len() as u32;
    let barriers: Vec<_> = orders.barriers.iter().map(|b| (b.id.clone(), b.counts_instances)).collect();
    all.extend((0..barriers.len() as u32).map(|at| Step::new(Task::Barrier(at), Need::Optional)));
    Steps { all, by_resource, by_node, first_barrier, fencings, unfencings, barriers, takes_capacity }
}

/// The points at which a collection begins and ends each of its changes.
fn milestones(ctx: PlanContext, rsc: ResourceIdx) -> impl Iterator<Item = Step> {
    let resource = &ctx.config[rsc];
    let promotable = match &resource.kind {
        Kind::Bundle(bundle) => bundle.inner.is_some_and(|inner| ctx.config.is_promotable(inner)),
        _ => ctx.config.is_promotable(rsc),
    };
    let verbs = if promotable { &Verb::ALL[..] } else { &[Verb::Stop, Verb::Start] };
    let notifies = resource.notify && resource.as_clone().is_some();
    let marks = if notifies { &Mark::ALL[..] } else { &[Mark::Begin, Mark::End] };
    verbs.iter().flat_map(move |&verb| {
        marks.iter().map(move |&mark| Step::of(rsc, Task::Milestone(verb, mark), None, Need::Optional))
    })
}

/// Whether the primitive's start must wait until the stops on its node have freed capacity.
fn takes_capacity(ctx: PlanContext, rsc: ResourceIdx) -> bool {
    let config = ctx.config;
    // The utilization of a bundle's primitive is taken from the host of its container.
    let mut replicas = config.bundle_of(rsc).into_iter().flat_map(|(_, bundle)| &bundle.replicas);
    let inner = replicas.find(|replica| replica.container == rsc).and_then(|replica| replica.instance);
    config.settings.placement != PlacementStrategy::Default
        && config[rsc].is_primitive()
        && ctx.observed[rsc].managed
        && !(config.bundle_of(rsc).is_some() && config.clone_of(rsc).is_some())
        && !config.utilization(ctx.input, inner.unwrap_or(rsc)).is_empty()
}

impl Steps {
    pub fn count(&self) -> usize {
        self.all.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = (StepIdx, &Step)> + Clone {
        self.within(&(0..self.all.len() as u32))
    }

    fn within(&self, range: &Range<u32>) -> impl Iterator<Item = (StepIdx, &Step)> + Clone + use<'_> {
        range.clone().map(|at| (StepIdx(at), &self.all[at as usize]))
    }

    /// The steps of a primitive, or the milestones of a collection.
    pub fn of(&self, rsc: ResourceIdx) -> impl Iterator<Item = (StepIdx, &Step)> + Clone {
        self.within(&self.by_resource[rsc.index()])
    }

    /// The steps of a resource that have this task.
    pub fn doing(&self, rsc: ResourceIdx, task: Task) -> impl Iterator<Item = StepIdx> + Clone {
        // Probes come last, and in a large cluster they are nearly all there is.
        let candidates =
            self.of(rsc).take_while(move |(_, step)| task == Task::Probe || step.task != Task::Probe);
        candidates.filter(move |(_, step)| step.task == task).map(|(at, _)| at)
    }

    pub fn find(&self, rsc: ResourceIdx, task: Task) -> Option<StepIdx> {
        self.doing(rsc, task).next()
    }

    pub fn start(&self, primitive: ResourceIdx) -> Option<StepIdx> {
        self.find(primitive, Task::Change(Verb::Start))
    }

    pub fn stops(&self, primitive: ResourceIdx) -> impl Iterator<Item = StepIdx> + Clone {
        self.doing(primitive, Task::Change(Verb::Stop))
    }

    pub fn milestone(&self, collection: ResourceIdx, verb: Verb, mark: Mark) -> Option<StepIdx> {
        self.find(collection, Task::Milestone(verb, mark))
    }

    /// The steps with which a change of any resource begins.
    pub fn begin(&self, rsc: ResourceIdx, verb: Verb) -> impl Iterator<Item = StepIdx> + Clone {
        self.doing(rsc, Task::Change(verb)).chain(self.milestone(rsc, verb, Mark::Begin))
    }

    /// The steps after which a change, including its notifications, is complete for other resources.
    pub fn end(&self, rsc: ResourceIdx, verb: Verb) -> impl Iterator<Item = StepIdx> + Clone {
        let notified = self.milestone(rsc, verb, Mark::Notified(When::Post));
        self.doing(rsc, Task::Change(verb)).chain(notified.or_else(|| self.milestone(rsc, verb, Mark::End)))
    }

    pub fn of_node(&self, node: NodeIdx, task: Task) -> Option<StepIdx> {
        self.within(&self.by_node[node.index()]).find(|(_, step)| step.task == task).map(|(at, _)| at)
    }

    pub fn barrier(&self, number: usize) -> StepIdx {
        StepIdx(self.first_barrier + number as u32)
    }
}

impl Index<StepIdx> for Steps {
    type Output = Step;

    fn index(&self, at: StepIdx) -> &Step {
        &self.all[at.index()]
    }
}

//! Orders stops after the probes whose results could make them unnecessary.

use crate::config::ResourceIdx;
use crate::plan::PlanContext;
use crate::precedence::{Precedence, Precedences};
use crate::resolve::Adjacency;
use crate::steps::{StepIdx, Steps, Task, Verb};

/// The waits of steps for probes. `runs` says for each step whether it is carried out.
pub(super) fn waits(
    ctx: PlanContext,
    steps: &Steps,
    precedences: &Precedences,
    runs: &[bool],
) -> Vec<Precedence> {
    let mut waits = Vec::new();
    for wait in precedences.after_probes.iter().filter(|wait| runs[wait.after.index()]) {
        let probes = steps.doing(wait.primitive, Task::Probe);
        let relevant = probes.filter(|&probe| wait.node.is_none() || steps[probe].node == wait.node);
        waits.extend(relevant.map(|before| Precedence { before, after: wait.after }));
    }
    before_restarts(ctx, steps, precedences, runs, &mut waits);
    waits
}

/// A resource that would restart because a primitive starts is not stopped before that primitive is probed, since the
/// primitive may already be running (case `graph/probes-before-stops`).
fn before_restarts(
    ctx: PlanContext,
    steps: &Steps,
    precedences: &Precedences,
    runs: &[bool],
    waits: &mut Vec<Precedence>,
) {
    let config = ctx.config;
    let is_executed = |at: StepIdx| runs[at.index()] && !steps[at].implied;
    if !steps.iter().any(|(at, step)| step.task == Task::Change(Verb::Stop) && is_executed(at)) {
        return;
    }
    let count = config.resources.len();
    let restart_dependencies = Adjacency::new(
        count,
        precedences.restart_dependencies.iter().map(|dependency| (dependency.cause.index(), *dependency)),
    );
    // For each resource, the last primitive whose search passed through it, and the last whose search restarts it.
    let (mut passed, mut reached) = (vec![None; count], vec![None; count]);
    for primitive in config.primitives().filter(|&primitive| steps.find(primitive, Task::Probe).is_some()) {
        let clone = config.clone_of(primitive).map(|(clone, _)| clone);
        let is_same_resource = |rsc: ResourceIdx| {
            rsc == primitive || (clone.is_some() && config.outermost(rsc) == config.outermost(primitive))
        };
        let mut stack: Vec<ResourceIdx> =
            config.lineage(primitive).filter(|&rsc| rsc == primitive || clone.is_some()).collect();
        while let Some(cause) = stack.pop() {
            for dependency in restart_dependencies.of(cause.index()) {
                let members = config.subtree(dependency.effect).take(if dependency.reaches_members {
                    usize::MAX
                } else {
                    1
                });
                if reached[dependency.effect.index()] == Some(primitive) {
                    continue;
                }
                for rsc in members {
                    if passed[rsc.index()].replace(primitive) != Some(primitive) {
                        stack.push(rsc);
                    }
                    if dependency.reaches_members
                        && reached[rsc.index()].replace(primitive) != Some(primitive)
                        && !is_same_resource(rsc)
                    {
                        for after in steps.stops(rsc).filter(|&stop| is_executed(stop)) {
                            waits.extend(
                                steps
                                    .doing(primitive, Task::Probe)
                                    .map(|before| Precedence { before, after }),
                            );
                        }
                    }
                }
            }
        }
    }
}

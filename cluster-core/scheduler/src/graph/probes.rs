//! Orders stops after the probes whose results could make them unnecessary.

use crate::adjacency::Adjacency;
use crate::config::{Config, ResourceIdx};
use crate::plan::PlanContext;
use crate::precedence::{Precedence, Precedences, RestartDependency};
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
    add_waits_of_restarts(ctx.config, steps, precedences, runs, &mut waits);
    waits
}

/// A resource that would restart because a primitive starts is not stopped before that primitive is probed, since the
/// primitive may already be running (case `graph/probes-before-stops`).
fn add_waits_of_restarts(
    config: &Config,
    steps: &Steps,
    precedences: &Precedences,
    runs: &[bool],
    waits: &mut Vec<Precedence>,
) {
    let is_executed = |step: StepIdx| runs[step.index()] && !steps[step].implied;
    if !steps.iter().any(|(index, step)| step.task == Task::Change(Verb::Stop) && is_executed(index)) {
        return;
    }
    let mut search = RestartSearch::new(config, &precedences.restart_dependencies);
    for probed in config.primitives().filter(|&primitive| steps.find(primitive, Task::Probe).is_some()) {
        let is_cloned = config.clone_of(probed).is_some();
        search.for_each_restarted(probed, |restarted| {
            let is_same_clone = is_cloned && config.outermost(restarted) == config.outermost(probed);
            if restarted == probed || is_same_clone {
                return;
            }
            for after in steps.stops(restarted).filter(|&stop| is_executed(stop)) {
                waits.extend(steps.doing(probed, Task::Probe).map(|before| Precedence { before, after }));
            }
        });
    }
}

/// Follows restart dependencies, for one starting primitive after another.
///
/// A resource is marked with the primitive whose search has found it, so the marks never have to be cleared.
struct RestartSearch<'a> {
    config: &'a Config,
    dependencies_by_cause: Adjacency<RestartDependency>,
    /// For each resource, the last primitive whose search passed through it.
    visited_by: Vec<Option<ResourceIdx>>,
    /// For each resource, the last primitive that was found to restart it.
    restarted_by: Vec<Option<ResourceIdx>>,
}

impl<'a> RestartSearch<'a> {
    fn new(config: &'a Config, dependencies: &[RestartDependency]) -> RestartSearch<'a> {
        let count = config.resources.len();
        let by_cause = dependencies.iter().map(|dependency| (dependency.cause.index(), *dependency));
        RestartSearch {
            config,
            dependencies_by_cause: Adjacency::new(count, by_cause),
            visited_by: vec![None; count],
            restarted_by: vec![None; count],
        }
    }

    /// Calls `on_restart` once for each resource that a start of the primitive would restart, directly or not.
    fn for_each_restarted(&mut self, primitive: ResourceIdx, mut on_restart: impl FnMut(ResourceIdx)) {
        let config = self.config;
        let mark = Some(primitive);
        // The start of an instance is also a start of its clone.
        let mut stack: Vec<ResourceIdx> = if config.clone_of(primitive).is_some() {
            config.lineage(primitive).collect()
        } else {
            vec![primitive]
        };
        while let Some(cause) = stack.pop() {
            for dependency in self.dependencies_by_cause.get(cause.index()) {
                let effect = dependency.effect;
                if self.restarted_by[effect.index()] == mark {
                    continue;
                }
                if !dependency.reaches_members {
                    if self.visited_by[effect.index()].replace(primitive) != mark {
                        stack.push(effect);
                    }
                    continue;
                }
                for rsc in config.subtree(effect) {
                    if self.visited_by[rsc.index()].replace(primitive) != mark {
                        stack.push(rsc);
                    }
                    if self.restarted_by[rsc.index()].replace(primitive) != mark {
                        on_restart(rsc);
                    }
                }
            }
        }
    }
}

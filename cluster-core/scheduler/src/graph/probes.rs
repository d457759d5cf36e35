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
    delay_restarts_until_probed(ctx.config, steps, precedences, runs, &mut waits);
    waits
}

/// Makes the stops of a resource wait for the probes of each primitive whose start would restart that resource.
///
/// Suppose that B is ordered after A, and A has not been probed. The transition assumes that A is stopped, so it starts
/// A and restarts B. If the probe finds A running, the transition is aborted and B need not have stopped at all. The
/// scheduler's test case `graph/probes-before-stops` shows this.
///
/// No waits are added between the instances of one clone, or for stops that fencing implies.
fn delay_restarts_until_probed(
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

/// A depth-first search for the resources that the start of a primitive would restart.
///
/// One value serves the searches for all primitives. Instead of a flag, each resource holds the primitive whose search
/// last reached it. The marks of an earlier search then count as unset, and never have to be cleared.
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
        // The start of an instance is also a start of its clone.
        let mut stack: Vec<ResourceIdx> = if config.clone_of(primitive).is_some() {
            config.lineage(primitive).collect()
        } else {
            vec![primitive]
        };
        while let Some(cause) = stack.pop() {
            for dependency in self.dependencies_by_cause.get(cause.index()) {
                let effect = dependency.effect;
                if self.restarted_by[effect.index()] == Some(primitive) {
                    continue;
                }
                if !dependency.reaches_members {
                    // `effect` is not reported as restarted, but the resources that depend on it may be.
                    if set_mark(&mut self.visited_by, effect, primitive) {
                        stack.push(effect);
                    }
                    continue;
                }
                for rsc in config.subtree(effect) {
                    if set_mark(&mut self.visited_by, rsc, primitive) {
                        stack.push(rsc);
                    }
                    if set_mark(&mut self.restarted_by, rsc, primitive) {
                        on_restart(rsc);
                    }
                }
            }
        }
    }
}

/// Marks `rsc` as reached by the search for `primitive`. Returns false if it already had that mark.
fn set_mark(marks: &mut [Option<ResourceIdx>], rsc: ResourceIdx, primitive: ResourceIdx) -> bool {
    marks[rsc.index()].replace(primitive) != Some(primitive)
}

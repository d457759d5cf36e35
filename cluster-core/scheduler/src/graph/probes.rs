//! A probe may show that the plan is wrong, so stops that depend on its result wait for it.

use crate::config::ResourceIdx;
use crate::plan::Scene;
use crate::precedence::{Precedence, Precedences};
use crate::resolve::Adjacency;
use crate::steps::{StepIdx, Steps, Task, Verb};

pub(super) fn waits(
    scene: Scene,
    steps: &Steps,
    precedences: &Precedences,
    runs: &[bool],
) -> Vec<Precedence> {
    let mut waits = Vec::new();
    for wait in precedences.after_probes.iter().filter(|wait| runs[wait.after.index()]) {
        let probes = steps.doing(wait.unit, Task::Probe);
        let relevant = probes.filter(|&probe| wait.node.is_none() || steps[probe].node == wait.node);
        waits.extend(relevant.map(|before| Precedence { before, after: wait.after }));
    }
    before_restarts(scene, steps, precedences, runs, &mut waits);
    waits
}

/// What would be restarted for the start of a unit is not stopped before that unit is probed: it may
/// turn out to be running (graph/probes-before-stops).
fn before_restarts(
    scene: Scene,
    steps: &Steps,
    precedences: &Precedences,
    runs: &[bool],
    waits: &mut Vec<Precedence>,
) {
    let config = scene.config;
    let is_real = |at: StepIdx| runs[at.index()] && !steps[at].implied;
    if !steps.iter().any(|(at, step)| step.task == Task::Change(Verb::Stop) && is_real(at)) {
        return;
    }
    let count = config.resources.len();
    let ripples =
        Adjacency::new(count, precedences.ripples.iter().map(|ripple| (ripple.cause.index(), *ripple)));
    // By resource: the unit for which it was last passed, and last reached with its members.
    let (mut passed, mut reached) = (vec![None; count], vec![None; count]);
    for unit in config.units().filter(|&unit| steps.find(unit, Task::Probe).is_some()) {
        let clone = config.clone_of(unit).map(|(clone, _)| clone);
        let own = |rsc: ResourceIdx| {
            rsc == unit || (clone.is_some() && config.outermost(rsc) == config.outermost(unit))
        };
        let mut open: Vec<ResourceIdx> =
            config.lineage(unit).filter(|&rsc| rsc == unit || clone.is_some()).collect();
        while let Some(cause) = open.pop() {
            for ripple in ripples.of(cause.index()) {
                let members =
                    config.subtree(ripple.effect).take(if ripple.reaches_members { usize::MAX } else { 1 });
                if reached[ripple.effect.index()] == Some(unit) {
                    continue;
                }
                for rsc in members {
                    if passed[rsc.index()].replace(unit) != Some(unit) {
                        open.push(rsc);
                    }
                    if ripple.reaches_members && reached[rsc.index()].replace(unit) != Some(unit) && !own(rsc)
                    {
                        for after in steps.stops(rsc).filter(|&stop| is_real(stop)) {
                            waits.extend(
                                steps.doing(unit, Task::Probe).map(|before| Precedence { before, after }),
                            );
                        }
                    }
                }
            }
        }
    }
}

//! The `notify` calls of instances (Pacemaker Explained, "Clone Notifications").

use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::precedence::Precedence;
use crate::resolve::Resolution;
use crate::steps::{Mark, Need, Step, StepIdx, Steps, Task, Verb, When};

struct Notices {
    first: usize,
    steps: Vec<Step>,
    waits: Vec<Precedence>,
}

impl Notices {
    fn add(&mut self, step: Step) -> StepIdx {
        self.steps.push(step);
        StepIdx((self.first + self.steps.len() - 1) as u32)
    }

    fn wait(&mut self, before: StepIdx, after: StepIdx) {
        self.waits.push(Precedence { before, after });
    }
}

pub(super) fn derive(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
) -> (Vec<Step>, Vec<Precedence>) {
    let mut notices = Notices { first: steps.count(), steps: Vec::new(), waits: Vec::new() };
    for rsc in ctx.config.resource_indices().filter(|&rsc| ctx.config[rsc].notify) {
        if ctx.config[rsc].as_clone().is_some() {
            Verb::ALL.into_iter().for_each(|verb| of_change(ctx, steps, resolution, rsc, verb, &mut notices));
        } else if ctx.config[rsc].is_unit() && ctx.config.clone_of(rsc).is_none() {
            after_fencing(steps, resolution, rsc, &mut notices);
        }
    }
    (notices.steps, notices.waits)
}

/// The steps in a clone about which its instances are notified. A stop on a lost node counts even while that cannot
/// be fenced.
pub fn changing(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
    clone: ResourceIdx,
    verb: Verb,
) -> impl Iterator<Item = StepIdx> {
    let all = ctx.config.units_of(clone).flat_map(move |unit| steps.doing(unit, Task::Change(verb)));
    all.filter(move |&at| {
        resolution.is_required(at)
            && steps[at].need != Need::Never
            && (!resolution.is_blocked(at)
                || (verb == Verb::Stop && steps[at].node.is_some_and(|node| ctx.is_unclean(node))))
    })
}

fn of_change(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
    clone: ResourceIdx,
    verb: Verb,
    out: &mut Notices,
) {
    if changing(ctx, steps, resolution, clone, verb).next().is_none() {
        return;
    }
    let units = || ctx.config.units_of(clone);
    let fenced: Vec<(StepIdx, StepIdx)> = match verb {
        Verb::Stop => units().flat_map(|unit| after_fencing(steps, resolution, unit, out)).collect(),
        _ => Vec::new(),
    };
    for when in [When::Pre, When::Post] {
        let marks = [Mark::Notify(when), Mark::Notified(when)].map(|mark| steps.milestone(clone, verb, mark));
        let [Some(begin), Some(done)] = marks else { continue };
        if !resolution.runs(steps, begin) {
            continue;
        }
        let also = if when == When::Post { &fenced[..] } else { &[] };
        for unit in units() {
            for node in listeners(ctx, steps, resolution, unit, verb, when) {
                let notice = out.add(Step::of(unit, Task::Notify(verb, when), Some(node), Need::Required));
                for &(begin, done) in [(begin, done)].iter().chain(also) {
                    out.wait(begin, notice);
                    out.wait(notice, done);
                    // A monitor must not find the instance in the middle of a change.
                    let monitors = steps.of(unit).filter(|(_, step)| matches!(step.task, Task::Monitor(_)));
                    monitors.filter(|_| when == When::Post).for_each(|(monitor, _)| out.wait(done, monitor));
                }
            }
        }
    }
}

/// The nodes on which a unit is active at the time of a notification.
fn listeners(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
    unit: ResourceIdx,
    verb: Verb,
    when: When,
) -> Vec<NodeIdx> {
    let is_fenced = |node: NodeIdx| steps.fencings[node.index()].is_some();
    if !ctx.observed[unit].managed {
        return Vec::new();
    }
    if verb.raises() {
        let start = steps.start(unit).filter(|&start| !resolution.is_blocked(start));
        let is_there =
            |&start: &StepIdx| (verb, when) != (Verb::Start, When::Pre) || !resolution.is_required(start);
        return start.filter(is_there).and_then(|start| steps[start].node).into_iter().collect();
    }
    let is_there = |&stop: &StepIdx| {
        let has_stopped = (verb, when) == (Verb::Stop, When::Post) && resolution.is_required(stop);
        !has_stopped && steps[stop].obstacle.is_none()
    };
    steps
        .stops(unit)
        .filter(is_there)
        .filter_map(|stop| steps[stop].node)
        .filter(|&node| !is_fenced(node))
        .collect()
}

/// Adds the milestones around the notification that fencing has stopped a unit.
fn after_fencing(
    steps: &Steps,
    resolution: &Resolution,
    unit: ResourceIdx,
    out: &mut Notices,
) -> Vec<(StepIdx, StepIdx)> {
    let implied = steps.stops(unit).filter(|&stop| steps[stop].implied && resolution.runs(steps, stop));
    let fences = implied.filter_map(|stop| steps.of_node(steps[stop].node?, Task::Fence));
    let milestones = fences.map(|fence| {
        let [begin, done] = [Mark::Notify(When::Post), Mark::Notified(When::Post)]
            .map(|mark| out.add(Step::of(unit, Task::FencingNotice(mark), None, Need::Required)));
        out.wait(fence, begin);
        out.wait(begin, done);
        (begin, done)
    });
    milestones.collect()
}

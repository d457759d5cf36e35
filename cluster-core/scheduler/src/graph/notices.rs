//! The `notify` calls of instances (Pacemaker Explained, "Clone Notifications").

use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::precedence::Precedence;
use crate::resolve::Resolution;
use crate::steps::{Mark, Need, Step, StepIdx, Steps, Task, Verb, When};

/// The notification steps that have been added so far, and their waits.
struct Notices {
    /// The index that the first of `steps` has in the graph.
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

/// The notification steps of all resources with `notify=true`, and the waits that order them.
pub(super) fn derive(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
) -> (Vec<Step>, Vec<Precedence>) {
    let mut notices = Notices { first: steps.count(), steps: Vec::new(), waits: Vec::new() };
    for rsc in ctx.config.resource_indices().filter(|&rsc| ctx.config[rsc].notify) {
        if ctx.config[rsc].as_clone().is_some() {
            Verb::ALL
                .into_iter()
                .for_each(|verb| add_for_change(ctx, steps, resolution, rsc, verb, &mut notices));
        } else if ctx.config[rsc].is_primitive() && ctx.config.clone_of(rsc).is_none() {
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
    let changes =
        ctx.config.primitives_of(clone).flat_map(move |primitive| steps.doing(primitive, Task::Change(verb)));
    changes.filter(move |&at| {
        resolution.is_required(at)
            && steps[at].need != Need::Never
            && (!resolution.is_blocked(at)
                || (verb == Verb::Stop && steps[at].node.is_some_and(|node| ctx.is_unclean(node))))
    })
}

/// Adds the notifications before and after one kind of change in a clone.
fn add_for_change(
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
    let primitives = || ctx.config.primitives_of(clone);
    let fenced: Vec<(StepIdx, StepIdx)> = match verb {
        Verb::Stop => {
            primitives().flat_map(|primitive| after_fencing(steps, resolution, primitive, out)).collect()
        }
        _ => Vec::new(),
    };
    for when in [When::Pre, When::Post] {
        let marks = [Mark::Notify(when), Mark::Notified(when)].map(|mark| steps.milestone(clone, verb, mark));
        let [Some(begin), Some(done)] = marks else { continue };
        if !resolution.runs(steps, begin) {
            continue;
        }
        let fencing_milestones = if when == When::Post { &fenced[..] } else { &[] };
        for primitive in primitives() {
            for node in recipient_nodes(ctx, steps, resolution, primitive, verb, when) {
                let notice =
                    out.add(Step::of(primitive, Task::Notify(verb, when), Some(node), Need::Required));
                for &(begin, done) in [(begin, done)].iter().chain(fencing_milestones) {
                    out.wait(begin, notice);
                    out.wait(notice, done);
                    // A monitor must not find the instance in the middle of a change.
                    let monitors =
                        steps.of(primitive).filter(|(_, step)| matches!(step.task, Task::Monitor(_)));
                    monitors.filter(|_| when == When::Post).for_each(|(monitor, _)| out.wait(done, monitor));
                }
            }
        }
    }
}

/// The nodes on which a primitive is active at the time of a notification.
fn recipient_nodes(
    ctx: PlanContext,
    steps: &Steps,
    resolution: &Resolution,
    primitive: ResourceIdx,
    verb: Verb,
    when: When,
) -> Vec<NodeIdx> {
    let is_fenced = |node: NodeIdx| steps.fencings[node.index()].is_some();
    if !ctx.observed[primitive].managed {
        return Vec::new();
    }
    if verb.raises() {
        let start = steps.start(primitive).filter(|&start| !resolution.is_blocked(start));
        let is_active_then =
            |&start: &StepIdx| (verb, when) != (Verb::Start, When::Pre) || !resolution.is_required(start);
        return start.filter(is_active_then).and_then(|start| steps[start].node).into_iter().collect();
    }
    let is_active_then = |&stop: &StepIdx| {
        let has_stopped = (verb, when) == (Verb::Stop, When::Post) && resolution.is_required(stop);
        !has_stopped && steps[stop].obstacle.is_none()
    };
    steps
        .stops(primitive)
        .filter(is_active_then)
        .filter_map(|stop| steps[stop].node)
        .filter(|&node| !is_fenced(node))
        .collect()
}

/// Adds the milestones around the notification that fencing has stopped a primitive.
fn after_fencing(
    steps: &Steps,
    resolution: &Resolution,
    primitive: ResourceIdx,
    out: &mut Notices,
) -> Vec<(StepIdx, StepIdx)> {
    let implied = steps.stops(primitive).filter(|&stop| steps[stop].implied && resolution.runs(steps, stop));
    let fences = implied.filter_map(|stop| steps.of_node(steps[stop].node?, Task::Fence));
    let milestones = fences.map(|fence| {
        let [begin, done] = [Mark::Notify(When::Post), Mark::Notified(When::Post)]
            .map(|mark| out.add(Step::of(primitive, Task::FencingNotice(mark), None, Need::Required)));
        out.wait(fence, begin);
        out.wait(begin, done);
        (begin, done)
    });
    milestones.collect()
}

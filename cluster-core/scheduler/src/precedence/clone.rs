//! The order inside a clone (Pacemaker Explained, "Clone Options", "Promotable Clone Notifications").

use super::Fact::{Blocked, Required};
use super::collection::{begin_and_end, enclose_members, order_phases};
use super::{Bypass, Kind, Precedence, Precedences, limits};
use crate::config::{CloneSet, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Mark, StepIdx, Steps, Verb};

pub(super) fn lower(
    ctx: PlanContext,
    steps: &Steps,
    clone: ResourceIdx,
    options: &CloneSet,
    out: &mut Precedences,
) {
    let instances = ctx.config[clone].children.as_slice();
    enclose_members(ctx, steps, clone, out);
    order_phases(steps, clone, out);
    limits::lower(ctx, steps, clone, options, out);
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, clone, verb) else { continue };
        if verb != Verb::Promote {
            out.link(begin, Kind::Sequence, end);
        }
        out.imply([Required(begin)], Required(end));
        // One instance is enough for the dependents of the clone, so a milestone is blocked only if all instances are.
        if verb != Verb::Stop {
            let begins = instances.iter().flat_map(|&instance| steps.begin(instance, verb));
            out.imply(begins.map(Blocked), Blocked(begin));
            let ends = instances.iter().flat_map(|&instance| steps.end(instance, verb));
            out.imply(ends.map(Blocked), Blocked(end));
        }
        if verb.raises() {
            bypass_group_ends(ctx, steps, instances, verb, end, out);
        }
        order_notifications(steps, clone, verb, out);
        if options.ordered {
            order_instances(steps, instances, verb, out);
        }
    }
}

/// A cloned group that comes up only in part does not pass its own end milestone. The end of the clone then waits for
/// the group's members directly.
fn bypass_group_ends(
    ctx: PlanContext,
    steps: &Steps,
    instances: &[ResourceIdx],
    verb: Verb,
    clone_end: StepIdx,
    out: &mut Precedences,
) {
    for &instance in instances {
        let Some(milestone) = steps.milestone(instance, verb, Mark::End) else { continue };
        for before in ctx.config.primitives_of(instance).flat_map(|member| steps.end(member, verb)) {
            out.bypasses.push(Bypass { milestone, wait: Precedence { before, after: clone_end } });
        }
    }
}

/// `notify=true`: the notifications enclose the change, and happen exactly if it does.
fn order_notifications(steps: &Steps, clone: ResourceIdx, verb: Verb, out: &mut Precedences) {
    let milestones = Mark::ALL.map(|mark| steps.milestone(clone, verb, mark));
    let [Some(pre), Some(pre_done), Some(begin), Some(end), Some(post), Some(post_done)] = milestones else {
        return;
    };
    out.link(pre, Kind::Sequence, pre_done);
    out.link_all([pre_done], Kind::Sequence, [begin, post]);
    out.link(end, Kind::Sequence, post);
    out.link(post, Kind::Sequence, post_done);
    for (announced, notification) in [(begin, pre), (begin, pre_done), (end, post), (end, post_done)] {
        out.imply([Required(announced)], Required(notification));
        out.imply([Blocked(announced)], Blocked(notification));
    }
}

/// `ordered=true`: instances go up by ascending number, and down by descending number. Starts and stops are ordered
/// among all instances, promotes and demotes only between neighbours.
fn order_instances(steps: &Steps, instances: &[ResourceIdx], verb: Verb, out: &mut Precedences) {
    let followers = if matches!(verb, Verb::Start | Verb::Stop) { instances.len() } else { 1 };
    for (position, &lower) in instances.iter().enumerate() {
        for &higher in instances[position + 1..].iter().take(followers) {
            let (first, then) = if verb.raises() { (lower, higher) } else { (higher, lower) };
            out.link_all(steps.end(first, verb), Kind::Sequence, steps.begin(then, verb));
            if verb == Verb::Stop {
                out.wait_for_probes(first, steps.begin(then, verb));
            }
        }
    }
}

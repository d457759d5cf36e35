//! Translates an order between two whole resources into waits and implications between their steps.

use super::Fact::{Blocked, Required};
use super::change::{begins_within, has_instances, host, instances, leading_begins};
use super::constraint::{Change, Strength};
use super::{Cause, Kind, Needed, Precedence, Precedences, RestartDependency, migration};
use crate::config::NoQuorum;
use crate::plan::PlanContext;
use crate::steps::{Need, StepIdx, Steps, Task, Verb};

/// The order that `first` happens before `then`.
#[derive(Clone, Copy)]
pub(super) struct Pair<'a> {
    pub ctx: PlanContext<'a>,
    pub steps: &'a Steps,
    pub first: Change,
    pub then: Change,
    pub strength: Strength,
}

impl Pair<'_> {
    /// Adds the waits of the order, and the implications that its strength demands.
    pub fn lower(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, strength } = self;
        self.add_waits(out);
        migration::lower(self, out);
        await_pending_starts(ctx, steps, first, then, out);
        if strength != Strength::Optional && !first.verb.raises() {
            self.block_if_first_has_blocked_primitive(out);
            self.block_if_first_cannot_go_down(out);
        }
        match strength {
            Strength::Optional => {}
            Strength::Inverse => self.require_dependent_down(out),
            Strength::Mandatory | Strength::OneWay => self.add_forward_implications(out),
        }
    }

    /// `then` begins after `first` has ended.
    fn add_waits(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, strength } = self;
        let begins = steps.begin(then.resource, then.verb);
        // After a live migration, the stop on the source only cleans up, and the resource keeps running. An optional
        // order therefore waits for that stop only weakly: the wait is dropped if it closes a cycle.
        let ends_migration = strength == Strength::Optional
            && first.verb == Verb::Stop
            && steps.find(first.resource, Task::MigrateFrom).is_some();
        for before in steps.end(first.resource, first.verb) {
            // A stop inside a fenced guest is implied by the stop of the container, and so comes after it. `then` may
            // be that very container, so this wait is weak too.
            let is_in_fenced_guest = steps[before].implied
                && steps[before].node.is_some_and(|node| ctx.config[node].container.is_some());
            let waits =
                if ends_migration || is_in_fenced_guest { &mut out.weak_waits } else { &mut out.waits };
            waits.extend(begins.clone().map(|after| Precedence { before, after }));
        }
        // A probe may find `first` active, which then has to be stopped, so `then` waits for the probes too. If
        // `first` is in a clone, this applies only if `then` is in the same clone.
        let clone_of = |change: Change| ctx.config.clone_of(change.resource).map(|(clone, _)| clone);
        let crosses_clone_border = clone_of(first).is_some() && clone_of(first) != clone_of(then);
        if first.verb == Verb::Stop && ctx.config[first.resource].is_primitive() && !crosses_clone_border {
            out.wait_for_probes(first.resource, begins);
        }
    }

    /// A primitive in `first` that is blocked, for example by `on-fail=block`, is neither stopped nor demoted. That
    /// blocks all of `then`.
    fn block_if_first_has_blocked_primitive(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, .. } = self;
        let blocked =
            ctx.config.primitives_of(first.resource).filter(|&primitive| ctx.observed[primitive].blocked);
        for end in blocked.flat_map(|primitive| steps.end(primitive, first.verb)) {
            for step in begins_within(ctx, steps, then) {
                out.imply_by_kind(end, Kind::Enables, step);
            }
        }
    }

    /// Blocks all of `then` if a stop or demote of `first` is required but blocked.
    fn block_if_first_cannot_go_down(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, .. } = self;
        // A step with an obstacle of its own, such as a stop on a lost node that cannot be fenced, does not block
        // `then`: a partition without quorum must still be able to stop its own resources. The exception is
        // `no-quorum-policy=freeze`. The steps of unmanaged primitives do not block `then` either.
        let partition_freezes = !ctx.observed.quorate && ctx.config.settings.no_quorum == NoQuorum::Freeze;
        let can_block = |&end: &StepIdx| {
            (steps[end].obstacle.is_none() || partition_freezes) && steps[end].need != Need::Never
        };
        // The end milestone of a clone or bundle, and that of a group's demote, can be reached although the step of
        // some primitive is blocked. In these cases the steps of the primitives are checked as well.
        let milestone_hides_primitives = has_instances(ctx, first.resource)
            || (first.verb == Verb::Demote && !ctx.config[first.resource].is_primitive());
        let hidden = ctx.config.primitives_of(first.resource).filter(|_| milestone_hides_primitives);
        let ends = std::iter::once(first.resource).chain(hidden).flat_map(|rsc| steps.end(rsc, first.verb));
        for end in ends.filter(can_block) {
            for step in begins_within(ctx, steps, then) {
                out.imply_with_cause(Cause::Step(end), [Required(end), Blocked(end)], Blocked(step));
            }
        }
    }

    /// In the inverse of a mandatory order, `first` is the dependent. If it is active, it has to be stopped or
    /// demoted whenever `then` is. This does not apply if either side is a clone or bundle.
    fn require_dependent_down(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, .. } = self;
        if first.verb.raises() || !ctx.is_active(first.resource) {
            return;
        }
        // Stopping one instance of a clone demands nothing, because the other instances remain.
        if has_instances(ctx, then.resource) || has_instances(ctx, first.resource) {
            return;
        }
        for begin in steps.begin(then.resource, then.verb) {
            for step in begins_within(ctx, steps, first) {
                out.imply_by_kind(step, Kind::Demands, begin);
            }
        }
    }

    /// `then` cannot happen without `first`. In a symmetrical order, it also happens again whenever `first` does.
    fn add_forward_implications(self, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, strength } = self;
        let ends = steps.end(first.resource, first.verb);
        if first.verb.raises() && ends.clone().next().is_none() {
            // A resource without that role never reaches it, so `then` is blocked.
            for step in begins_within(ctx, steps, then) {
                out.imply([], Blocked(step));
            }
        }
        for end in ends {
            if first.verb.raises() || strength == Strength::OneWay {
                block_if_blocked(ctx, steps, end, strength, then, out);
            }
            if strength == Strength::Mandatory {
                self.add_restart_dependency(out);
                self.require_if_required(end, out);
            }
        }
    }

    /// For an order between two starts, records that `then` restarts if `first` has to start. The primitives in
    /// `then` restart too if both sides have the same parent, or if `then` is placed and is not an interleaved clone.
    fn add_restart_dependency(self, out: &mut Precedences) {
        let Pair { ctx, first, then, .. } = self;
        if first.verb != Verb::Start || then.verb != Verb::Start {
            return;
        }
        let (cause, effect) = (first.resource, then.resource);
        let parent = ctx.config[effect].parent;
        let are_siblings = parent.is_some() && parent == ctx.config[cause].parent;
        let is_interleaved = ctx.config[effect].as_clone().is_some_and(|clone| clone.interleave);
        let reaches_members = are_siblings || (ctx.target(effect).is_some() && !is_interleaved);
        out.restart_dependencies.push(RestartDependency { cause, effect, reaches_members });
    }

    /// Requires `then` if `end`, which ends the change of `first`, is required.
    fn require_if_required(self, end: StepIdx, out: &mut Precedences) {
        let Pair { ctx, steps, first, then, .. } = self;
        // A single resource depends only on the instance on its own node (case `ordering/instance-elsewhere-stops`).
        let is_single_after_clone = has_instances(ctx, first.resource) && !has_instances(ctx, then.resource);
        let premises: Vec<_> = match ctx.target(then.resource) {
            Some(node) if is_single_after_clone => instances(ctx, first)
                .filter(|&instance| host(ctx, instance, first.verb) == Some(node))
                .flat_map(|instance| steps.end(instance, first.verb))
                .map(Required)
                .collect(),
            _ => vec![Required(end)],
        };
        let cause = Some(Cause::Step(end));
        for step in leading_begins(ctx, steps, then) {
            out.add_implication(premises.iter().copied(), Needed::AtLeast(1), Required(step), cause);
        }
    }
}

/// Blocks all of `then` if `end` is blocked. With [`Strength::OneWay`] that applies only to the steps that are due,
/// so a resource that is active already stays so.
pub(super) fn block_if_blocked(
    ctx: PlanContext,
    steps: &Steps,
    end: StepIdx,
    strength: Strength,
    then: Change,
    out: &mut Precedences,
) {
    if strength == Strength::OneWay {
        for step in begins_within(ctx, steps, then) {
            // A step with `Need::Seamless` runs without being required, so it is blocked without that premise.
            let is_due = (steps[step].need != Need::Seamless).then_some(Required(step));
            out.imply_with_cause(Cause::Step(end), [Blocked(end)].into_iter().chain(is_due), Blocked(step));
        }
    } else {
        for step in leading_begins(ctx, steps, then) {
            out.imply_by_kind(end, Kind::Enables, step);
        }
    }
}

/// In a Rhapsody cluster, a start of an earlier transition goes on. It belongs to no milestone, so dependent steps wait
/// for it directly.
pub(super) fn await_pending_starts(
    ctx: PlanContext,
    steps: &Steps,
    first: Change,
    then: Change,
    out: &mut Precedences,
) {
    if !ctx.input.live || first.verb != Verb::Start {
        return;
    }
    let starting =
        ctx.config.primitives_of(first.resource).filter(|&primitive| ctx.observed[primitive].is_starting());
    for start in starting.filter_map(|primitive| steps.start(primitive)) {
        for step in begins_within(ctx, steps, then) {
            out.link(start, Kind::Sequence, step);
        }
    }
}

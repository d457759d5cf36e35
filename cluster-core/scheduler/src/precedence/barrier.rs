//! Orders resources after some of several alternatives: `require-all=false` and `clone-min`.
//!
//! Such an order gets a pseudo-action, the *barrier*. It waits for the alternatives, and the dependents wait for it.
//! The barrier is blocked if too few alternatives can happen.

use super::Fact::{Blocked, Required};
use super::change::has_instances;
use super::constraint::{Barrier, Change, Strength};
use super::pair::{await_pending_starts, block_if_blocked};
use super::{Kind, Needed, Precedences};
use crate::plan::PlanContext;
use crate::steps::{Mark, StepIdx, Steps, Verb};

/// Puts `step`, the barrier's own, between its alternatives and its dependents.
pub(super) fn lower(
    ctx: PlanContext,
    steps: &Steps,
    barrier: &Barrier,
    step: StepIdx,
    out: &mut Precedences,
) {
    let awaited = || barrier.alternatives.iter().flat_map(|&change| awaited_steps(ctx, steps, change));
    out.link_all(awaited(), Kind::Sequence, [step]);
    out.imply_any(awaited().map(Required), Required(step));
    // The barrier is blocked once fewer than `needed` alternatives remain. If 2 of 3 are needed, that takes 2 blocked
    // ones.
    let blocking_count = (awaited().count() as u32 + 1).saturating_sub(barrier.needed);
    out.add_implication(awaited().map(Blocked), Needed::AtLeast(blocking_count), Blocked(step), None);

    for &then in &barrier.then {
        out.link_all([step], Kind::Sequence, steps.begin(then.resource, then.verb));
        if barrier.strength != Strength::Optional {
            block_if_blocked(ctx, steps, step, barrier.strength, then, out);
        }
        for &first in &barrier.alternatives {
            await_pending_starts(ctx, steps, first, then, out);
        }
    }
    if barrier.counts_instances {
        require_clone_start_if_instance_stops(ctx, steps, &barrier.alternatives, out);
    }
}

/// The steps that end the change of one alternative. For a clone or bundle, a set waits only for the beginning of its
/// change (case `hybrid/one-of-clones`).
fn awaited_steps(ctx: PlanContext, steps: &Steps, change: Change) -> impl Iterator<Item = StepIdx> {
    let Change { resource, verb } = change;
    let clone_begin = steps.milestone(resource, verb, Mark::Begin).filter(|_| has_instances(ctx, resource));
    clone_begin.into_iter().chain(steps.end(resource, verb).filter(move |_| clone_begin.is_none()))
}

/// With `clone-min`, the stop of any instance makes the clone's start milestone required. That is only a
/// pseudo-action, and starts no instance by itself.
fn require_clone_start_if_instance_stops(
    ctx: PlanContext,
    steps: &Steps,
    instances: &[Change],
    out: &mut Precedences,
) {
    for instance in instances.iter().filter(|change| change.verb == Verb::Start) {
        if let Some(clone) = ctx.config[instance.resource].parent
            && let Some(begin) = steps.milestone(clone, Verb::Start, Mark::Begin)
        {
            out.imply_any(steps.stops(instance.resource).map(Required), Required(begin));
        }
    }
}

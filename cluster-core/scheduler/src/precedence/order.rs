//! Translates order constraints into waits and implications between steps.
//!
//! An order between two whole resources is a [`Pair`]. [`super::interleave`] and [`super::barrier`] handle the others.

use super::Fact::Required;
use super::constraint::{Order, Orders, Strength};
use super::pair::Pair;
use super::{Precedences, WaitSource, barrier, interleave};
use crate::config::ResourceIdx;
use crate::plan::PlanContext;
use crate::steps::{Steps, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, orders: &Orders, out: &mut Precedences) {
    for &Order { first, then, strength, interleaved, source } in &orders.pairs {
        let first_wait = out.waits.len();
        let pair = Pair { ctx, steps, first, then, strength };
        if interleaved {
            interleave::lower(pair, out);
        } else {
            pair.lower(out);
        }
        if strength == Strength::Mandatory && first.verb == Verb::Start {
            propagate_final_stop(steps, first.resource, out);
        }
        out.sources.push(WaitSource { constraint: source, waits: first_wait..out.waits.len() });
    }
    for (position, definition) in orders.barriers.iter().enumerate() {
        barrier::lower(ctx, steps, definition, steps.barrier(position), out);
    }
}

/// A primitive that stops and is not placed counts as needing a start that is blocked, which stops its dependents.
pub(super) fn propagate_final_stop(steps: &Steps, primitive: ResourceIdx, out: &mut Precedences) {
    if let Some(start) = steps.start(primitive).filter(|&start| steps[start].node.is_none()) {
        out.imply_any(steps.stops(primitive).map(Required), Required(start));
    }
}

//! Finds the time at which the scheduler has to run again even if the CIB does not change.

use crate::config::ResourceIdx;
use crate::plan::PlanContext;

/// The earliest time at which something expires or a rule changes its result. Only the rules that have been evaluated
/// so far count.
pub(super) fn recheck_at(ctx: PlanContext) -> Option<i64> {
    let times = [ctx.observed.recheck_at, next_uncounted_expiry(ctx), ctx.input.next_rule_change()];
    times.into_iter().flatten().min()
}

/// A failed probe has no fail count that could expire, so a live cluster schedules again when the failure itself
/// expires.
fn next_uncounted_expiry(ctx: PlanContext) -> Option<i64> {
    let PlanContext { input, config, .. } = ctx;
    if !input.live {
        return None;
    }
    config
        .primitives()
        .filter(|&primitive| config[primitive].failure_timeout_s > 0)
        .flat_map(|primitive| uncounted_expiries(ctx, primitive))
        .filter(|&time| time > input.now)
        .min()
}

/// The times at which the primitive's failures expire, on the nodes where it has no fail count.
fn uncounted_expiries(ctx: PlanContext, primitive: ResourceIdx) -> impl Iterator<Item = i64> {
    let observed = ctx.observed;
    let state = &observed[primitive];
    let timeout_s = ctx.config[primitive].failure_timeout_s;
    state
        .histories
        .iter()
        .filter(move |history| state.fail_count(history.node).is_none())
        .flat_map(move |history| observed.records(history))
        .filter(|record| record.counts_as_failure())
        .map(move |record| record.time.saturating_add(timeout_s))
}

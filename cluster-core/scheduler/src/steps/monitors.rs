//! Recurring operations: those to begin, and those of a role that the primitive gives up
//! (Pacemaker Explained, "Monitoring Resources for Failure" and "Monitoring Promotable Clone Resources").

use super::drift::{Finding, Remedy};
use super::lifecycle::can_act_on;
use super::{Fencing, Need, Obstacle, Recurring, Step, Task};
use crate::config::{self, NodeIdx, Operation, ResourceIdx, Role};
use crate::observe::{History, Record, Verdict};
use crate::plan::PlanContext;

pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    findings: &[Finding],
    fencings: &[Option<Fencing>],
) -> Vec<Step> {
    let (resource, state, placed) =
        (&ctx.config[primitive], &ctx.observed[primitive], &ctx.placement[primitive]);
    let mut steps = Vec::new();
    if state.blocked || state.maintenance {
        return steps;
    }
    let is_redefined = findings.iter().any(|finding| finding.remedy == Remedy::Restart);
    for (at, operation) in resource.operations.iter().enumerate() {
        let has_same_key =
            |other: &Operation| other.name == operation.name && other.interval_ms == operation.interval_ms;
        // Operations that share their name and interval could not be told apart in the history, so none of them runs.
        if !can_recur(operation) || resource.operations.iter().filter(|other| has_same_key(other)).count() > 1
        {
            continue;
        }
        let runs_on = |node| is_running(ctx, primitive, node, operation);
        let rerun = Remedy::Rerun { interval_ms: operation.interval_ms as u32 };
        let is_outdated = |node| findings.contains(&Finding { node, remedy: rerun });
        // A stop or a promote ends the primitive's recurring operations too.
        let ends_anyway = |node| {
            let is_recovered =
                state.must_stop && placed.role > state.role && has_failed(ctx, primitive, node, operation);
            is_recovered || (is_outdated(node) && (placed.role >= state.role || is_redefined))
        };
        let monitor_step = |node| {
            let need = Need::required_if(!runs_on(node) || is_outdated(node));
            Step::of(primitive, Task::Monitor(at as u32), Some(node), need)
        };
        // An unmanaged primitive in a half-done migration still counts as being on the source.
        let active_node = if state.managed { placed.node } else { placed.node.and(ctx.current(primitive)) };
        if let Some(node) = active_node.filter(|&node| !ctx.observed[node].maintenance) {
            if operation.role.map_or(placed.role != Role::Promoted, |role| role == placed.role) {
                let is_lost = !state.managed && !ctx.is_up(node);
                steps.push(Step { obstacle: is_lost.then_some(Obstacle::Unreachable), ..monitor_step(node) });
            } else if runs_on(node) && !ends_anyway(node) {
                let cancel = Task::Cancel(Recurring::Configured(at as u32));
                let is_gone = fencings[node.index()].is_some() || !can_act_on(ctx, node);
                steps.extend((!is_gone).then(|| Step::of(primitive, cancel, Some(node), Need::Required)));
            }
        }
        if operation.role == Some(Role::Stopped) && resource.unique {
            let is_monitored_as_stopped = |&node: &NodeIdx| {
                Some(node) != active_node && ctx.is_up(node) && !ctx.observed[node].maintenance
            };
            steps.extend(ctx.config.node_indices().filter(is_monitored_as_stopped).map(monitor_step));
        }
    }
    steps
}

fn can_recur(operation: &Operation) -> bool {
    let task = config::Task::parse(&operation.name);
    operation.enabled
        && operation.interval_ms > 0
        && matches!(task, config::Task::Monitor | config::Task::Other)
}

fn is_running(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx, operation: &Operation) -> bool {
    let Some(history) = ctx.observed[primitive].history(node) else { return false };
    let records = match operation.role {
        Some(Role::Stopped) => since_last_change(ctx.observed.records(history)),
        _ => present_records(ctx, history),
    };
    records.iter().any(|record| {
        u64::from(record.interval_ms) == operation.interval_ms
            && !matches!(record.result, Verdict::Pending | Verdict::Cancelled)
            && ctx.input.doc.attr(record.element, "operation") == Some(&operation.name)
    })
}

fn has_failed(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx, operation: &Operation) -> bool {
    let mut records = ctx.observed[primitive].history(node).into_iter().flat_map(|h| present_records(ctx, h));
    records.any(|record| {
        u64::from(record.interval_ms) == operation.interval_ms && record.result == Verdict::Failed
    })
}

fn since_last_change(records: &[Record]) -> &[Record] {
    let is_change = |record: &Record| matches!(record.task, config::Task::Start | config::Task::Stop);
    &records[records.iter().rposition(is_change).unwrap_or(0)..]
}

/// The operations since the primitive last became active on a node, that one included; none if it has
/// stopped since. A history keeps only the latest one-time operation, so a probe that found the primitive, a
/// promote or a demote has to stand in for a start that is gone.
pub(super) fn present_records<'a>(ctx: PlanContext<'a>, history: &History) -> &'a [Record] {
    use config::Task::{Demote, MigrateFrom, Promote, Start, Stop};
    let records = ctx.observed.records(history);
    let stopped = records.iter().rposition(|record| record.task == Stop && record.result == Verdict::Done);
    let since = &records[stopped.map_or(0, |at| at + 1)..];
    let found_active = |record: &Record| {
        record.is_probe() && matches!(ctx.input.doc.attr(record.element, "rc-code"), Some("0" | "8"))
    };
    let started = since
        .iter()
        .rposition(|record| matches!(record.task, Start | MigrateFrom))
        .or_else(|| since.iter().rposition(|record| matches!(record.task, Promote | Demote)))
        .or_else(|| since.iter().any(found_active).then_some(0));
    match started {
        Some(at) => &since[at..],
        None if stopped.is_some() => &[],
        None => records,
    }
}

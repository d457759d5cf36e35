//! Recurring operations: those to begin, and those of a role that the primitive gives up
//! (Pacemaker Explained, "Monitoring Resources for Failure" and "Monitoring Promotable Clone Resources").

use super::drift::{Finding, Remedy};
use super::lifecycle::can_act_on;
use super::{Fencing, Need, Obstacle, Recurring, Step, Task};
use crate::config::{self, NodeIdx, Operation, ResourceIdx, Role};
use crate::observe::{History, Record, Verdict};
use crate::plan::PlanContext;

/// The steps that begin or cancel the configured recurring operations of a primitive. There are none if it is blocked
/// or in maintenance, and none on a node in maintenance.
///
/// An operation with `role=Stopped` runs on the nodes where the primitive is not to be active.
pub(super) fn steps(
    ctx: PlanContext,
    primitive: ResourceIdx,
    findings: &[Finding],
    fencings: &[Option<Fencing>],
) -> Vec<Step> {
    let (resource, state) = (&ctx.config[primitive], &ctx.observed[primitive]);
    let mut steps = Vec::new();
    if state.blocked || state.maintenance {
        return steps;
    }
    // The node on which the primitive is active after the transition. An unmanaged primitive does not finish a
    // half-done migration, so for it that is the source.
    let target = ctx.placement[primitive].node;
    let active_node = if state.managed { target } else { target.and(ctx.current(primitive)) };
    for (position, operation) in resource.operations.iter().enumerate() {
        if !can_recur(operation) || is_ambiguous(operation, &resource.operations) {
            continue;
        }
        let recurring = RecurringOperation { ctx, primitive, position: position as u32, operation, findings };
        if let Some(node) = active_node.filter(|&node| !ctx.observed[node].maintenance) {
            steps.extend(recurring.step_on_active_node(node, fencings));
        }
        // Anonymous instances cannot be told apart, so none of them can be expected to be stopped on a node.
        if operation.role == Some(Role::Stopped) && resource.unique {
            for node in ctx.config.node_indices() {
                if Some(node) != active_node && ctx.is_up(node) && !ctx.observed[node].maintenance {
                    steps.push(recurring.monitor_step(node));
                }
            }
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

/// Operations that share their name and interval could not be told apart in the history, so none of them runs.
fn is_ambiguous(operation: &Operation, operations: &[Operation]) -> bool {
    let has_same_key =
        |other: &&Operation| other.name == operation.name && other.interval_ms == operation.interval_ms;
    operations.iter().filter(has_same_key).count() > 1
}

/// One configured recurring operation of a primitive.
struct RecurringOperation<'a> {
    ctx: PlanContext<'a>,
    primitive: ResourceIdx,
    /// The position of `operation` among those of the primitive.
    position: u32,
    operation: &'a Operation,
    findings: &'a [Finding],
}

impl RecurringOperation<'_> {
    /// Begins the operation if it is for the primitive's next role. Otherwise cancels it, if that is needed.
    fn step_on_active_node(&self, node: NodeIdx, fencings: &[Option<Fencing>]) -> Option<Step> {
        let RecurringOperation { ctx, primitive, position, operation, .. } = *self;
        let next_role = ctx.placement[primitive].role;
        let is_for_next_role = operation.role.map_or(next_role != Role::Promoted, |role| role == next_role);
        if is_for_next_role {
            let is_lost = !ctx.observed[primitive].managed && !ctx.is_up(node);
            return Some(Step {
                obstacle: is_lost.then_some(Obstacle::Unreachable),
                ..self.monitor_step(node)
            });
        }
        let needs_cancel = self.is_running(node)
            && !self.is_cancel_unneeded(node)
            && fencings[node.index()].is_none()
            && can_act_on(ctx, node);
        let cancel = Task::Cancel(Recurring::Configured(position));
        needs_cancel.then(|| Step::for_resource(primitive, cancel, Some(node), Need::Required))
    }

    /// The step that begins the operation. It is optional if the operation runs already and is up to date.
    fn monitor_step(&self, node: NodeIdx) -> Step {
        let need = Need::required_if(!self.is_running(node) || self.needs_rerun(node));
        Step::for_resource(self.primitive, Task::Monitor(self.position), Some(node), need)
    }

    /// Whether an operation of the primitive's old role ends without a cancel, because a stop or a promote ends it
    /// too. That is so in two cases:
    /// - The operation has failed, and the primitive is stopped and then brought to a higher role.
    /// - The operation is due to be restarted, and the primitive either is not going to a lower role or restarts
    ///   because its parameters have changed.
    fn is_cancel_unneeded(&self, node: NodeIdx) -> bool {
        let state = &self.ctx.observed[self.primitive];
        let next_role = self.ctx.placement[self.primitive].role;
        let is_recovered = state.must_stop && next_role > state.role && self.has_failed(node);
        let is_redefined = self.findings.iter().any(|finding| finding.remedy == Remedy::Restart);
        is_recovered || (self.needs_rerun(node) && (next_role >= state.role || is_redefined))
    }

    fn needs_rerun(&self, node: NodeIdx) -> bool {
        let remedy = Remedy::Rerun { interval_ms: self.operation.interval_ms as u32 };
        self.findings.contains(&Finding { node, remedy })
    }

    /// Whether the history has a result of the operation since the primitive last started on the node, or, for
    /// `role=Stopped`, since it last started or stopped. A failed result counts; a pending or cancelled one does not.
    fn is_running(&self, node: NodeIdx) -> bool {
        let RecurringOperation { ctx, primitive, operation, .. } = *self;
        let Some(history) = ctx.observed[primitive].history(node) else { return false };
        let records = match operation.role {
            Some(Role::Stopped) => since_last_start_or_stop(ctx.observed.records(history)),
            _ => records_since_start(ctx, history),
        };
        records.iter().any(|record| {
            u64::from(record.interval_ms) == operation.interval_ms
                && !matches!(record.result, Verdict::Pending | Verdict::Cancelled)
                && ctx.input.doc.attr(record.element, "operation") == Some(&operation.name)
        })
    }

    fn has_failed(&self, node: NodeIdx) -> bool {
        let Some(history) = self.ctx.observed[self.primitive].history(node) else { return false };
        records_since_start(self.ctx, history).iter().any(|record| {
            u64::from(record.interval_ms) == self.operation.interval_ms && record.result == Verdict::Failed
        })
    }
}

/// The records from the last start or stop on; all of them if there is neither.
fn since_last_start_or_stop(records: &[Record]) -> &[Record] {
    let is_start_or_stop = |record: &Record| matches!(record.task, config::Task::Start | config::Task::Stop);
    &records[records.iter().rposition(is_start_or_stop).unwrap_or(0)..]
}

/// The records since the primitive last became active on a node, including the one that made it so.
///
/// Only records after the last successful stop are considered. The result begins at the last start or `migrate_from`
/// among them. A history keeps only the latest one-time operation, so that entry may be gone. The result then begins
/// at the last promote or demote, or else, if a probe found the primitive active, right after the stop.
///
/// Without any such record, the result is empty if the primitive was stopped, and otherwise the whole history.
pub(super) fn records_since_start<'a>(ctx: PlanContext<'a>, history: &History) -> &'a [Record] {
    use config::Task::{Demote, MigrateFrom, Promote, Start, Stop};
    let records = ctx.observed.records(history);
    let last_stop = records.iter().rposition(|record| record.task == Stop && record.result == Verdict::Done);
    let since_stop = &records[last_stop.map_or(0, |position| position + 1)..];
    // The exit codes are "running" and "promoted". `Record::rc` is not used, because it includes the degraded ones.
    let found_active = |record: &Record| {
        record.is_probe() && matches!(ctx.input.doc.attr(record.element, "rc-code"), Some("0" | "8"))
    };
    let last_start = since_stop
        .iter()
        .rposition(|record| matches!(record.task, Start | MigrateFrom))
        .or_else(|| since_stop.iter().rposition(|record| matches!(record.task, Promote | Demote)))
        .or_else(|| since_stop.iter().any(found_active).then_some(0));
    match last_start {
        Some(position) => &since_stop[position..],
        None if last_stop.is_some() => &[],
        None => records,
    }
}

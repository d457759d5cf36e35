//! Finds differences between the history and the configuration: changed parameters, agents and operations, removed
//! resources, expired failures (Pacemaker Explained, "Reloading an Agent After a Definition Change").

use super::monitors::records_since_start;
use super::{Fencing, Need, Recurring, Step, Task};
use crate::config::{self, NodeIdx, ResourceIdx};
use crate::digest::{self, Change};
use crate::observe::{self, ChoreKind, History, Record, Verdict, rc};
use crate::plan::PlanContext;

/// A difference between a history and the configuration, on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Finding {
    pub node: NodeIdx,
    pub remedy: Remedy,
}

/// The response to a [`Finding`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Remedy {
    /// Restart the primitive, because parameters have changed that its agent cannot reload.
    Restart,
    /// Restart the primitive, because it runs under another agent than is configured, or cannot be reloaded while
    /// it starts.
    Replace,
    /// Restart a recurring operation.
    Rerun { interval_ms: u32 },
    /// Add a step with this task.
    Perform(Task),
}

impl Finding {
    /// The step that the finding asks for. On a node that is fenced, only the cleanups of the CIB remain.
    pub fn step(&self, primitive: ResourceIdx, fencings: &[Option<Fencing>]) -> Option<Step> {
        let Remedy::Perform(task) = self.remedy else { return None };
        let is_moot = fencings[self.node.index()].is_some()
            && !matches!(task, Task::ClearFailures | Task::ClearHistory);
        (!is_moot).then(|| Step::for_resource(primitive, task, Some(self.node), Need::Required))
    }
}

/// The findings of each resource.
pub(super) fn review(ctx: PlanContext) -> Vec<Vec<Finding>> {
    let mut review = Review { ctx, findings: vec![Vec::new(); ctx.config.resources.len()] };
    review.add_chores();
    for primitive in ctx.config.primitives() {
        review.clear_obsolete_failures(primitive);
        review.compare_histories(primitive);
        if ctx.input.live && ctx.config[primitive].allow_migrate {
            review.prevent_outdated_migration(primitive);
        }
        if is_deleted(ctx, primitive) {
            review.clear_failures_of_deleted(primitive);
        } else if ctx.config[primitive].is_removed() && !ctx.is_active(primitive) {
            review.delete_outdated_surplus_histories(primitive);
        }
    }
    review.findings
}

/// Collects the findings.
struct Review<'a> {
    ctx: PlanContext<'a>,
    /// For each resource, its findings without duplicates.
    findings: Vec<Vec<Finding>>,
}

impl Review<'_> {
    fn add(&mut self, primitive: ResourceIdx, node: NodeIdx, remedy: Remedy) {
        let finding = Finding { node, remedy };
        let findings = &mut self.findings[primitive.index()];
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }

    fn add_chores(&mut self) {
        let ctx = self.ctx;
        for chore in &ctx.observed.chores {
            let remedy = match chore.kind {
                ChoreKind::ClearFailures | ChoreKind::ClearFailuresAfterFencing => {
                    Remedy::Perform(Task::ClearFailures)
                }
                ChoreKind::ClearHistory => Remedy::Perform(Task::ClearHistory),
                ChoreKind::RestartMonitor { interval_ms } => Remedy::Rerun { interval_ms },
            };
            self.add(chore.unit, chore.node, remedy);
        }
    }

    /// Clears the failures of operations whose parameters have changed, and of monitors that were removed.
    fn clear_obsolete_failures(&mut self, primitive: ResourceIdx) {
        let ctx = self.ctx;
        let state = &ctx.observed[primitive];
        // Clearing the failure of a blocked resource would lift the block.
        if !state.managed || state.blocked {
            return;
        }
        for history in state.histories.iter().filter(|history| ctx.is_up(history.node)) {
            let records = ctx.observed.records(history);
            if records.iter().any(|record| digest::failure_is_obsolete(ctx, primitive, history.node, record))
            {
                self.add(primitive, history.node, Remedy::Perform(Task::ClearFailures));
            }
        }
    }

    fn compare_histories(&mut self, primitive: ResourceIdx) {
        let ctx = self.ctx;
        for history in
            ctx.observed[primitive].histories.iter().filter(|history| is_reviewed(ctx, history.node))
        {
            for remedy in history_remedies(ctx, primitive, history) {
                self.add(primitive, history.node, remedy);
            }
        }
    }

    /// A primitive that leaves a node in standby or shutdown must not migrate with outdated parameters.
    fn prevent_outdated_migration(&mut self, primitive: ResourceIdx) {
        let ctx = self.ctx;
        for history in &ctx.observed[primitive].histories {
            let is_being_emptied = ctx.is_up(history.node) && !is_reviewed(ctx, history.node);
            if is_being_emptied && history_remedies(ctx, primitive, history).contains(&Remedy::Restart) {
                self.add(primitive, history.node, Remedy::Restart);
            }
        }
    }

    fn clear_failures_of_deleted(&mut self, primitive: ResourceIdx) {
        let ctx = self.ctx;
        let state = &ctx.observed[primitive];
        if !state.histories.iter().any(|history| is_reviewed(ctx, history.node)) {
            return;
        }
        for count in &state.fail_counts {
            if count.effective > 0 && is_reviewed(ctx, count.node) {
                self.add(primitive, count.node, Remedy::Perform(Task::ClearFailures));
            }
        }
    }

    /// An inactive history of an anonymous clone, for which no instance was free, applies to all instances. If it
    /// names another agent than is configured, the first instance deletes it.
    fn delete_outdated_surplus_histories(&mut self, surplus: ResourceIdx) {
        let ctx = self.ctx;
        let first_instance = ctx.config.resource_or_instance(&ctx.config[surplus].name).unwrap_or(surplus);
        for history in &ctx.observed[surplus].histories {
            if is_reviewed(ctx, history.node)
                && !observe::is_of_agent(ctx.input.doc, history.element, &ctx.config[first_instance])
            {
                self.add(first_instance, history.node, Remedy::Perform(Task::Delete));
            }
        }
    }
}

/// Whether the histories on the node are compared with the configuration. A node in standby or shutdown is skipped,
/// because its resources stop anyway.
fn is_reviewed(ctx: PlanContext, node: NodeIdx) -> bool {
    let state = &ctx.observed[node];
    ctx.is_up(node) && (state.maintenance || !(state.shutdown || state.standby))
}

/// Whether the primitive was deleted from the configuration. A surplus instance of an anonymous clone does not count,
/// because it shares its history with the instances that stay.
fn is_deleted(ctx: PlanContext, primitive: ResourceIdx) -> bool {
    ctx.config[primitive].is_removed() && ctx.config[primitive].unique
}

/// The responses to all differences between one history and the configuration.
fn history_remedies(ctx: PlanContext, primitive: ResourceIdx, history: &History) -> Vec<Remedy> {
    let (state, node) = (&ctx.observed[primitive], history.node);
    let is_active = state.active.contains(&node);
    let deletion = (!state.failed).then_some(Remedy::Perform(Task::Delete));
    let mut remedies = Vec::new();
    if ctx.config[primitive].is_removed() {
        if is_deleted(ctx, primitive) && (state.managed || !is_active) {
            remedies.extend(deletion);
        }
        return remedies;
    }
    // A Rhapsody node probes with the agent that started the resource, so the erased history of a resource that
    // keeps running would return at once.
    let keeps_history = ctx.input.live && is_active && (!state.managed || ctx.observed[node].maintenance);
    if history.has_other_agent && !keeps_history {
        remedies.extend(is_active.then_some(Remedy::Replace));
        remedies.extend(deletion);
    }
    if is_active {
        for record in records_since_start(ctx, history) {
            let remedy = if record.interval_ms > 0 {
                recurring_remedy(ctx, primitive, node, record)
            } else {
                one_time_remedy(ctx, primitive, node, record)
            };
            remedies.extend(remedy);
        }
    }
    // The failures of the old definition do not count against the new one.
    let is_redefined = remedies.iter().any(|remedy| {
        matches!(remedy, Remedy::Restart | Remedy::Rerun { .. } | Remedy::Perform(Task::Reload))
    });
    let has_failures = state.fail_count(node).is_some_and(|count| count.effective > 0);
    if is_redefined && has_failures && state.managed && !state.blocked {
        remedies.push(Remedy::Perform(Task::ClearFailures));
    }
    remedies
}

/// A recurring operation of an active primitive is cancelled if it was removed or maintenance pauses it, and is
/// restarted if its parameters have changed.
fn recurring_remedy(
    ctx: PlanContext,
    primitive: ResourceIdx,
    node: NodeIdx,
    record: &Record,
) -> Option<Remedy> {
    let state = &ctx.observed[primitive];
    let interval_ms = record.interval_ms;
    let name = ctx.input.doc.attr(record.element, "operation")?;
    let is_configured = ctx.config.operation(primitive, name, interval_ms.into()).is_some();
    let is_paused = state.maintenance || ctx.observed[node].maintenance;
    if is_paused || (!is_configured && ctx.config.settings.cancel_removed_actions) {
        // The primitive is stopped and not restarted, which ends the operation too.
        if state.managed && ctx.target(primitive).is_none() {
            return None;
        }
        let is_duplicate = record.is_last_failure && has_regular_entry(ctx, primitive, node, record);
        let cancel = Task::Cancel(Recurring::Recorded { entry: record.element, interval_ms });
        return (!is_duplicate && record.result != Verdict::Cancelled).then_some(Remedy::Perform(cancel));
    }
    let has_changed = is_configured && digest::compare(ctx, primitive, node, record) != Change::None;
    has_changed.then_some(Remedy::Rerun { interval_ms })
}

/// An active primitive is reloaded or restarted if its parameters differ from those of a one-time operation.
fn one_time_remedy(
    ctx: PlanContext,
    primitive: ResourceIdx,
    node: NodeIdx,
    record: &Record,
) -> Option<Remedy> {
    use config::Task::{Demote, MigrateFrom, Monitor, Promote, Start};
    let state = &ctx.observed[primitive];
    let records_parameters = matches!(record.task, Start | Monitor | Promote | MigrateFrom)
        || (record.task == Demote && ctx.input.live);
    let found_stopped = record.is_probe() && record.rc == rc::NOT_RUNNING;
    if !records_parameters || found_stopped || !state.managed {
        return None;
    }
    match digest::compare(ctx, primitive, node, record) {
        Change::None => None,
        // A failed primitive is recovered, and not reloaded.
        Change::Reloadable if state.failed => None,
        Change::Reloadable if state.is_starting() => Some(Remedy::Replace),
        Change::Reloadable => Some(Remedy::Perform(Task::Reload)),
        Change::Other => Some(Remedy::Restart),
    }
}

/// Whether the history has another entry for the operation besides that of the last failure.
fn has_regular_entry(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx, failure: &Record) -> bool {
    let Some(history) = ctx.observed[primitive].history(node) else { return false };
    records_since_start(ctx, history).iter().any(|record| {
        !record.is_last_failure && record.task == failure.task && record.interval_ms == failure.interval_ms
    })
}

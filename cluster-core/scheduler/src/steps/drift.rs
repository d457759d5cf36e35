//! Finds differences between the history and the configuration: changed parameters, agents and operations, removed
//! resources, expired failures (Pacemaker Explained, "Reloading an Agent After a Definition Change").

use super::monitors::present_records;
use super::{Fencing, Need, Recurring, Step, Task};
use crate::config::{self, NodeIdx, ResourceIdx};
use crate::digest::{self, Change};
use crate::observe::{ChoreKind, History, Record, Verdict, rc};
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
    Restart,
    /// It runs under another agent than is configured, or cannot be reloaded while it starts.
    Replace,
    /// Restart a recurring operation.
    Rerun {
        interval_ms: u32,
    },
    /// Add a step with this task.
    Do(Task),
}

impl Finding {
    pub fn step(&self, primitive: ResourceIdx, fencings: &[Option<Fencing>]) -> Option<Step> {
        let Remedy::Do(task) = self.remedy else { return None };
        let is_moot = fencings[self.node.index()].is_some()
            && !matches!(task, Task::ClearFailures | Task::ClearHistory);
        (!is_moot).then(|| Step::of(primitive, task, Some(self.node), Need::Required))
    }
}

/// The findings of each resource.
pub(super) fn review(ctx: PlanContext) -> Vec<Vec<Finding>> {
    let mut by_resource = vec![Vec::new(); ctx.config.resources.len()];
    let mut add_finding = |primitive: ResourceIdx, node, remedy| {
        let (findings, finding): (&mut Vec<Finding>, _) =
            (&mut by_resource[primitive.index()], Finding { node, remedy });
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    };
    for cleanup in &ctx.observed.chores {
        let remedy = match cleanup.kind {
            ChoreKind::ClearFailures | ChoreKind::ClearFailuresAfterFencing => {
                Remedy::Do(Task::ClearFailures)
            }
            ChoreKind::ClearHistory => Remedy::Do(Task::ClearHistory),
            ChoreKind::RestartMonitor { interval_ms } => Remedy::Rerun { interval_ms },
        };
        add_finding(cleanup.unit, cleanup.node, remedy);
    }
    for primitive in ctx.config.primitives() {
        let state = &ctx.observed[primitive];
        // Clearing the failure of a blocked resource would lift the block.
        for history in state
            .histories
            .iter()
            .filter(|history| state.managed && !state.blocked && ctx.is_up(history.node))
        {
            let mut records = ctx.observed.records(history).iter();
            if records.any(|record| digest::failure_is_obsolete(ctx, primitive, history.node, record)) {
                add_finding(primitive, history.node, Remedy::Do(Task::ClearFailures));
            }
        }
        for history in state.histories.iter().filter(|history| is_reviewed(ctx, history.node)) {
            remedies(ctx, primitive, history)
                .into_iter()
                .for_each(|remedy| add_finding(primitive, history.node, remedy));
        }
        // A primitive that leaves a node in standby or shutdown must not migrate with outdated parameters.
        let emptied = state
            .histories
            .iter()
            .filter(|history| ctx.is_up(history.node) && !is_reviewed(ctx, history.node));
        for history in emptied.filter(|_| ctx.input.live && ctx.config[primitive].allow_migrate) {
            if remedies(ctx, primitive, history).contains(&Remedy::Restart) {
                add_finding(primitive, history.node, Remedy::Restart);
            }
        }
        if ctx.config[primitive].is_removed() && !is_deleted(ctx, primitive) && !ctx.is_active(primitive) {
            // An inactive history for which no instance was free applies to all instances.
            let first = ctx.config.resource_or_instance(&ctx.config[primitive].name).unwrap_or(primitive);
            let stale = state
                .histories
                .iter()
                .filter(|history| is_reviewed(ctx, history.node) && has_other_agent(ctx, first, history));
            stale.for_each(|history| add_finding(first, history.node, Remedy::Do(Task::Delete)));
        }
        if is_deleted(ctx, primitive) && state.histories.iter().any(|history| is_reviewed(ctx, history.node))
        {
            let counts =
                state.fail_counts.iter().filter(|count| count.effective > 0 && is_reviewed(ctx, count.node));
            counts.for_each(|count| add_finding(primitive, count.node, Remedy::Do(Task::ClearFailures)));
        }
    }
    by_resource
}

/// A node in standby or shutdown is skipped, because its resources stop anyway.
fn is_reviewed(ctx: PlanContext, node: NodeIdx) -> bool {
    let state = &ctx.observed[node];
    ctx.is_up(node) && (state.maintenance || !(state.shutdown || state.standby))
}

/// A surplus instance of an anonymous clone shares its history with those that stay.
fn is_deleted(ctx: PlanContext, primitive: ResourceIdx) -> bool {
    ctx.config[primitive].is_removed() && ctx.config[primitive].unique
}

fn remedies(ctx: PlanContext, primitive: ResourceIdx, history: &History) -> Vec<Remedy> {
    let state = &ctx.observed[primitive];
    let delete = (!state.failed).then_some(Remedy::Do(Task::Delete));
    let is_active = state.active.contains(&history.node);
    if ctx.config[primitive].is_removed() {
        return delete
            .into_iter()
            .filter(|_| is_deleted(ctx, primitive) && (state.managed || !is_active))
            .collect();
    }
    let mut remedies = Vec::new();
    // A node probes with the agent that started the resource, so an erased history would return at once.
    let stays_as_it_is = is_active && (!state.managed || ctx.observed[history.node].maintenance);
    if has_other_agent(ctx, primitive, history) && !(ctx.input.live && stays_as_it_is) {
        remedies.extend(is_active.then_some(Remedy::Replace).into_iter().chain(delete));
    }
    if is_active {
        let present = present_records(ctx, history).iter();
        remedies.extend(present.filter_map(|record| remedy(ctx, primitive, history.node, record)));
    }
    let is_redefined = remedies
        .iter()
        .any(|remedy| matches!(remedy, Remedy::Restart | Remedy::Rerun { .. } | Remedy::Do(Task::Reload)));
    if is_redefined
        && state.managed
        && !state.blocked
        && state.fail_count(history.node).is_some_and(|count| count.effective > 0)
    {
        remedies.push(Remedy::Do(Task::ClearFailures));
    }
    remedies
}

fn has_other_agent(ctx: PlanContext, primitive: ResourceIdx, history: &History) -> bool {
    let recorded = |name| ctx.input.doc.attr(history.element, name);
    ctx.config[primitive].agent().is_some_and(|agent| {
        recorded("type") != Some(&agent.name)
            || recorded("class") != Some(&agent.class)
            || recorded("provider") != agent.provider.as_deref()
    })
}

/// The response to one recorded operation of an active resource, if its definition has changed.
fn remedy(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx, record: &Record) -> Option<Remedy> {
    use config::Task::{Demote, MigrateFrom, Monitor, Promote, Start};
    let state = &ctx.observed[primitive];
    let interval_ms = record.interval_ms;
    if interval_ms > 0 {
        let name = ctx.input.doc.attr(record.element, "operation")?;
        let is_configured = ctx.config.operation(primitive, name, interval_ms.into()).is_some();
        let is_paused = state.maintenance || ctx.observed[node].maintenance;
        if is_paused || (!is_configured && ctx.config.settings.cancel_removed_actions) {
            // The primitive is stopped and not restarted, which ends the operation too.
            if state.managed && ctx.target(primitive).is_none() {
                return None;
            }
            let is_repeated = record.is_last_failure && has_own_entry(ctx, primitive, node, record);
            let cancel = Task::Cancel(Recurring::Recorded { entry: record.element, interval_ms });
            return (!is_repeated && record.result != Verdict::Cancelled).then_some(Remedy::Do(cancel));
        }
        let has_changed = is_configured && digest::compare(ctx, primitive, node, record) != Change::None;
        return has_changed.then_some(Remedy::Rerun { interval_ms });
    }
    let records_parameters = matches!(record.task, Start | Monitor | Promote | MigrateFrom)
        || (record.task == Demote && ctx.input.live);
    let found_nothing = record.is_probe() && record.rc == rc::NOT_RUNNING;
    if !records_parameters || found_nothing || !state.managed {
        return None;
    }
    match digest::compare(ctx, primitive, node, record) {
        Change::None => None,
        Change::Reloadable if state.failed => None,
        Change::Reloadable if state.is_starting() => Some(Remedy::Replace),
        Change::Reloadable => Some(Remedy::Do(Task::Reload)),
        Change::Other => Some(Remedy::Restart),
    }
}

/// Whether the failed operation has a second entry in the history.
fn has_own_entry(ctx: PlanContext, primitive: ResourceIdx, node: NodeIdx, failure: &Record) -> bool {
    ctx.observed[primitive].history(node).is_some_and(|history| {
        let is_same_operation =
            |record: &Record| record.task == failure.task && record.interval_ms == failure.interval_ms;
        present_records(ctx, history)
            .iter()
            .any(|record| !record.is_last_failure && is_same_operation(record))
    })
}

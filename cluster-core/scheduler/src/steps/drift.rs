//! Finds differences between the history and the configuration: changed parameters, agents and operations, removed
//! resources, expired failures (Pacemaker Explained, "Reloading an Agent After a Definition Change").

use super::monitors::present_records;
use super::{Fencing, Need, Recurring, Step, Task};
use crate::config::{self, NodeIdx, ResourceIdx};
use crate::digest::{self, Change};
use crate::observe::{ChoreKind, History, Record, Verdict, rc};
use crate::plan::PlanContext;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Finding {
    pub node: NodeIdx,
    pub remedy: Remedy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Remedy {
    Restart,
    /// It runs under another agent than is configured, or cannot be reloaded while it starts.
    Replace,
    /// Restart a recurring operation.
    Rerun {
        interval_ms: u32,
    },
    Do(Task),
}

impl Finding {
    pub fn step(&self, unit: ResourceIdx, fencings: &[Option<Fencing>]) -> Option<Step> {
        let Remedy::Do(task) = self.remedy else { return None };
        let is_moot = fencings[self.node.index()].is_some()
            && !matches!(task, Task::ClearFailures | Task::ClearHistory);
        (!is_moot).then(|| Step::of(unit, task, Some(self.node), Need::Required))
    }
}

/// The findings of each resource.
pub(super) fn review(ctx: PlanContext) -> Vec<Vec<Finding>> {
    let mut all = vec![Vec::new(); ctx.config.resources.len()];
    let mut add_finding = |unit: ResourceIdx, node, remedy| {
        let (findings, finding): (&mut Vec<Finding>, _) = (&mut all[unit.index()], Finding { node, remedy });
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    };
    for chore in &ctx.observed.chores {
        let remedy = match chore.kind {
            ChoreKind::ClearFailures | ChoreKind::ClearFailuresAfterFencing => {
                Remedy::Do(Task::ClearFailures)
            }
            ChoreKind::ClearHistory => Remedy::Do(Task::ClearHistory),
            ChoreKind::RestartMonitor { interval_ms } => Remedy::Rerun { interval_ms },
        };
        add_finding(chore.unit, chore.node, remedy);
    }
    for unit in ctx.config.units() {
        let state = &ctx.observed[unit];
        // Clearing the failure of a blocked resource would lift the block.
        for history in state
            .histories
            .iter()
            .filter(|history| state.managed && !state.blocked && ctx.is_up(history.node))
        {
            let mut records = ctx.observed.records(history).iter();
            if records.any(|record| digest::failure_is_obsolete(ctx, unit, history.node, record)) {
                add_finding(unit, history.node, Remedy::Do(Task::ClearFailures));
            }
        }
        for history in state.histories.iter().filter(|history| is_reviewed(ctx, history.node)) {
            remedies(ctx, unit, history)
                .into_iter()
                .for_each(|remedy| add_finding(unit, history.node, remedy));
        }
        // A unit that leaves a node in standby or shutdown must not migrate with outdated parameters.
        let emptied = state
            .histories
            .iter()
            .filter(|history| ctx.is_up(history.node) && !is_reviewed(ctx, history.node));
        for history in emptied.filter(|_| ctx.input.live && ctx.config[unit].allow_migrate) {
            if remedies(ctx, unit, history).contains(&Remedy::Restart) {
                add_finding(unit, history.node, Remedy::Restart);
            }
        }
        if ctx.config[unit].is_removed() && !is_deleted(ctx, unit) && !ctx.is_active(unit) {
            // An inactive history for which no instance was free applies to all instances.
            let first = ctx.config.resource_or_instance(&ctx.config[unit].name).unwrap_or(unit);
            let stale = state
                .histories
                .iter()
                .filter(|history| is_reviewed(ctx, history.node) && has_other_agent(ctx, first, history));
            stale.for_each(|history| add_finding(first, history.node, Remedy::Do(Task::Delete)));
        }
        if is_deleted(ctx, unit) && state.histories.iter().any(|history| is_reviewed(ctx, history.node)) {
            let counts =
                state.fail_counts.iter().filter(|count| count.effective > 0 && is_reviewed(ctx, count.node));
            counts.for_each(|count| add_finding(unit, count.node, Remedy::Do(Task::ClearFailures)));
        }
    }
    all
}

/// A node in standby or shutdown is skipped, because its resources stop anyway.
fn is_reviewed(ctx: PlanContext, node: NodeIdx) -> bool {
    let state = &ctx.observed[node];
    ctx.is_up(node) && (state.maintenance || !(state.shutdown || state.standby))
}

/// A surplus instance of an anonymous clone shares its history with those that stay.
fn is_deleted(ctx: PlanContext, unit: ResourceIdx) -> bool {
    ctx.config[unit].is_removed() && ctx.config[unit].unique
}

fn remedies(ctx: PlanContext, unit: ResourceIdx, history: &History) -> Vec<Remedy> {
    let state = &ctx.observed[unit];
    let delete = (!state.failed).then_some(Remedy::Do(Task::Delete));
    let is_active = state.active.contains(&history.node);
    if ctx.config[unit].is_removed() {
        return delete
            .into_iter()
            .filter(|_| is_deleted(ctx, unit) && (state.managed || !is_active))
            .collect();
    }
    let mut remedies = Vec::new();
    // A node probes with the agent that started the resource, so an erased history would return at once.
    let stays_as_it_is = is_active && (!state.managed || ctx.observed[history.node].maintenance);
    if has_other_agent(ctx, unit, history) && !(ctx.input.live && stays_as_it_is) {
        remedies.extend(is_active.then_some(Remedy::Replace).into_iter().chain(delete));
    }
    if is_active {
        let present = present_records(ctx, history).iter();
        remedies.extend(present.filter_map(|record| remedy(ctx, unit, history.node, record)));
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

fn has_other_agent(ctx: PlanContext, unit: ResourceIdx, history: &History) -> bool {
    let recorded = |name| ctx.input.doc.attr(history.element, name);
    ctx.config[unit].agent().is_some_and(|agent| {
        recorded("type") != Some(&agent.name)
            || recorded("class") != Some(&agent.class)
            || recorded("provider") != agent.provider.as_deref()
    })
}

fn remedy(ctx: PlanContext, unit: ResourceIdx, node: NodeIdx, record: &Record) -> Option<Remedy> {
    use config::Task::{Demote, MigrateFrom, Monitor, Promote, Start};
    let state = &ctx.observed[unit];
    let interval_ms = record.interval_ms;
    if interval_ms > 0 {
        let name = ctx.input.doc.attr(record.element, "operation")?;
        let is_configured = ctx.config.operation(unit, name, interval_ms.into()).is_some();
        let is_paused = state.maintenance || ctx.observed[node].maintenance;
        if is_paused || (!is_configured && ctx.config.settings.cancel_removed_actions) {
            // The unit is stopped and not restarted, which ends the operation too.
            if state.managed && ctx.target(unit).is_none() {
                return None;
            }
            let is_repeated = record.is_last_failure && has_own_entry(ctx, unit, node, record);
            let cancel = Task::Cancel(Recurring::Recorded { entry: record.element, interval_ms });
            return (!is_repeated && record.result != Verdict::Cancelled).then_some(Remedy::Do(cancel));
        }
        let has_changed = is_configured && digest::compare(ctx, unit, node, record) != Change::None;
        return has_changed.then_some(Remedy::Rerun { interval_ms });
    }
    let records_parameters = matches!(record.task, Start | Monitor | Promote | MigrateFrom)
        || (record.task == Demote && ctx.input.live);
    let found_nothing = record.is_probe() && record.rc == rc::NOT_RUNNING;
    if !records_parameters || found_nothing || !state.managed {
        return None;
    }
    match digest::compare(ctx, unit, node, record) {
        Change::None => None,
        Change::Reloadable if state.failed => None,
        Change::Reloadable if state.is_starting() => Some(Remedy::Replace),
        Change::Reloadable => Some(Remedy::Do(Task::Reload)),
        Change::Other => Some(Remedy::Restart),
    }
}

/// Whether the failed operation has a second entry in the history.
fn has_own_entry(ctx: PlanContext, unit: ResourceIdx, node: NodeIdx, failure: &Record) -> bool {
    ctx.observed[unit].history(node).is_some_and(|history| {
        let is_it =
            |record: &Record| record.task == failure.task && record.interval_ms == failure.interval_ms;
        present_records(ctx, history).iter().any(|record| !record.is_last_failure && is_it(record))
    })
}

//! Where the history no longer fits the configuration: changed parameters, agents and operations,
//! removed resources, expired failures (Pacemaker Explained, "Reloading an Agent After a Definition Change").

use super::monitors::present_records;
use super::{Fencing, Need, Recurring, Step, Task};
use crate::config::{self, NodeIdx, ResourceIdx};
use crate::digest::{self, Change};
use crate::observe::{ChoreKind, History, Record, Verdict, rc};
use crate::plan::Scene;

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
pub(super) fn review(scene: Scene) -> Vec<Vec<Finding>> {
    let mut all = vec![Vec::new(); scene.config.resources.len()];
    let mut note = |unit: ResourceIdx, node, remedy| {
        let (findings, finding): (&mut Vec<Finding>, _) = (&mut all[unit.index()], Finding { node, remedy });
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    };
    for chore in &scene.observed.chores {
        let remedy = match chore.kind {
            ChoreKind::ClearFailures | ChoreKind::ClearFailuresAfterFencing => {
                Remedy::Do(Task::ClearFailures)
            }
            ChoreKind::ClearHistory => Remedy::Do(Task::ClearHistory),
            ChoreKind::RestartMonitor { interval_ms } => Remedy::Rerun { interval_ms },
        };
        note(chore.unit, chore.node, remedy);
    }
    for unit in scene.config.units() {
        let state = &scene.observed[unit];
        // Clearing the failure of a blocked resource would lift the block.
        for history in state
            .histories
            .iter()
            .filter(|history| state.managed && !state.blocked && scene.is_up(history.node))
        {
            let mut records = scene.observed.records(history).iter();
            if records.any(|record| digest::failure_is_obsolete(scene, unit, history.node, record)) {
                note(unit, history.node, Remedy::Do(Task::ClearFailures));
            }
        }
        for history in state.histories.iter().filter(|history| is_reviewed(scene, history.node)) {
            remedies(scene, unit, history).into_iter().for_each(|remedy| note(unit, history.node, remedy));
        }
        // What leaves a node that is being emptied must not take outdated parameters along in a migration.
        let emptied = state
            .histories
            .iter()
            .filter(|history| scene.is_up(history.node) && !is_reviewed(scene, history.node));
        for history in emptied.filter(|_| scene.input.live && scene.config[unit].allow_migrate) {
            if remedies(scene, unit, history).contains(&Remedy::Restart) {
                note(unit, history.node, Remedy::Restart);
            }
        }
        if scene.config[unit].is_removed() && !is_deleted(scene, unit) && !scene.is_active(unit) {
            // An idle history for which no instance was free is that of them all.
            let first = scene.config.resource_or_instance(&scene.config[unit].name).unwrap_or(unit);
            let stale = state
                .histories
                .iter()
                .filter(|history| is_reviewed(scene, history.node) && has_other_agent(scene, first, history));
            stale.for_each(|history| note(first, history.node, Remedy::Do(Task::Delete)));
        }
        if is_deleted(scene, unit) && state.histories.iter().any(|history| is_reviewed(scene, history.node)) {
            let counts = state
                .fail_counts
                .iter()
                .filter(|count| count.effective > 0 && is_reviewed(scene, count.node));
            counts.for_each(|count| note(unit, count.node, Remedy::Do(Task::ClearFailures)));
        }
    }
    all
}

/// A node that is being emptied is not worth it.
fn is_reviewed(scene: Scene, node: NodeIdx) -> bool {
    let state = &scene.observed[node];
    scene.is_up(node) && (state.maintenance || !(state.shutdown || state.standby))
}

/// A surplus instance of an anonymous clone shares its history with those that stay.
fn is_deleted(scene: Scene, unit: ResourceIdx) -> bool {
    scene.config[unit].is_removed() && scene.config[unit].unique
}

fn remedies(scene: Scene, unit: ResourceIdx, history: &History) -> Vec<Remedy> {
    let state = &scene.observed[unit];
    let delete = (!state.failed).then_some(Remedy::Do(Task::Delete));
    let is_active = state.active.contains(&history.node);
    if scene.config[unit].is_removed() {
        return delete
            .into_iter()
            .filter(|_| is_deleted(scene, unit) && (state.managed || !is_active))
            .collect();
    }
    let mut remedies = Vec::new();
    // A node probes with the agent that started the resource, so an erased history would return at once.
    let stays_as_it_is = is_active && (!state.managed || scene.observed[history.node].maintenance);
    if has_other_agent(scene, unit, history) && !(scene.input.live && stays_as_it_is) {
        remedies.extend(is_active.then_some(Remedy::Replace).into_iter().chain(delete));
    }
    if is_active {
        let present = present_records(scene, history).iter();
        remedies.extend(present.filter_map(|record| remedy(scene, unit, history.node, record)));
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

fn has_other_agent(scene: Scene, unit: ResourceIdx, history: &History) -> bool {
    let recorded = |name| scene.input.doc.attr(history.element, name);
    scene.config[unit].agent().is_some_and(|agent| {
        recorded("type") != Some(&agent.name)
            || recorded("class") != Some(&agent.class)
            || recorded("provider") != agent.provider.as_deref()
    })
}

fn remedy(scene: Scene, unit: ResourceIdx, node: NodeIdx, record: &Record) -> Option<Remedy> {
    use config::Task::{Demote, MigrateFrom, Monitor, Promote, Start};
    let state = &scene.observed[unit];
    let interval_ms = record.interval_ms;
    if interval_ms > 0 {
        let name = scene.input.doc.attr(record.element, "operation")?;
        let is_configured = scene.config.operation(unit, name, interval_ms.into()).is_some();
        let is_paused = state.maintenance || scene.observed[node].maintenance;
        if is_paused || (!is_configured && scene.config.settings.cancel_removed_actions) {
            // Its stop for good ends the operation too.
            if state.managed && scene.target(unit).is_none() {
                return None;
            }
            let is_repeated = record.is_last_failure && has_own_entry(scene, unit, node, record);
            let cancel = Task::Cancel(Recurring::Recorded { entry: record.element, interval_ms });
            return (!is_repeated && record.result != Verdict::Cancelled).then_some(Remedy::Do(cancel));
        }
        let has_changed = is_configured && digest::compare(scene, unit, node, record) != Change::None;
        return has_changed.then_some(Remedy::Rerun { interval_ms });
    }
    let tells_parameters = matches!(record.task, Start | Monitor | Promote | MigrateFrom)
        || (record.task == Demote && scene.input.live);
    let found_nothing = record.is_probe() && record.rc == rc::NOT_RUNNING;
    if !tells_parameters || found_nothing || !state.managed {
        return None;
    }
    match digest::compare(scene, unit, node, record) {
        Change::None => None,
        Change::Reloadable if state.failed => None,
        Change::Reloadable if state.is_starting() => Some(Remedy::Replace),
        Change::Reloadable => Some(Remedy::Do(Task::Reload)),
        Change::Other => Some(Remedy::Restart),
    }
}

/// Is the operation whose failure this is in the history a second time?
fn has_own_entry(scene: Scene, unit: ResourceIdx, node: NodeIdx, failure: &Record) -> bool {
    scene.observed[unit].history(node).is_some_and(|history| {
        let is_it =
            |record: &Record| record.task == failure.task && record.interval_ms == failure.interval_ms;
        present_records(scene, history).iter().any(|record| !record.is_last_failure && is_it(record))
    })
}

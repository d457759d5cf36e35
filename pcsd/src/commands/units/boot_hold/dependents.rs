//! The duty that starts a held unit once the cluster's units which it requires run on this node.
//!
//! systemd stops such a unit with its requirement, so the duty only starts. It keeps no state: a unit is due if it has
//! not been tried since its requirements became active.

use super::unit::{Unit, show};
use crate::app::App;
use crate::duties::{Next, Work};
use anyhow::Context;
use indexmap::IndexSet;
use rhapsody_engine::systemd;
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A busy cluster changes its CIB all the time.
const REST: Duration = Duration::from_millis(500);

/// A unit whose start this boot has dropped, because it requires one of the cluster's.
#[derive(Serialize, Deserialize)]
pub(super) struct Dependent {
    pub unit: String,
    /// The cluster's units that it requires, also through other held ones.
    pub needs: BTreeSet<String>,
    /// Its held mounts, itself and its parts.
    pub starts: Vec<String>,
}

type Units = BTreeMap<String, Unit>;

impl Dependent {
    /// The time at which the last of its requirements became active, if all of them are.
    fn ready_since(&self, units: &Units) -> Option<u64> {
        let since = |id| {
            let unit = units
                .get(id)
                .filter(|it| matches!(it.get("ActiveState"), "active" | "reloading") && !it.has_job())?;
            unit.get("ActiveEnterTimestampMonotonic").parse::<u64>().ok()
        };
        self.needs.iter().map(since).try_fold(0, |last, time| Some(time?.max(last)))
    }

    fn is_due(&self, units: &Units) -> bool {
        let (Some(unit), Some(since)) = (units.get(&self.unit), self.ready_since(units)) else {
            return false;
        };
        let is_untried = |time| unit.get(time).parse().is_ok_and(|time: u64| time < since);
        unit.get("LoadState") == "loaded"
            && matches!(unit.get("ActiveState"), "inactive" | "failed")
            && !unit.has_job()
            && ["InactiveExitTimestampMonotonic", "ConditionTimestampMonotonic"].into_iter().all(is_untried)
    }
}

fn read(paths: &Paths) -> anyhow::Result<Vec<Dependent>> {
    let file = StateFile::read_json(&paths.held_dependents(), rhapsody_host::format::CURRENT);
    Ok(file.into_result()?.map(|Record { dependents }| dependents).unwrap_or_default())
}

#[derive(Serialize, Deserialize)]
struct Record {
    dependents: Vec<Dependent>,
}

/// Adds to the record, because both of the hold's units write it.
pub(super) fn record(paths: &Paths, added: Vec<Dependent>) -> anyhow::Result<()> {
    if added.is_empty() {
        return Ok(());
    }
    let (mut dependents, path) = (read(paths)?, paths.held_dependents());
    dependents.extend(added);
    files::write_volatile(&path, &serde_json::to_vec(&Record { dependents })?, 0o600)
        .with_context(|| format!("cannot write {}", path.display()))
}

#[derive(Default)]
pub struct StartDependents;

impl Work for StartDependents {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let error = start_due(&app.paths).await.err().map(|error| format!("{error:#}"));
        Next::WHEN_WOKEN.resting(REST).with_error(error)
    }
}

async fn states(dependents: &[Dependent]) -> anyhow::Result<Units> {
    let names = BTreeSet::from_iter(dependents.iter().flat_map(|it| it.needs.iter().chain([&it.unit])));
    let units = show(names.into_iter().map(String::as_str)).await?;
    Ok(units.into_iter().map(|unit| (unit.id().to_owned(), unit)).collect())
}

async fn start_due(paths: &Paths) -> anyhow::Result<()> {
    let mut due = read(paths)?;
    if !due.is_empty() {
        let units = states(&due).await?;
        due.retain(|it| it.is_due(&units));
    }
    if due.is_empty() {
        return Ok(());
    }
    for Dependent { unit, needs, .. } in &due {
        tracing::info!("starting {unit}, which has waited for {}", Vec::from_iter(needs.clone()).join(", "));
    }
    // An ordinary start would pull in a unit that the cluster has stopped a moment ago, and so run that twice.
    let starts = IndexSet::<&str>::from_iter(due.iter().flat_map(|it| &it.starts).map(String::as_str));
    let arguments = ["start", "--no-block", "--job-mode=ignore-requirements", "--"].into_iter().chain(starts);
    let started = systemd::systemctl(&Vec::from_iter(arguments), systemd::ANSWER_TIME).await;
    let units = states(&due).await?;
    for late in due.iter().filter(|it| it.ready_since(&units).is_none()) {
        systemd::systemctl(&["stop", "--no-block", "--", &late.unit], systemd::ANSWER_TIME).await?;
    }
    Ok(started.map(drop)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependent_is_tried_once_after_all_of_its_requirements_have_started() {
        let app =
            Dependent { unit: "app".into(), needs: ["a".into(), "b".into()].into(), starts: Vec::new() };
        let unit = |state: &str, time: u64| {
            Unit(format!(
                "LoadState=loaded\nActiveState={state}\nActiveEnterTimestampMonotonic={time}\n\
                 InactiveExitTimestampMonotonic={time}\nConditionTimestampMonotonic={time}"
            ))
        };
        for (second, (state, tried_at), expected) in [
            ("active", ("inactive", 0), true),
            ("active", ("failed", 15), true),
            ("active", ("inactive", 25), false),
            ("active", ("active", 15), false),
            ("inactive", ("inactive", 0), false),
            ("active\nJob=7", ("inactive", 0), false),
        ] {
            let units = [("a", unit("active", 10)), ("b", unit(second, 20)), ("app", unit(state, tried_at))];
            let units = units.map(|(id, unit)| (id.to_owned(), unit)).into();
            assert_eq!(app.is_due(&units), expected, "{second} {state} {tried_at}");
        }
    }
}

//! Keeps the last diagnosis of each mirror, because the status and the metrics wait for no peer.

use super::diagnosis::Diagnosis;
use super::notices::{self, Notices};
use super::survey;
use crate::app::App;
use crate::duties::observer::{self, Interest};
use crate::duties::{Next, Work};
use crate::run::background_ctx;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_requests::volume::{Volume, VolumeState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// It is shorter than the usual monitor interval of DRBD's agent.
const INTERVAL: Duration = Duration::from_secs(10);
/// A transition changes the CIB many times.
const REST: Duration = Duration::from_secs(5);
/// How long a measurement of the volumes counts. It covers the check that has asked for it.
const MEASUREMENT_LIFE: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Mirrors {
    last: Mutex<Vec<Diagnosis>>,
    /// The volumes that the last measurement has found nearly full, with its time.
    full: Mutex<Option<(Instant, Vec<Condition>)>>,
    /// Keeps an older reading from replacing a newer one.
    reading: tokio::sync::Mutex<()>,
    pub(super) notices: Notices,
}

impl Mirrors {
    fn last(&self) -> MutexGuard<'_, Vec<Diagnosis>> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn full(&self) -> MutexGuard<'_, Option<(Instant, Vec<Condition>)>> {
        self.full.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn diagnoses(&self) -> Vec<Diagnosis> {
        self.last().clone()
    }

    pub fn volumes(&self) -> Vec<Volume> {
        self.last().iter().map(|diagnosis| diagnosis.volume.clone()).collect()
    }

    pub fn findings(&self) -> Vec<Condition> {
        let full = self.full().clone().map(|(_, findings)| findings).unwrap_or_default();
        self.last().iter().flat_map(|diagnosis| diagnosis.conditions.clone()).chain(full).collect()
    }

    /// Those of the findings that are about the present.
    pub fn problems(&self) -> Vec<Condition> {
        self.findings().into_iter().filter(|condition| !condition.status_code().is_empty()).collect()
    }

    /// A line for each volume that is not mirrored.
    pub fn unmirrored_lines(&self) -> Vec<String> {
        let volumes = self.volumes().into_iter().filter(|volume| volume.state != VolumeState::Mirrored);
        volumes.map(|volume| format!("Volume {}", volume.heading())).collect()
    }

    /// Adds a section with the copies to the text of a status.
    pub fn add_to_status(&self, status: &mut String) {
        let mut section = String::new();
        for volume in self.volumes() {
            section += &format!("  * {}\n", rhapsody_text::printable::line(&volume.heading()));
            section.extend(
                volume.copies.iter().map(|copy| format!("    * {}: {}\n", copy.node, copy.describe())),
            );
            section.extend(
                volume
                    .describe_newest()
                    .map(|text| format!("    * {}\n", rhapsody_text::printable::line(&text))),
            );
        }
        if !section.is_empty() {
            let next = ["\nTickets:\n", "\nPCSD Status:\n", "\nDaemon Status:\n"]
                .into_iter()
                .find_map(|it| status.rfind(it));
            status.insert_str(next.unwrap_or(status.len()), &format!("\nVolumes:\n{section}"));
        }
    }
}

/// Reads all mirrors again. Without any, it asks no node.
pub async fn refresh(app: &Arc<App>) -> Result<(), String> {
    let _reading = app.mirrors.reading.lock().await;
    let view = match observer::version(app).await {
        Some(version) => observer::view(app, version).await.map(Some),
        None => Ok(None),
    };
    let found = match &view {
        Ok(Some(view)) => Box::pin(survey::diagnose(&background_ctx(app), view)).await,
        _ => Vec::new(),
    };
    store(app, found);
    view.map(drop)
}

pub(super) fn store_full(app: &App, findings: Vec<Condition>) {
    let new = (!findings.is_empty()).then(|| (Instant::now(), findings));
    let has_new = new.is_some();
    if std::mem::replace(&mut *app.mirrors.full(), new).is_some() || has_new {
        app.readiness.clear_prediction();
    }
}

fn store(app: &App, mut found: Vec<Diagnosis>) {
    if app.mirrors.full().take_if(|(time, _)| found.is_empty() || time.elapsed() > MEASUREMENT_LIFE).is_some()
    {
        app.readiness.clear_prediction();
    }
    let mut last = app.mirrors.last();
    // DRBD's handler needs a moment to remove its constraint after a resync.
    for new in &mut found {
        if last
            .iter()
            .any(|old| old.volume.name == new.volume.name && old.volume.state == VolumeState::Resyncing)
        {
            new.conditions.retain(|condition| condition.kind != Kind::MirrorBarred);
        }
    }
    let has_changed = *last != found;
    *last = found;
    drop(last);
    if has_changed {
        app.readiness.clear_prediction();
        app.status.clear();
    }
}

/// The unfinished creations of which this node has a record or a notice.
pub fn unfinished(app: &App) -> Vec<Condition> {
    let condition = |(name, found): (String, survey::Unfinished)| {
        let advice = Advice::after("; repeat", found.command)
            .and(", or run", format!("rhapsody volume abandon {name}"));
        Kind::VolumeUnfinished
            .says(format!("The creation of the volume {name} is unfinished"))
            .item(name)
            .sequel(advice)
    };
    match survey::unfinished(&app.paths) {
        Ok(own) => {
            let mut all =
                app.mirrors.notices.foreign_to(&crate::local::cluster_files::own_name(app), Instant::now());
            all.extend(own);
            all.into_iter().map(condition).collect()
        }
        Err(reason) => {
            vec![
                Kind::VolumeUnfinished.says(format!(
                    "It is not known whether the creation of a volume is unfinished: {reason}"
                )),
            ]
        }
    }
}

#[derive(Default)]
pub struct WatchMirrors {
    interest: Interest,
    has_records: bool,
}

impl Work for WatchMirrors {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        self.has_records = Box::pin(notices::send(app, self.has_records)).await;
        let has_mirror = match observer::version(app).await {
            Some(version) => self.interest.in_any(app, version, &["drbd_resource"]).await,
            None => {
                self.interest = Interest::default();
                Ok(false)
            }
        };
        if has_mirror == Ok(false) {
            store(app, Vec::new());
            return if self.has_records { Next::after(INTERVAL).resting(REST) } else { Next::WHEN_WOKEN };
        }
        Next::after(INTERVAL).resting(REST).with_error(refresh(app).await.err())
    }
}

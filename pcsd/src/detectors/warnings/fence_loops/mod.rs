//! Reports a node that boots into the failed stop for which it was fenced.
//!
//! Nothing here ends such a loop. That would take an end of the probes, which alone find a second copy of the service.

mod notice;
#[cfg(test)]
mod tests;

pub use notice::Notice;

use crate::app::App;
use crate::duties::observer::{self, Interest};
use crate::duties::{Next, Work};
use crate::run::events::Hub;
use crate::run::events::fencings;
use crate::run::events::fencings::FailedStop;
use rhapsody_cib::Cib;
use rhapsody_host::now_ms;
use rhapsody_ops::plan::FENCING_BAN_PREFIX;
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::core::{FenceEvent, FenceState};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const TICK: Duration = Duration::from_secs(2);
/// The alerts look for a new loop for this long after a fencing.
const FRESH_MS: u64 = 60_000;

/// Has the hub follow the journal from the first fencing on.
#[derive(Default)]
pub struct WatchFencings {
    has_bans: Interest,
    follows_journal: bool,
}

impl Work for WatchFencings {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if !self.follows_journal {
            match self.needs_journal(app).await {
                Ok(true) => self.follows_journal = true,
                Ok(false) => return Next::WHEN_WOKEN.resting(TICK),
                Err(error) => return Next::after(TICK).with_error(error),
            }
            Hub::get(app).await;
        }
        Next::WHEN_WOKEN
    }
}

impl WatchFencings {
    /// Whether there is a fencing or a ban to explain. Most clusters have none, and their pcsd need not read the journal.
    async fn needs_journal(&mut self, app: &App) -> Result<bool, String> {
        let Some(version) = observer::version(app).await else { return Ok(false) };
        let history = app
            .engine()
            .fence_history()
            .await
            .map_err(|error| format!("cannot read the fencing history: {error}"))?;
        Ok(history.iter().any(|event| event.action != "on")
            || self.has_bans.in_any(app, version, &[FENCING_BAN_PREFIX]).await?)
    }
}

fn failed_stops(app: &App) -> Vec<FailedStop> {
    app.events.read_fencings(|record| record.failed_stops().to_vec())
}

/// Whether [`notices`] may have changed without a change of the configuration.
pub fn has_recent_loop(app: &App) -> bool {
    failed_stops(app).iter().any(|stop| stop.fencings > 1 && now_ms().abs_diff(stop.fenced_ms) < FRESH_MS)
}

pub fn notices(app: &App, cib: &Cib) -> Vec<Notice> {
    notice::notices(cib, &failed_stops(app), now_ms())
}

/// `cib` must have its secrets, so that they can be masked.
pub fn warnings(app: &App, cib: &Cib) -> Vec<Condition> {
    notices(app, cib).into_iter().map(|notice| notice.warning).collect()
}

/// Adds the reasons that the engine does not know. Pacemaker knows none, and ours lacks that of a DC which has had itself
/// fenced. `secrets` are masked.
pub fn add_reasons(app: &App, history: &mut [FenceEvent], secrets: &BTreeSet<String>) {
    app.events.read_fencings(|journal| {
        for event in history.iter_mut().filter(|event| event.reason.is_none()) {
            let is_test = app
                .readiness
                .switched_at(&event.target)
                .zip(event.completed)
                .is_some_and(|(at, end)| at.abs_diff(end) <= fencings::SKEW_S);
            let is_requested =
                (is_test || event.client.starts_with("stonith_admin")) && event.state != FenceState::Failed;
            let cause = if is_requested { Some("it was asked for") } else { journal.cause(event) };
            event.reason = cause.map(|cause| fencings::quote(cause, secrets));
        }
    });
}

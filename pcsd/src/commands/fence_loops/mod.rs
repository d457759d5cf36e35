//! Ends the fencing of a node that boots into the failed stop for which it was fenced, by banning the resource there.
//!
//! The ban follows a successful fencing, and the fencing itself knows nothing of it. [`record`] reads the journal, and
//! [`ban`] decides. Every pcsd tries, so that it depends on no single one.

mod ban;
mod record;
#[cfg(test)]
mod tests;

pub use ban::Notice;
pub use record::Record;

use super::rolling::background_ctx;
use super::{Ctx, Done};
use crate::app::App;
use crate::duties::observer::{self, Interest};
use crate::duties::{Next, Work};
use crate::http::v1::events::Hub;
use record::FailedStop;
use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_cib::Cib;
use rhapsody_ops::plan::FENCING_BAN_PREFIX;
use rhapsody_procedures::runner::{Cluster as _, Process as _};
use rhapsody_status::Warning;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const TICK: Duration = Duration::from_secs(2);
/// An older fencing causes no ban. An administrator may have lifted the one that it has caused.
const FRESH_MS: u64 = 60_000;

#[derive(Default)]
pub struct EndFenceLoops {
    has_bans: Interest,
    follows_journal: bool,
    /// By node and resource: the time of the last fencing that is known to have its ban.
    banned: BTreeMap<(String, String), u64>,
}

impl Work for EndFenceLoops {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if !self.follows_journal {
            match self.needs_journal(app).await {
                Ok(true) => self.follows_journal = true,
                Ok(false) => return Next::WHEN_WOKEN.resting(TICK),
                Err(error) => return Next::after(TICK).with_error(error),
            }
            // The hub wakes this duty at each fencing, because the ban has to be in place before the node has booted.
            Hub::get(app).await;
        }
        let (ctx, mut error) = (background_ctx(app), None);
        for stop in failed_stops(app) {
            let key = (stop.node.clone(), stop.resource.clone());
            if stop.may_be_banned()
                && now_ms().abs_diff(stop.fenced_ms) < FRESH_MS
                && self.banned.get(&key) != Some(&stop.fenced_ms)
            {
                match try_ban(&ctx, &stop).await {
                    Ok(is_banned) => self.banned.extend(is_banned.then_some((key, stop.fenced_ms))),
                    Err(_) => error = Some(ctx.error_summary()),
                }
            }
        }
        if has_recent_loop(app) { Next::after(TICK).with_error(error) } else { Next::WHEN_WOKEN }
    }
}

impl EndFenceLoops {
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

/// Returns whether the resource is banned now.
async fn try_ban(ctx: &Ctx, stop: &FailedStop) -> Done<bool> {
    let view = ctx.view().await?;
    if ban::is_banned(&view.cib, stop) {
        return Ok(true);
    }
    let history = ctx.fence_history().await.unwrap_or_default();
    let Some(resource) = ban::target(stop, &view, &history) else { return Ok(false) };
    let mut new = view.cib.clone();
    ban::add(&mut new, &resource, &stop.node);
    let applied = ctx.apply(&view.cib, new, true).await;
    ctx.stop_retrying().await;
    match &applied {
        Ok(true) => {
            tracing::warn!("banned {resource} from {}, which it has got fenced repeatedly", stop.node)
        }
        // Probably another pcsd was faster.
        Ok(false) => {}
        Err(_) => tracing::warn!("cannot ban {resource} from {}, which it gets fenced repeatedly", stop.node),
    }
    applied
}

fn failed_stops(app: &App) -> Vec<FailedStop> {
    app.v1.events.read_fencings(|record| record.failed_stops().to_vec())
}

fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

/// Whether [`notices`] may have changed without a change of the configuration.
pub fn has_recent_loop(app: &App) -> bool {
    failed_stops(app).iter().any(|stop| stop.fencings > 1 && now_ms().abs_diff(stop.fenced_ms) < FRESH_MS)
}

pub fn notices(app: &App, cib: &Cib) -> Vec<Notice> {
    ban::notices(cib, &failed_stops(app), now_ms())
}

/// `cib` must have its secrets, so that they can be masked.
pub fn warnings(app: &App, cib: &Cib) -> Vec<Warning> {
    notices(app, cib).into_iter().map(|notice| notice.warning).collect()
}

/// Adds the reasons that the engine does not know. Pacemaker knows none, and ours lacks that of a DC which has had itself
/// fenced. `secrets` are masked.
pub fn add_reasons(app: &App, history: &mut [FenceEvent], secrets: &BTreeSet<String>) {
    app.v1.events.read_fencings(|journal| {
        for event in history.iter_mut().filter(|event| event.reason.is_none()) {
            let is_test = app
                .readiness
                .switched_at(&event.target)
                .zip(event.completed)
                .is_some_and(|(at, end)| at.abs_diff(end) <= record::SKEW_S);
            let is_requested =
                (is_test || event.client.starts_with("stonith_admin")) && event.state != FenceState::Failed;
            let cause = if is_requested { Some("it was asked for") } else { journal.cause(event) };
            event.reason = cause.map(|cause| record::quote(cause, secrets));
        }
    });
}

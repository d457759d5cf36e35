//! Tries again to start a service that its failures keep off every node. It does what `resource cleanup` would, so it
//! works on both engines.
//!
//! That concerns the failed starts of a resource with `retry-start=true`, and the failures of a check with
//! `fail_open=true`. A `failure-timeout` would not do: it also lifts the ban of a bad node while the service runs well
//! on another.

mod plan;
#[cfg(test)]
pub(super) mod tests;

use super::simulate;
use crate::app::App;
use crate::auth::User;
use crate::commands::engine::guard;
use crate::commands::sink::Sink;
use crate::commands::{Ctx, Done, cib, cluster};
use plan::{Clearing, Retry};
use rhapsody_cib::Cib;
use rhapsody_engine::{Scope, VersionKey, node_state};
use rhapsody_ops::resource::check::{FAIL_OPEN, RETRY_START};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const TICK: Duration = Duration::from_secs(1);
const DELAY_MIN: Duration = Duration::from_secs(10);
/// This leaves time for the start, so that a service is back within a minute after the cause has ended.
const DELAY_MAX: Duration = Duration::from_secs(45);
/// The DC's pcsd has this long to act, before the others do. It may be down, or of an older version.
const TAKEOVER_DELAY: Duration = Duration::from_secs(4);
/// An outage is over if no retry was due for this long.
const OUTAGE_GAP: Duration = Duration::from_secs(60);

/// The pause before the next try. It adds at most a quarter to a long outage.
fn delay(outage: Duration) -> Duration {
    (outage / 4).clamp(DELAY_MIN, DELAY_MAX)
}

/// The outage of one service, as this pcsd has seen it.
struct Outage {
    began: Instant,
    /// The [`Retry::failures`] that are waited out. They change when any node has tried again.
    failures: Vec<String>,
    due: Instant,
}

#[derive(Default)]
struct Watch {
    /// The version of the CIB that was last examined.
    version: Option<VersionKey>,
    /// Whether its configuration has no resource to retry, so that changes of the status do not matter.
    has_none: bool,
    next_due: Option<Instant>,
    outages: BTreeMap<String, Outage>,
}

/// Runs for as long as pcsd does.
pub async fn run(app: Arc<App>) {
    let mut watch = Watch::default();
    loop {
        let (now, tick) = (Instant::now(), Instant::now() + TICK);
        tokio::time::sleep_until(watch.next_due.filter(|due| *due > now).map_or(tick, |due| due.min(tick)))
            .await;
        let Ok(version) = app.engine().version().await else {
            watch = Watch::default();
            continue;
        };
        if watch.is_current(version) {
            continue;
        }
        let ctx = Ctx::new(app.clone(), User::superuser(), Default::default(), Sink::default());
        if watch.examine(&ctx).await.is_ok() {
            watch.version = version;
        }
    }
}

impl Watch {
    fn is_current(&self, version: Option<VersionKey>) -> bool {
        let (Some(old), Some(new)) = (self.version, version) else { return false };
        let is_same = if self.has_none { (old.0, old.1) == (new.0, new.1) } else { old == new };
        is_same && self.next_due.is_none_or(|due| Instant::now() < due)
    }

    async fn examine(&mut self, ctx: &Ctx) -> Done {
        let text = cib::snapshot(ctx).await?.cib;
        self.has_none = !text.contains(RETRY_START) && !text.contains(FAIL_OPEN);
        self.next_due = None;
        if self.has_none || !text.contains("fail-count-") {
            return Ok(());
        }
        let here = crate::cluster_files::own_name(&ctx.app);
        let find = move || {
            let cib = Cib::parse(&text).map_err(|error| error.to_string())?;
            Ok((plan::retries(&cib), node_state::dc(&cib) == Some(here.as_str())))
        };
        let (retries, is_dc) = simulate(ctx, find).await?;
        let now = Instant::now();
        let lag = if is_dc { Duration::ZERO } else { TAKEOVER_DELAY };
        self.outages.retain(|_, outage| now < outage.due + OUTAGE_GAP);
        for Retry { service, failures, clearings, is_of_checks } in retries {
            // A check's ban is no reason to leave a service down, so the first one is lifted without a pause.
            let outage = self.outages.entry(service.clone()).or_insert_with(|| Outage {
                began: now,
                failures: if is_of_checks { failures.clone() } else { Vec::new() },
                due: now + lag,
            });
            let is_due = outage.failures == failures && now >= outage.due;
            if is_due || outage.failures != failures {
                outage.failures = failures;
                outage.due = now + delay(now - outage.began) + lag;
            }
            self.next_due = self.next_due.into_iter().chain([outage.due]).min();
            if is_due {
                tracing::info!(
                    "trying again to start {service}, which has failed on every node that could run it"
                );
                if clear(ctx, clearings).await.is_err() {
                    tracing::warn!("cannot clear the failures of {service}");
                }
            }
        }
        Ok(())
    }
}

/// Makes at once the retry that is pending for `id`, if there is one. `cib` is the state before its restart.
pub(super) async fn anticipate(ctx: &Ctx, cib: &Cib, id: &str) -> Done {
    let cib = cib.clone();
    let retries = simulate(ctx, move || Ok(plan::retries(&cib))).await?;
    let Some(retry) = retries.into_iter().find(|retry| retry.service == id) else { return Ok(()) };
    clear(ctx, retry.clearings).await
}

/// Lifts the bans that the checks of a resource have put on a node.
pub(super) async fn lift_bans(ctx: &Ctx, cib: &Cib, id: &str, node: &str) -> Done {
    let bans = plan::bans(cib, id, node);
    if bans.is_empty() { Ok(()) } else { clear(ctx, bans).await }
}

/// The CIB after [`lift_bans`].
pub(super) fn without_bans(cib: &Cib, id: &str, node: &str) -> Cib {
    plan::cleared(cib, &plan::bans(cib, id, node))
}

async fn clear(ctx: &Ctx, clearings: Vec<Clearing>) -> Done {
    guard::check_status_change(ctx)?;
    for Clearing { resource, node, operation } in clearings {
        let scope = Scope { resource: Some(resource), node: Some(node), strict: true };
        let interval_ms = operation.map(|_| 0);
        let cleaned = ctx.app.engine().cleanup(scope, operation.map(str::to_owned), interval_ms).await;
        cleaned.map_err(|error| cluster::refused(ctx, &error))?;
    }
    Ok(())
}

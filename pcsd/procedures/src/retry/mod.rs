//! Tries again to start a service that its failures keep off every node. It does what `resource cleanup` would, so it
//! works on both engines.
//!
//! That concerns the failed starts of a resource with `retry-start=true`, and the failures of a check with
//! `fail_open=true`. A `failure-timeout` would not do: it also lifts the ban of a bad node while the service runs well
//! on another.

mod keep;
mod plan;
#[cfg(test)]
mod tests;

pub use plan::{Clearing, Retry, bans, cleared, retries};

use crate::{Ctx, Done};
use rhapsody_status::retried::Record;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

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

/// The state of one pcsd between its looks.
#[derive(Default)]
pub struct Retrier {
    outages: BTreeMap<String, Outage>,
}

impl Retrier {
    /// Reads the engine, and makes the retries that are due. Returns when to look again if the CIB stays as it is.
    pub async fn look(&mut self, ctx: &Ctx) -> Done<Option<Instant>> {
        let (here, view) = (ctx.own_name().await, ctx.view().await?);
        let is_dc = view.attribute(&here, "#is_dc") == Some("true");
        if !is_dc && ctx.is_planted("RetriesOnlyOnDc") {
            return Ok(None);
        }
        let plan = move || {
            let retries = retries(&view.cib, view.now);
            (keep::changes(&view.cib, view.now, &retries), retries)
        };
        let (keep::Changes { mut missing, ended }, retries) = ctx.compute(plan).await?;
        let (due, next) = self.decide(retries, is_dc, ctx.instant());
        let mut result = Ok(next);
        for Retry { service, clearings, .. } in due {
            tracing::info!(
                "trying again to start {service}, which has failed on every node that could run it"
            );
            // Each node has stored its own records during the pause, unless its pcsd is down or older.
            let (own, others) = missing.into_iter().partition(|(owner, _)| *owner == service);
            missing = others;
            store(ctx, own).await;
            result = ctx.clear_failures(clearings).await.and(result);
        }
        missing.retain(|(_, record)| record.node == here);
        store(ctx, missing).await;
        for record in ended {
            // Readers ignore it, and the next look tries again.
            let _ = ctx.set_attribute(&record.node, &record.name(), None).await;
        }
        result
    }

    /// Returns the retries that are due, and the time of the next.
    fn decide(
        &mut self,
        mut retries: Vec<Retry>,
        is_dc: bool,
        now: Instant,
    ) -> (Vec<Retry>, Option<Instant>) {
        let lag = if is_dc { Duration::ZERO } else { TAKEOVER_DELAY };
        self.outages.retain(|_, outage| now < outage.due + OUTAGE_GAP);
        let mut next = None;
        retries.retain(|Retry { service, failures, is_of_checks, .. }| {
            // A check's ban is no reason to leave a service down, so the first one is lifted without a pause.
            let outage = self.outages.entry(service.clone()).or_insert_with(|| Outage {
                began: now,
                failures: if *is_of_checks { failures.clone() } else { Vec::new() },
                due: now + lag,
            });
            let is_due = outage.failures == *failures && now >= outage.due;
            if is_due || outage.failures != *failures {
                outage.failures.clone_from(failures);
                outage.due = now + delay(now - outage.began) + lag;
            }
            next = next.into_iter().chain([outage.due]).min();
            is_due
        });
        (retries, next)
    }
}

/// The records only serve the reports, so a retry goes ahead without them.
async fn store(ctx: &Ctx, records: Vec<(String, Record)>) {
    for (service, record) in records {
        if ctx.set_attribute(&record.node, &record.name(), Some(record.value.clone())).await.is_err() {
            return tracing::warn!(
                "cannot keep the failure of {service}, so the status may miss it during a retry"
            );
        }
    }
}

//! Keeps the result of `cluster check` current. It works only while the CIB is quiet, so that it never competes with a
//! failover.

use super::resources::Depth;
use super::{predict, probes};
use crate::app::App;
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_engine::node_state;
use rhapsody_readiness::{Evidence, ResourceProblem, Scope, Verdict, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The CIB must have been unchanged for this long.
const QUIET: Duration = Duration::from_secs(5);
/// After a prediction, the monitor pauses for this many times its duration.
const REST_FACTOR: u32 = 50;
const PROBE_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// The interval until the first probes and while the last ones found a problem, so that a repair shows soon.
const PROBE_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(2 * 60);

pub async fn run(app: Arc<App>) {
    let (mut key, mut announced) = (None, Verdict::Ready);
    let (mut last_probe, mut generation) = (Instant::now(), 0);
    loop {
        tokio::time::sleep(QUIET).await;
        let Ok(current_key) = app.engine().version().await else {
            app.readiness.cached().prediction = None;
            continue;
        };
        if std::mem::replace(&mut key, current_key) != current_key {
            continue;
        }
        let (has_problems, latest) = {
            let cached = app.readiness.cached();
            (cached.evidence.as_ref().is_none_or(has_problems), cached.generation)
        };
        if std::mem::replace(&mut generation, latest) != latest {
            last_probe = Instant::now();
        }
        let interval = if has_problems { PROBE_INTERVAL_WITH_PROBLEMS } else { PROBE_INTERVAL };
        if last_probe.elapsed() > interval {
            last_probe = Instant::now();
            if may_probe(&app).await
                && let Err(error) = probes::renew(&app, Depth::Read).await
            {
                tracing::warn!("cannot probe the nodes for 'cluster check': {error}");
            }
        }
        let began = Instant::now();
        let readiness = match app.readiness.find(key, Scope::All, PROBE_INTERVAL) {
            Some(readiness) => Some(readiness),
            None => predict(&app, Scope::All, usize::MAX).await.ok().flatten(),
        };
        if let Some(readiness) = readiness.filter(|readiness| Verdict::of(readiness) != announced) {
            announced = Verdict::of(&readiness);
            tracing::info!("cluster check: {}", text::verdict(&readiness));
            crate::http::v1::readiness::announce(&app, &readiness).await;
        }
        tokio::time::sleep((began.elapsed() * REST_FACTOR).min(PROBE_INTERVAL)).await;
    }
}

/// Whether to use the shorter interval. A fence device's problem does not count, because more failed logins could lock
/// its account.
fn has_problems(evidence: &Evidence) -> bool {
    let is_missing = |problem: &ResourceProblem| matches!(problem, ResourceProblem::Missing { .. });
    evidence.nodes.values().any(|node| {
        node.has_witness_vote == Some(false)
            || node.resources.values().any(is_missing)
            || node.findings.iter().any(|finding| finding.error)
    })
}

/// Whether this node should probe. Only the DC does, and not in maintenance mode, when the administrator may be working
/// on nodes and devices.
async fn may_probe(app: &App) -> bool {
    let Ok(snapshot) = app.engine().snapshot().await else { return false };
    let (here, now) = (crate::cluster_files::own_name(app), rhapsody_host::unix_seconds() as i64);
    Cib::parse(&snapshot.cib).is_ok_and(|cib| {
        node_state::dc(&cib) == Some(here.as_str()) && !ClusterOptions::at(&cib, now).maintenance_mode()
    })
}

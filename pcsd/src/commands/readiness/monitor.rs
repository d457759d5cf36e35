//! Keeps the result of `cluster check` current. It works only while the CIB is quiet, so that it never competes with a
//! failover.

use super::resources::Depth;
use super::{predict, probes};
use crate::app::App;
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_engine::{VersionKey, node_state};
use rhapsody_readiness::{Evidence, ResourceProblem, Scope, Verdict, is_stopped_replica, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The CIB must have been unchanged for this long.
const QUIET_TIME: Duration = Duration::from_secs(5);
/// After a prediction, the monitor pauses for this many times its duration.
const REST_FACTOR: u32 = 50;
/// The interval of the probes, and the longest time for which a prediction is reused.
const PROBE_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// The interval until the first probes and while the last ones found a problem, so that a repair shows soon.
const PROBE_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(2 * 60);

struct Monitor {
    app: Arc<App>,
    /// The version of the CIB in the last round.
    version: Option<VersionKey>,
    /// The generation of the evidence in the last round.
    generation: u64,
    last_probe: Instant,
    announced: Verdict,
}

pub async fn run(app: Arc<App>) {
    let mut monitor =
        Monitor { app, version: None, generation: 0, last_probe: Instant::now(), announced: Verdict::Ready };
    loop {
        tokio::time::sleep(QUIET_TIME).await;
        if !monitor.poll_is_quiet().await {
            continue;
        }
        monitor.probe_if_due().await;
        let began = Instant::now();
        monitor.predict_and_announce().await;
        tokio::time::sleep((began.elapsed() * REST_FACTOR).min(PROBE_INTERVAL)).await;
    }
}

impl Monitor {
    /// Reads the version of the CIB, and returns whether it is that of the last round. If the engine does not respond,
    /// the cached prediction is dropped.
    async fn poll_is_quiet(&mut self) -> bool {
        let Ok(version) = self.app.engine().version().await else {
            self.app.readiness.clear_prediction();
            return false;
        };
        std::mem::replace(&mut self.version, version) == version
    }

    async fn probe_if_due(&mut self) {
        let (needs_early_probe, generation) = {
            let cached = self.app.readiness.cached();
            (cached.evidence.as_ref().is_none_or(has_problems), cached.generation)
        };
        // New evidence restarts the interval, also if a command or another node has probed.
        if generation != self.generation {
            self.generation = generation;
            self.last_probe = Instant::now();
        }
        let interval = if needs_early_probe { PROBE_INTERVAL_WITH_PROBLEMS } else { PROBE_INTERVAL };
        if self.last_probe.elapsed() <= interval {
            return;
        }
        self.last_probe = Instant::now();
        if may_probe(&self.app).await
            && let Err(error) = probes::renew(&self.app, Depth::Read).await
        {
            tracing::warn!("cannot probe the nodes for 'cluster check': {error}");
        }
    }

    /// Renews the prediction if it is out of date, and logs and publishes a changed verdict.
    async fn predict_and_announce(&mut self) {
        let readiness = match self.app.readiness.find(self.version, Scope::All, PROBE_INTERVAL) {
            Some(readiness) => Some(readiness),
            None => predict(&self.app, Scope::All, usize::MAX).await.ok().flatten(),
        };
        let Some(readiness) = readiness else { return };
        let verdict = Verdict::of(&readiness);
        if verdict != self.announced {
            self.announced = verdict;
            tracing::info!("cluster check: {}", text::conclusion(&readiness, readiness.tested.as_ref()));
            crate::http::v1::readiness::announce(&self.app, &readiness).await;
        }
    }
}

/// Whether to use the shorter interval. A fence device's problem does not count, because more failed logins could lock
/// its account.
fn has_problems(evidence: &Evidence) -> bool {
    let is_missing = |problem: &ResourceProblem| matches!(problem, ResourceProblem::Missing { .. });
    evidence.nodes.values().any(|node| {
        node.has_witness_vote == Some(false)
            || node.resources.values().any(is_missing)
            || node.findings.iter().any(|finding| finding.error || is_stopped_replica(finding))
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

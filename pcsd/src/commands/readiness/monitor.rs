//! Keeps the answer current. It works only while the CIB is quiet, so that it never competes with a failover.

use super::{predict, probes};
use crate::app::App;
use rhapsody_engine::node_state;
use rhapsody_readiness::{Evidence, Scope, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The CIB must have been unchanged for this long.
const QUIET: Duration = Duration::from_secs(5);
/// After a prediction it rests this many times as long.
const REST_FACTOR: u32 = 50;
const PROBE_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// While the last probes have found something, so that a repair shows soon.
const PROBE_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(2 * 60);

pub async fn run(app: Arc<App>) {
    let (mut key, mut was_ready) = (None, true);
    let (mut probed, mut generation) = (Instant::now(), 0);
    loop {
        tokio::time::sleep(QUIET).await;
        let Ok(now) = app.engine().version().await else {
            app.readiness.kept().answer = None;
            continue;
        };
        if std::mem::replace(&mut key, now) != now {
            continue;
        }
        let (has_problems, latest) = {
            let kept = app.readiness.kept();
            (kept.evidence.as_ref().is_some_and(has_problems), kept.generation)
        };
        if std::mem::replace(&mut generation, latest) != latest {
            probed = Instant::now();
        }
        if probed.elapsed() > if has_problems { PROBE_INTERVAL_WITH_PROBLEMS } else { PROBE_INTERVAL } {
            probed = Instant::now();
            if is_dc(&app).await
                && let Err(error) = probes::renew(&app).await
            {
                tracing::warn!("cannot probe the nodes for 'cluster check': {error}");
            }
        }
        let began = Instant::now();
        let readiness = match app.readiness.find(key, Scope::All, PROBE_INTERVAL) {
            Some(readiness) => Some(readiness),
            None => predict(&app, Scope::All, usize::MAX).await.ok().flatten(),
        };
        if let Some(readiness) = readiness.filter(|readiness| readiness.ready != was_ready) {
            was_ready = readiness.ready;
            tracing::info!("cluster check: {}", text::verdict(&readiness));
            crate::http::v1::readiness::announce(&app, &readiness).await;
        }
        tokio::time::sleep((began.elapsed() * REST_FACTOR).min(PROBE_INTERVAL)).await;
    }
}

fn has_problems(evidence: &Evidence) -> bool {
    evidence.devices.iter().any(|answer| answer.problem.is_some())
        || evidence.nodes.values().any(|node| node.has_witness_vote == Some(false))
        || evidence.nodes.values().flat_map(|node| node.resources.values()).any(|problem| {
            matches!(
                problem,
                rhapsody_readiness::ResourceProblem::Missing { .. }
                    | rhapsody_readiness::ResourceProblem::Invalid { .. }
            )
        })
}

/// The DC probes for all.
async fn is_dc(app: &App) -> bool {
    let Ok(snapshot) = app.engine().snapshot().await else { return false };
    let here = crate::cluster_files::own_name(app);
    rhapsody_cib::Cib::parse(&snapshot.cib).is_ok_and(|cib| node_state::dc(&cib) == Some(here.as_str()))
}

//! Records each run on this node that outlives the watch of a drain, and each failure. It only reads the cluster.

use crate::app::App;
use crate::detectors::probes::cache::SMALL_CIB_BYTES;
use crate::detectors::probes::fencings::{self, Tracker};
use crate::detectors::probes::store::Stored;
use crate::detectors::spares::{in_round, on_host};
use crate::duties::{Next, Work, observer};
use crate::local::cluster_files;
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::VersionKey;
use rhapsody_host::Paths;
use rhapsody_inspect::host::Host;
use rhapsody_inspect::spares::collect;
use rhapsody_inspect::spares::runs::watch::{Pending, follow, pending};
use rhapsody_inspect::spares::runs::{Records, Run};
use rhapsody_inspect::spares::usage::Port;
use rhapsody_procedures::View;
use rhapsody_procedures::runner::{Cluster as _, Process as _};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_secs(1);
/// After a look at the cluster, the recorder pauses for this many times its duration.
const REST_FACTOR: u32 = 50;
const REST_MAX: Duration = Duration::from_secs(30);
/// A large CIB must have been unchanged for this long, so that the recorder never competes with a failover.
const QUIET_TIME: Duration = Duration::from_secs(5);

impl Stored for Records {
    const PATH: fn(&Paths) -> PathBuf = Paths::service_runs;
}

#[derive(Default)]
pub struct RecordRuns {
    /// The last version of the CIB, and when it was first seen.
    seen: Option<(VersionKey, Instant)>,
    /// When to look next, in seconds since 1970.
    due: Option<i64>,
    is_large: bool,
    tracker: Tracker,
    stopped_at: Option<Instant>,
}

impl Work for RecordRuns {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let next = self.look_if_due(app).await;
        next.with_error(app.readiness.runs.retry(&app.paths))
            .with_error(app.readiness.fencings.retry(&app.paths))
    }
}

impl RecordRuns {
    async fn look_if_due(&mut self, app: &Arc<App>) -> Next {
        let Some(version) = observer::version(app).await else {
            self.stopped_at.get_or_insert_with(Instant::now);
            return Next::WHEN_WOKEN;
        };
        // The services may have moved while the cluster was stopped here.
        if self.stopped_at.take().is_some_and(|at| at.elapsed() > 2 * REST_MAX) {
            self.tracker = Tracker::default();
        }
        if self.seen.is_none_or(|(seen, _)| seen != version) {
            (self.seen, self.due) = (Some((version, Instant::now())), Some(0));
        }
        let Some(due) = self.due else { return Next::WHEN_WOKEN };
        if due > now_s() || (self.is_large && self.seen.is_some_and(|(_, at)| at.elapsed() < QUIET_TIME)) {
            return Next::after(TICK);
        }
        let (ctx, began) = (background_ctx(app), Instant::now());
        let view = match observer::view(app, version).await {
            Ok(view) => view,
            Err(error) => return Next::after(TICK).with_error(error),
        };
        self.is_large = view.size() > SMALL_CIB_BYTES;
        let rest = if self.is_large { (began.elapsed() * REST_FACTOR).clamp(TICK, REST_MAX) } else { TICK };
        match look(&ctx, view, &mut self.tracker).await {
            Ok(due) => {
                self.due = due;
                Next::after(rest).resting(rest)
            }
            Err(_) => Next::after(REST_MAX).resting(rest).with_error(ctx.error_summary()),
        }
    }
}

fn now_s() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// Brings the records up to date. Returns when to look again.
async fn look(ctx: &Ctx, view: Arc<View>, tracker: &mut Tracker) -> Done<Option<i64>> {
    let here = cluster_files::own_name(&ctx.app);
    // Until it has joined, this node may have an old status.
    if !view.is_online(&here) {
        return Ok(None);
    }
    ctx.app.readiness.end_refuted_proofs(&view);
    fencings::follow(ctx, tracker, view.clone(), now_s()).await;
    let soon = tracker.is_busy().then(|| now_s() + 2);
    Ok(update(ctx, view, here).await?.into_iter().chain(soon).min())
}

/// On a remote node the [`observer`] does not follow the CIB, so the records are updated with each round of probes.
pub async fn record_on_remote_node(app: &Arc<App>, cib: &Cib) {
    let here = cluster_files::own_name(app);
    let Ok(view) = observer::parse(app, cib.to_xml().into()).await else { return };
    let ctx = background_ctx(app);
    if view.is_online(&here) && update(&ctx, view, here).await.is_err() {
        tracing::error!("cannot record the runs of the services: {}", ctx.error_summary());
    }
}

/// Records the runs and failures on this node. Returns when the next run is old enough.
async fn update(ctx: &Ctx, view: Arc<View>, here: String) -> Done<Option<i64>> {
    let app = ctx.app.clone();
    let follow = move || {
        let records = app.readiness.runs.update(&app.paths, |records| follow(records, &view, &here));
        pending(&records, &view, &here)
    };
    let Ok(pending) = tokio::task::spawn_blocking(follow).await else { return Ok(None) };
    let due = |run: &Pending| run.since_s + run.watch_s;
    let (ripe, young): (Vec<_>, Vec<_>) = pending.into_iter().partition(|run| due(run) < now_s());
    let mut next = young.iter().map(|run| due(run) + 1).min();
    if !ripe.is_empty() {
        let app = ctx.app.clone();
        let restarted = in_round(ctx, move |host| record_runs(&app, host, &ripe, true)).await?;
        next = next.into_iter().chain(restarted).min();
    }
    Ok(next)
}

/// Stores what these runs use, and with `is_proof` that they have outlived their watch. Returns when to look again at
/// a service whose process is younger than the CIB says.
fn record_runs(app: &App, host: &Host, runs: &[Pending], is_proof: bool) -> Option<i64> {
    let (mut observed, mut next) = (Vec::new(), Vec::new());
    for pending in runs.iter().filter(|run| host.layout.runs_on(&run.id, &host.name)) {
        let Some(candidate) = host.candidates.iter().find(|it| it.id == pending.id) else {
            continue;
        };
        let usage = collect::describe_service(host, candidate);
        let mut run = Run::observe(host, candidate, &usage, Some(pending.since_s));
        let due_s = run.began_ms / 1000 + pending.watch_s;
        let is_complete = host.reader.take_unanswered().is_empty();
        if !is_complete || due_s > host.now_ms / 1000 {
            next.push(if is_complete { due_s + 1 } else { now_s() + REST_MAX.as_secs() as i64 });
            continue;
        }
        let earlier = host.records.get(&candidate.id).and_then(|record| record.run.as_ref());
        let earlier = earlier.filter(|earlier| earlier.mark.as_ref() == Some(&pending.mark));
        run.proved_ms =
            if is_proof { Some(host.now_ms) } else { earlier.and_then(|earlier| earlier.proved_ms) };
        run.refutes_validation = app.readiness.has_failed_validation(&candidate.id);
        run.mark = Some(pending.mark.clone());
        observed.push((&candidate.id, run));
    }
    app.readiness.runs.update(&app.paths, |records| {
        for (id, run) in observed {
            let record = records.entry(id.clone()).or_default();
            record.failed_start.take_if(|_| is_proof);
            record.run = Some(run);
        }
    });
    next.into_iter().min()
}

/// Records the present runs of these services for a rehearsal, which has its own watch. Returns the ports of all
/// services on this node, or `None` if a run could not be recorded.
pub async fn record_now(
    ctx: &Ctx,
    ids: BTreeSet<String>,
    is_proof: bool,
) -> Done<Option<BTreeMap<String, Vec<Port>>>> {
    let (view, app) = (ctx.view().await?, ctx.app.clone());
    on_host(ctx, move |host| {
        let instances =
            view.instances().filter(|instance| instance.node == host.name && ids.contains(instance.id));
        let runs: Vec<Pending> =
            instances.map(|instance| Pending { watch_s: 0, ..Pending::of(&view, &instance) }).collect();
        let is_recorded = record_runs(&app, host, &runs, is_proof).is_none();
        (is_recorded || !is_proof).then(|| collect::ports(host))
    })
    .await
}

/// Records that a rehearsal of these services has failed on this node.
pub async fn record_failure(ctx: &Ctx, ids: BTreeSet<String>, reason: String) {
    let app = ctx.app.clone();
    let edit = move |records: &mut Records| {
        for id in ids {
            let record = records.entry(id).or_default();
            record.end_proof();
            record.failed_start = Some((now_s(), reason.clone()));
        }
    };
    let _ = tokio::task::spawn_blocking(move || app.readiness.runs.update(&app.paths, edit)).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detectors::probes::store::Store;

    #[test]
    fn a_damaged_record_proves_nothing() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        std::fs::create_dir_all(paths.service_runs().parent().unwrap()).unwrap();
        let stored = Store::<Records>::default().update(&paths, |records| {
            records.entry("web".to_owned()).or_default().run.get_or_insert_default().proved_ms = Some(1000);
        });
        let load = |paths| Store::<Records>::default().get(paths);
        assert!(!stored.is_empty() && load(&paths) == stored);
        let bytes = std::fs::read(paths.service_runs()).unwrap();
        for length in 0..bytes.len() {
            std::fs::write(paths.service_runs(), &bytes[..length]).unwrap();
            assert!(load(&paths).is_empty());
        }
    }
}

//! Records each run on this node that outlives the watch of a drain, and each failure. It only reads the cluster.

use super::{Record, Records, Run};
use crate::app::App;
use crate::detectors::probes::cache::SMALL_CIB_BYTES;
use crate::detectors::probes::fencings::{self, Tracker};
use crate::detectors::spares::reader::Reader;
use crate::detectors::spares::usage::Port;
use crate::detectors::spares::{Host, collect, in_round, on_host};
use crate::duties::{Next, Work, observer};
use crate::local::cluster_files;
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::VersionKey;
use rhapsody_procedures::runner::{Cluster as _, Process as _};
use rhapsody_procedures::{Instance, View, default_watch_s};
use rhapsody_readiness::{Layout, checks};
use rhapsody_reports::core::CRASHED;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_secs(1);
/// After a look at the cluster, the recorder pauses for this many times its duration.
const REST_FACTOR: u32 = 50;
const REST_MAX: Duration = Duration::from_secs(30);
/// A large CIB must have been unchanged for this long, so that the recorder never competes with a failover.
const QUIET_TIME: Duration = Duration::from_secs(5);

/// A run that is not on record yet.
pub(super) struct Pending {
    pub id: String,
    pub mark: String,
    /// When it started by the CIB, in seconds since 1970.
    pub since_s: i64,
    pub watch_s: i64,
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

/// Distinguishes the runs of a service on a node. It changes with a restart in place too.
fn mark(view: &View, instance: &Instance) -> String {
    format!("{} {}", view.running_since(instance), crash(view, instance).unwrap_or_default())
}

/// The mark of a crash that the regular monitor has yet to count. The service may be down, or still recovering.
fn crash<'a>(view: &'a View, instance: &Instance) -> Option<&'a str> {
    view.attribute(instance.node, &format!("{CRASHED}{}", instance.id))
}

/// Applies the failures, starts and stops on this node to the records.
pub(super) fn follow(records: &mut Records, view: &View, here: &str) {
    let config = &view.cluster.config;
    let configured: BTreeSet<&str> =
        view.services().map(|primitive| config[primitive].name.as_str()).collect();
    records.retain(|id, _| configured.contains(id.as_str()));
    for failure in view.failures().into_iter().filter(|failure| failure.node == here) {
        let record = records.entry(failure.id.clone()).or_default();
        if record.counted_failure.replace(failure.time) == Some(failure.time) {
            continue;
        }
        record.end_proof();
        let has_failed =
            |task| view.attribute(here, &format!("fail-count-{}#{task}_0", failure.id)).is_some();
        if has_failed("start") || has_failed("promote") {
            record.failed_start = Some((failure.time, view.describe_failure(&failure)));
        }
    }
    let crashed =
        view.instances().filter(|instance| instance.node == here && crash(view, instance).is_some());
    for id in failing_checks(view, here).into_iter().chain(crashed.map(|instance| instance.id.to_owned())) {
        records.get_mut(&id).into_iter().for_each(Record::end_proof);
    }
    let running: BTreeMap<&str, i64> = view
        .instances()
        .filter(|instance| instance.node == here)
        .map(|instance| (instance.id, view.running_since(&instance)))
        .collect();
    for run in pending(records, view, here) {
        records.entry(run.id).or_default().was_watched = true;
    }
    let mut reader = None;
    for (id, record) in records {
        if let Some(since_s) = running.get(id.as_str()) {
            record.failed_start.take_if(|(at, _)| *at < *since_s);
        } else if let Some(run) = &mut record.run
            && !view.is_active_on(id, here)
            && run.mark.take().is_some()
        {
            run.stopped_ms = view.stopped_at(id, here).map(|seconds| seconds * 1000);
            let new_reader = || Reader::new(&Layout::new(&view.cib, now_s()).moving_paths);
            run.inputs.forget_transient(reader.get_or_insert_with(new_reader));
        }
    }
}

/// A check that fails open stays started, although its service does not run well.
fn failing_checks(view: &View, node: &str) -> BTreeSet<String> {
    let failing = checks::failing(&view.cib).into_iter();
    failing.filter(|check| check.is_down && check.node == node).map(|check| check.id).collect()
}

impl Record {
    fn end_proof(&mut self) {
        if let Some(run) = &mut self.run {
            run.proved_ms = None;
        }
    }
}

/// The runs on this node that are monitored, and that are not proved yet.
pub(super) fn pending(records: &Records, view: &View, here: &str) -> Vec<Pending> {
    let is_new = |run: &Pending| {
        let recorded = records.get(&run.id).and_then(|record| record.run.as_ref());
        recorded
            .is_none_or(|recorded| recorded.mark.as_ref() != Some(&run.mark) || recorded.proved_ms.is_none())
    };
    let failing = failing_checks(view, here);
    let is_watched = |instance: &Instance| {
        instance.node == here
            && !failing.contains(instance.id)
            && crash(view, instance).is_none()
            && view.cluster.observed[instance.primitive].managed
            && view.is_monitored(instance)
    };
    let describe = |instance: Instance| {
        let mut run = Pending::of(view, &instance);
        // A failure that was ignored has restarted nothing.
        let failure = records.get(instance.id).and_then(|record| record.counted_failure);
        run.since_s = run.since_s.max(failure.unwrap_or(0));
        run
    };
    view.instances().filter(is_watched).map(describe).filter(is_new).collect()
}

impl Pending {
    fn of(view: &View, instance: &Instance) -> Pending {
        Pending {
            id: instance.id.to_owned(),
            mark: mark(view, instance),
            since_s: view.running_since(instance),
            watch_s: default_watch_s(view.monitor_interval_ms(instance.primitive)) as i64,
        }
    }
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

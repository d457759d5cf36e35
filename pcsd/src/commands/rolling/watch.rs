//! Continues the planned work that the CIB describes, even if the command that began it has ended.
//!
//! Every pcsd does this. Each step is one change of the configuration from a known version, so only one pcsd succeeds
//! with it. Without such work the cost is one query of that version each second.

use super::follow::Pace;
use super::records::restored::Seen;
use super::records::{self, DRAIN, Drain, Reason};
use super::timers::{self, Clock};
use super::view::View;
use super::{
    background_ctx, drain, error_summary, now, own_name, preferences, reboot, rehearsal, returning,
    start_state,
};
use crate::app::App;
use crate::commands::{Ctx, Done, cib};
use rhapsody_cib::Cib;
use rhapsody_engine::VersionKey;
use rhapsody_rest::rolling::TIMEOUT_S;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

const TICK: Duration = Duration::from_secs(1);
/// A command that is still running gets this long to take a step itself, and to report it.
const TAKEOVER_DELAY: Duration = Duration::from_secs(10);
/// The pause after a job has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A due time in the past, which makes the next tick check again.
const NEXT_TICK: i64 = 0;

/// The state of the watch between ticks.
#[derive(Default)]
struct Watch {
    /// The configuration's (admin_epoch, epoch) at the last check.
    version: Option<(u64, u64)>,
    /// When to check again even if the configuration is unchanged.
    due: Option<i64>,
    /// It is loaded again each time that the cluster has been stopped, since a restore or a new cluster replaces it.
    seen: Option<Seen>,
    clock: Clock,
    supervisor: reboot::Supervisor,
    /// The background jobs, by their name in the log.
    jobs: HashMap<String, JoinHandle<()>>,
}

/// Runs for as long as pcsd does.
pub async fn run(app: Arc<App>) {
    reboot::machine::start_after_reboot(&app).await;
    let mut watch = Watch::default();
    loop {
        tokio::time::sleep(TICK).await;
        let Ok(key) = app.engine().version().await else {
            (watch.seen, watch.version) = (None, None);
            continue;
        };
        start_state::apply(&app).await;
        watch.check_if_needed(&app, key).await;
    }
}

impl Watch {
    /// Checks for planned work, unless the configuration is known to be unchanged and nothing is due.
    async fn check_if_needed(&mut self, app: &Arc<App>, key: Option<VersionKey>) {
        let version = key.map(|(admin_epoch, epoch, ..)| (admin_epoch, epoch));
        if version.is_some() && version == self.version && self.due.is_none_or(|due| due > now()) {
            return;
        }
        let ctx = background_ctx(app);
        match self.check(&ctx).await {
            Ok(()) => self.version = version,
            Err(_) => tracing::debug!("cannot carry on planned work: {}", error_summary(&ctx)),
        }
    }

    /// Continues all planned work, and sets the time of the next check.
    async fn check(&mut self, ctx: &Ctx) -> Done {
        // Search the text first, to avoid parsing a CIB that has no records.
        let snapshot = cib::snapshot(ctx).await?;
        let mut names = records::ATTRIBUTES.iter().chain([&preferences::ATTRIBUTE]);
        if !names.any(|name| snapshot.cib.contains(name)) {
            let epoch = snapshot.key.map_or(0, |(_, epoch, ..)| epoch);
            self.remember(&ctx.app, Seen::new(epoch, None, now())).await;
            self.due = None;
            return Ok(());
        }

        let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
        self.due = Some(NEXT_TICK);
        // Until it is online with quorum, this node may have an old configuration.
        if !view.cluster.observed.quorate || !view.is_online(&here) || self.tidy(ctx, &view).await? {
            return Ok(());
        }
        self.remember(&ctx.app, Seen::new(view.cib.version().epoch, Some(&view.cib), now())).await;

        let (timers, rehearsal) = (timers::all(&view.cib), records::rehearsal(&view.cib));
        let reasons = timers
            .iter()
            .map(|timer| &timer.reason)
            .chain(rehearsal.iter().map(|(_, record)| &record.reason));
        self.clock.track(&reasons.collect::<Vec<&Reason>>());
        let next_end = timers.iter().filter_map(|timer| timer.reason.until).min();
        for timer in timers {
            let Some(late) = self.clock.lateness(ctx, &view, &timer.reason).await else { continue };
            let (name, view, here) =
                (format!("{} of {}", timer.mode.attribute, timer.node), view.clone(), here.clone());
            self.spawn(ctx, name, move |ctx| async move { timer.expire(&ctx, view, &here, late).await });
        }
        let has_work = self.spawn_jobs(ctx, &view, &here).await?;
        if !has_work {
            self.due = next_end;
        }
        Ok(())
    }

    /// Makes restored records inert, and removes what has outlived its work. Returns whether there was any of that.
    async fn tidy(&mut self, ctx: &Ctx, view: &View) -> Done<bool> {
        let restored = self.seen.get_or_insert_with(|| Seen::load(&ctx.app.paths)).restored(&view.cib);
        let outdated = timers::outdated_reasons(&view.cib);
        // A node of version 0.3.0 ends a return without knowing of its constraints.
        let has_leftovers = records::read_all::<Drain>(&view.cib, DRAIN).is_empty()
            && !preferences::find(&view.cib, preferences::OF_DRAIN).is_empty();
        if restored.is_empty() && outdated.is_empty() && !has_leftovers {
            return Ok(false);
        }
        let edit = |cib: &mut Cib| {
            restored.iter().for_each(|record| record.make_inert(cib));
            outdated.iter().for_each(|(node, attribute)| records::set(cib, node, attribute, ""));
            if has_leftovers {
                preferences::remove(cib, preferences::OF_DRAIN);
            }
        };
        if view.update_if_unchanged(ctx, edit).await? && !restored.is_empty() {
            tracing::warn!(
                "a restored configuration has records of planned work; that work is not continued"
            );
        }
        // This change has replaced each restored record, and its epoch may be lower than the one that was seen last.
        self.remember(&ctx.app, Seen::after_tidying(&view.cib, &restored, now())).await;
        Ok(true)
    }

    async fn remember(&mut self, app: &Arc<App>, seen: Seen) {
        if self.seen.as_ref().is_some_and(|last| !last.differs_from(&seen)) {
            return;
        }
        self.seen = Some(seen.clone());
        let app = app.clone();
        // After a failure the file is merely older, so it makes no record count as restored.
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || seen.store(&app.paths)).await {
            tracing::debug!("cannot store the state of planned work: {error}");
        }
    }

    /// Spawns the jobs for unfinished drains, returns, rehearsals and reboots. Returns whether there are any of those.
    async fn spawn_jobs(&mut self, ctx: &Ctx, view: &View, here: &str) -> Done<bool> {
        let mut has_work = false;
        for (node, record) in records::read_all::<Drain>(&view.cib, DRAIN) {
            let is_standby = records::is_on(&view.cib, &node, "standby");
            if !(is_standby && record.complete) {
                has_work = true;
                let name = format!("drain of {node}");
                self.spawn(ctx, name, move |ctx| complete_drain_or_return(ctx, node, record, is_standby));
            }
        }
        if let Some((_, record)) = records::rehearsal(&view.cib) {
            has_work = true;
            let overdue = self.clock.lateness(ctx, view, &record.reason).await.map(|_| record);
            self.spawn(
                ctx,
                "rehearsal".to_owned(),
                |ctx| async move { rehearsal::recover(&ctx, overdue).await },
            );
        }
        if let Some(run) = self.supervisor.supervise(ctx, view, here).await? {
            has_work = true;
            if run.node() == Some(here) {
                self.spawn(ctx, "rolling reboot".to_owned(), |ctx| reboot::take_step(ctx, run));
            }
        }
        Ok(has_work)
    }

    /// Spawns a job, unless one with this name still runs.
    fn spawn<F>(&mut self, ctx: &Ctx, name: String, job: impl FnOnce(Ctx) -> F)
    where
        F: Future<Output = Done> + Send + 'static,
    {
        self.jobs.retain(|_, job| !job.is_finished());
        if self.jobs.contains_key(&name) {
            return;
        }
        let (ctx, job_name) = (background_ctx(&ctx.app), name.clone());
        let job = job(ctx.clone());
        let logged = async move {
            if job.await.is_err() {
                tracing::info!("{job_name}: {}", error_summary(&ctx));
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        };
        self.jobs.insert(name, tokio::spawn(logged));
    }
}

/// A node with the record of a drain is being drained while it is in standby, and is returning afterwards.
async fn complete_drain_or_return(ctx: Ctx, node: String, record: Drain, is_standby: bool) -> Done {
    let pace = Pace { poll: TICK, delay: TAKEOVER_DELAY, ..Pace::within(Duration::from_secs(TIMEOUT_S)) };
    if is_standby {
        drain::complete(&ctx, &node, record, pace).await
    } else {
        returning::complete(&ctx, &node, pace).await
    }
}

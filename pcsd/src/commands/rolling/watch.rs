//! Continues the planned work that the CIB describes, even if the command that began it has ended.
//!
//! Every pcsd does this. Each step is one change of the configuration from a known version, so only one pcsd succeeds
//! with it. Without such work the cost is one query of that version each second.

use super::follow::Pace;
use super::records::{self, DRAIN, Drain, MAINTENANCE_REASON, REBOOT, REHEARSAL, STANDBY_REASON};
use super::view::View;
use super::{
    background_ctx, drain, error_summary, now, own_name, reboot, rehearsal, returning, standby, start_state,
};
use crate::app::App;
use crate::commands::{Ctx, Done, cib};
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
    /// Whether that configuration has proofs of a rehearsal.
    has_proofs: bool,
    /// The version of the CIB, including its status, in which refuted proofs were last looked for.
    proofs_checked_at: Option<VersionKey>,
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
        let Ok(key) = app.engine().version().await else { continue };
        start_state::apply(&app).await;
        watch.withdraw_refuted_proofs(&app, key).await;
        watch.check_if_needed(&app, key).await;
    }
}

impl Watch {
    /// A failed start changes only the status section, so this compares the whole version key.
    async fn withdraw_refuted_proofs(&mut self, app: &Arc<App>, key: Option<VersionKey>) {
        let may_have_changed = key.is_none() || key != self.proofs_checked_at;
        if self.has_proofs
            && may_have_changed
            && rehearsal::proofs::withdraw_refuted(&background_ctx(app)).await.is_ok()
        {
            self.proofs_checked_at = key;
        }
    }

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
        self.has_proofs = snapshot.cib.contains(rhapsody_readiness::proofs::ATTRIBUTE_PREFIX);
        let attributes = [DRAIN, REBOOT, REHEARSAL, STANDBY_REASON, MAINTENANCE_REASON];
        if !attributes.iter().any(|name| snapshot.cib.contains(name)) {
            let epoch = snapshot.key.map_or(0, |(_, epoch, ..)| epoch);
            self.supervisor = reboot::Supervisor::without_reboot(epoch);
            self.due = None;
            return Ok(());
        }

        let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
        self.due = Some(NEXT_TICK);
        // Until it is online with quorum, this node may have an old configuration.
        if !view.cluster.observed.quorate || !view.is_online(&here) {
            return Ok(());
        }
        let next_expiry = standby::next_expiry(&view.cib);
        if next_expiry.is_some_and(|time| time <= now()) {
            return view.update_if_unchanged(ctx, |cib| standby::expire(cib, now())).await.map(drop);
        }
        let has_work = self.spawn_jobs(ctx, &view, &here).await?;
        if !has_work {
            self.due = next_expiry;
        }
        Ok(())
    }

    /// Spawns the jobs for unfinished drains, returns, rehearsals and reboots. Returns whether there are any of those.
    async fn spawn_jobs(&mut self, ctx: &Ctx, view: &View, here: &str) -> Done<bool> {
        let mut has_work = false;
        for (node, record) in records::read_all::<Drain>(&view.cib, DRAIN) {
            let is_standby = records::is_on(&view.cib, &node, "standby");
            if !(is_standby && record.complete) {
                has_work = true;
                let name = format!("drain of {node}");
                self.spawn(ctx, name, move |ctx| complete_drain_or_return(ctx, node, is_standby));
            }
        }
        if records::rehearsal(&view.cib).is_some() {
            has_work = true;
            self.spawn(ctx, "rehearsal".to_owned(), |ctx| async move { rehearsal::recover(&ctx).await });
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
async fn complete_drain_or_return(ctx: Ctx, node: String, is_standby: bool) -> Done {
    let pace = Pace { poll: TICK, delay: TAKEOVER_DELAY, ..Pace::within(Duration::from_secs(TIMEOUT_S)) };
    if is_standby {
        drain::complete(&ctx, &node, pace).await
    } else {
        returning::complete(&ctx, &node, pace).await
    }
}

//! Continues the planned work that the CIB describes, even if the command that began it has ended.
//!
//! Every pcsd does this. Each step is one change of the configuration from a known version, so only one pcsd succeeds
//! with it. Without such work the cost is one query of that version each second.

use super::follow::Pace;
use super::records::{self, DRAIN, Drain, REASONS};
use super::view::View;
use super::{background, drain, errors, now, own_name, reboot, rehearsal, returning, standby, start_state};
use crate::app::App;
use crate::commands::{Ctx, Done, cib};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

const TICK: Duration = Duration::from_secs(1);
/// A command that is still running gets this long to take a step itself, and to report it.
const DELAY: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A due time in the past, which makes the next tick check again.
const NEXT_TICK: i64 = 0;

#[derive(Default)]
struct Watch {
    /// The configuration's (admin_epoch, epoch) at the last check.
    version: Option<(u64, u64)>,
    /// When to check again even if the configuration is unchanged.
    due: Option<i64>,
    /// Whether that configuration has proofs of a rehearsal.
    has_proofs: bool,
    history: reboot::History,
    jobs: HashMap<String, JoinHandle<()>>,
}

pub async fn run(app: Arc<App>) {
    reboot::machine::start_after_reboot(&app).await;
    let (mut watch, mut last_key) = (Watch::default(), None);
    loop {
        tokio::time::sleep(TICK).await;
        let Ok(key) = app.engine().version().await else { continue };
        start_state::apply(&app).await;
        let has_changed = key.is_none() || key != last_key;
        if watch.has_proofs
            && has_changed
            && rehearsal::proofs::withdraw_refuted(&background(&app)).await.is_ok()
        {
            last_key = key;
        }
        let version = key.map(|(admin_epoch, epoch, ..)| (admin_epoch, epoch));
        if version.is_some() && version == watch.version && watch.due.is_none_or(|due| due > now()) {
            continue;
        }
        let ctx = background(&app);
        match watch.check(&ctx).await {
            Ok(()) => watch.version = version,
            Err(_) => tracing::debug!("cannot carry on planned work: {}", errors(&ctx)),
        }
    }
}

impl Watch {
    async fn check(&mut self, ctx: &Ctx) -> Done {
        let snapshot = cib::snapshot(ctx).await?;
        self.has_proofs = snapshot.cib.contains(rhapsody_readiness::proofs::ATTRIBUTE_PREFIX);
        let names = [DRAIN, records::REBOOT, records::REHEARSAL, REASONS[0].1, REASONS[1].1];
        if !names.iter().any(|name| snapshot.cib.contains(name)) {
            self.history = reboot::History::without_reboot(snapshot.key.map_or(0, |key| key.1));
            self.due = None;
            return Ok(());
        }
        let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
        self.due = Some(NEXT_TICK);
        // Until it is online with quorum, this node may have an old configuration.
        if !view.cluster.observed.quorate || !view.is_online(&here) {
            return Ok(());
        }
        let mut due = standby::due(&view.cib);
        if due.is_some_and(|due| due <= now()) {
            return view.change(ctx, |cib| standby::expire(cib, now())).await.map(drop);
        }
        for (node, record) in records::all::<Drain>(&view.cib, DRAIN) {
            let is_standby = records::is_on(&view.cib, &node, "standby");
            if !(is_standby && record.complete) {
                due = Some(NEXT_TICK);
                self.spawn(ctx, format!("drain of {node}"), move |ctx| complete_drain(ctx, node, is_standby));
            }
        }
        if records::rehearsal(&view.cib).is_some() {
            due = Some(NEXT_TICK);
            self.spawn(ctx, "rehearsal".to_owned(), |ctx| async move { rehearsal::recover(&ctx).await });
        }
        if let Some(run) = self.history.supervise(ctx, &view, &here).await? {
            due = Some(NEXT_TICK);
            if run.node() == Some(&here) {
                self.spawn(ctx, "rolling reboot".to_owned(), |ctx| reboot::take_step(ctx, run));
            }
        }
        self.due = due;
        Ok(())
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
        let (ctx, job_name) = (background(&ctx.app), name.clone());
        let job = job(ctx.clone());
        let logged = async move {
            if job.await.is_err() {
                tracing::info!("{job_name}: {}", errors(&ctx));
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        };
        self.jobs.insert(name, tokio::spawn(logged));
    }
}

async fn complete_drain(ctx: Ctx, node: String, is_standby: bool) -> Done {
    let pace = Pace { poll: TICK, delay: DELAY, ..Pace::within(super::timeout(0)) };
    match is_standby {
        true => drain::complete(&ctx, &node, pace).await,
        false => returning::complete(&ctx, &node, pace).await,
    }
}

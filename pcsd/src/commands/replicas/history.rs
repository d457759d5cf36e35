//! Keeps the history of the agent `mysql`'s replicas, from which [`gaps`] tells whether one may have skipped rows.
//!
//! Every pcsd does this, so that the history is complete while any of them runs. It only writes node attributes.

use crate::app::App;
use crate::commands::readiness::planned;
use crate::commands::rolling::{background_ctx, own_name};
use crate::commands::{Ctx, Done, cib};
use rhapsody_procedures::gaps;
use rhapsody_procedures::runner::Cluster as _;
use std::sync::Arc;
use std::time::Duration;

/// A primary that serves for a shorter time may go unnoticed.
const TICK: Duration = Duration::from_millis(500);
/// The same while no agent has stored a promotion. The first one has nothing before it to skip.
const IDLE_TICK: Duration = Duration::from_secs(2);
/// How long the probes wait for the end of a transition.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs for as long as pcsd does.
pub async fn run(app: Arc<App>) {
    let (mut seen, mut has_promotions) = (None, false);
    let mut recorder = gaps::Recorder::default();
    loop {
        tokio::time::sleep(if has_promotions { TICK } else { IDLE_TICK }).await;
        let Ok(version) = app.engine().version().await else { continue };
        // Without a stored promotion, changes of the status do not matter.
        let is_same = seen.zip(version).is_some_and(|(old, new): (rhapsody_engine::VersionKey, _)| {
            if has_promotions { old == new } else { (old.0, old.1) == (new.0, new.1) }
        });
        if is_same && !(has_promotions && recorder.is_waiting()) {
            continue;
        }
        let ctx = background_ctx(&app);
        let Ok(snapshot) = cib::snapshot(&ctx).await else { continue };
        // Search the text first, to avoid parsing other CIBs. The agent `redis` has a property of the same name.
        has_promotions =
            snapshot.cib.contains(gaps::PROMOTION_SUFFIX) && snapshot.cib.contains("mysql_replication");
        if !has_promotions || record(&ctx, &mut recorder).await.is_ok() {
            seen = version;
        }
    }
}

async fn record(ctx: &Ctx, recorder: &mut gaps::Recorder) -> Done {
    let view = ctx.view().await?;
    // Until it is online, this node may have an old configuration.
    if !view.is_online(&own_name(&ctx.app).await) {
        return Ok(());
    }
    let Some(new) = recorder.look(ctx, view.clone()).await? else { return Ok(()) };
    let has_gap = view.instances().any(|instance| gaps::is_possible(&new, instance.id, instance.node));
    // If another change comes first, the next tick sees a new version.
    let is_applied = ctx.apply(&view.cib, new, true).await;
    ctx.stop_retrying().await;
    if is_applied? && has_gap {
        // The finding comes from the probes, because the server may prove that there is no gap.
        let ctx = background_ctx(&ctx.app);
        tokio::spawn(async move {
            if ctx.await_idle(IDLE_TIMEOUT).await {
                planned::probe(&ctx).await;
            }
        });
    }
    Ok(())
}

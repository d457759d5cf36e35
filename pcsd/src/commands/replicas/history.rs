//! Keeps the history of the agent `mysql`'s replicas, from which [`gaps`] tells whether one may have skipped rows.
//!
//! Every pcsd does this, so that the history is complete while any of them runs. It only writes node attributes.

use crate::app::App;
use crate::commands::readiness::planned;
use crate::commands::rolling::own_name;
use crate::duties::observer::{self, Interest};
use crate::duties::{Id, Next, Work};
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_procedures::gaps;
use rhapsody_procedures::runner::{Cluster as _, Process as _};
use std::sync::Arc;
use std::time::Duration;

/// The interval at which a returning replica is compared, and at which a failed look is repeated.
const TICK: Duration = Duration::from_millis(500);
/// How long the probes wait for the end of a transition.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The set in which the agent stores its promotions. The first one has nothing before it to skip.
const PROPERTY_SET: &str = "mysql_replication";

#[derive(Default)]
pub struct TrackReplicas {
    interest: Interest,
    recorder: gaps::Recorder,
}

impl Work for TrackReplicas {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let Some(version) = observer::version(app).await else {
            self.interest = Interest::default();
            return Next::WHEN_WOKEN;
        };
        let ctx = background_ctx(app);
        let result = match self.interest.in_any(app, version, &[PROPERTY_SET]).await {
            Ok(false) => return Next::WHEN_WOKEN,
            Ok(true) => record(&ctx, &mut self.recorder).await.map_err(|_| ctx.error_summary()),
            Err(error) => Err(error),
        };
        if result.is_ok() && !self.recorder.is_waiting() {
            Next::WHEN_WOKEN
        } else {
            Next::after(TICK).with_error(result.err())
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
    // If another change comes first, the next step sees a new version.
    let is_applied = ctx.apply(&view.cib, new, true).await;
    ctx.stop_retrying().await;
    if is_applied? && has_gap {
        // The finding comes from the probes, because the server may prove that there is no gap.
        let (app, ctx) = (&ctx.app, background_ctx(&ctx.app));
        app.duties.spawn(Id::TrackReplicas, async move {
            if ctx.await_idle(IDLE_TIMEOUT).await {
                planned::probe(&ctx).await;
            }
        });
    }
    Ok(())
}

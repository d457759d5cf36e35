//! The commands and the I/O of planned work on a running cluster. Its steps are in `rhapsody_procedures`.

pub mod advice;
mod clients;
pub mod copies;
pub mod drains;
pub mod handlers;
mod inhibitors;
pub mod machine;
pub mod monitors;
pub mod stale;
pub mod standby;
pub mod start_state;
pub mod survey;
pub mod waits;

use crate::app::App;
use crate::duties::{Next, Work, observer};
use crate::run::background_ctx;
use rhapsody_procedures::Watch;
use std::sync::Arc;

/// The current time in seconds since 1970, as the records store it.
pub(super) fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// The name of this node, from the engine if that is running.
pub(super) async fn own_name(app: &App) -> String {
    app.engine().local_node().await.unwrap_or_else(|_| crate::local::cluster_files::own_name(app))
}

/// Carries on the work of interrupted commands.
#[derive(Default)]
pub struct PlannedWork(Watch);

impl Work for PlannedWork {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let (watch, ctx) = (&mut self.0, background_ctx(app));
        match observer::version(app).await {
            Some(version) => watch.while_running(&ctx, Some(observer::epochs(version))).await,
            None => watch.while_stopped(&ctx),
        }
        Next::after(watch.time_to_next_tick(&ctx)).with_error(watch.error().map(str::to_owned))
    }
}

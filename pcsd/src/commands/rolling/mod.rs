//! The commands and the I/O of planned work on a running cluster. Its steps are in `rhapsody_procedures`.

pub mod advice;
mod clients;
pub mod drains;
pub mod handlers;
pub mod machine;
pub mod monitors;
pub mod seen;
pub mod standby;
pub mod start_state;
pub mod survey;
pub mod waits;

use super::{Ctx, Sink};
use crate::app::App;
use crate::auth::User;
use rhapsody_procedures::{TICK, Watch};
use std::sync::Arc;

/// The current time in seconds since 1970, as the records store it.
pub(super) fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// The name of this node, from the engine if that is running.
pub(super) async fn own_name(app: &App) -> String {
    app.engine().local_node().await.unwrap_or_else(|_| crate::cluster_files::own_name(app))
}

/// A superuser context for work that no client waits for.
pub fn background_ctx(app: &Arc<App>) -> Ctx {
    Ctx::new(app.clone(), User::superuser(), Default::default(), Sink::default())
}

/// Carries on the work of interrupted commands, for as long as pcsd runs.
pub async fn watch(app: Arc<App>) {
    machine::start_after_reboot(&app).await;
    let (mut watch, ctx) = (Watch::default(), background_ctx(&app));
    loop {
        tokio::time::sleep(TICK).await;
        let Ok(key) = app.engine().version().await else {
            watch.while_stopped(&ctx);
            continue;
        };
        start_state::apply(&app).await;
        watch.while_running(&ctx, key.map(|(admin_epoch, epoch, ..)| (admin_epoch, epoch))).await;
    }
}

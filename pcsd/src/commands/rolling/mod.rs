//! Planned work on a running cluster: drain and return, a rolling reboot, and a rehearsal of failovers.
//!
//! All of it is built from standby, location constraints and the predictions of `cluster check`, so it works on both
//! engines. Its state is in node attributes ([`records`]), and each pcsd completes the work of an interrupted command
//! ([`watch`]). Each step passes the [`gate`] first.

pub mod advice;
pub mod drain;
mod follow;
mod gate;
mod preferences;
pub mod reboot;
pub mod records;
pub mod rehearsal;
pub mod returning;
pub mod standby;
pub mod start_state;
pub mod survey;
#[cfg(test)]
pub mod tests;
mod timers;
pub mod view;
pub mod watch;

pub use gate::stability::default_watch_s;

use super::commit::{apply, attempts};
use super::{Ctx, Done, Sink, Stop, cib};
use crate::app::App;
use crate::auth::User;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_rest::rolling::{TIMEOUT_S, WATCH_MAX_S};
use std::sync::Arc;
use std::time::Duration;

/// A longer timeout in a request is reduced to this.
const TIMEOUT_MAX_S: u64 = 24 * 60 * 60;

/// The current time in seconds since 1970, as the records store it.
fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// Converts the timeout of a request, in which 0 selects the default.
fn timeout(seconds: u64) -> Duration {
    Duration::from_secs(if seconds == 0 { TIMEOUT_S } else { seconds.min(TIMEOUT_MAX_S) })
}

/// Refuses a watch that is longer than the limit.
fn validate_watch(ctx: &Ctx, seconds: Option<u64>) -> Done<Option<u64>> {
    if seconds.is_some_and(|seconds| seconds > WATCH_MAX_S) {
        return Err(
            ctx.stop(messages::request_refused(format!("a watch lasts at most {WATCH_MAX_S} seconds")))
        );
    }
    Ok(seconds)
}

/// The name of this node, from the engine if that is running.
async fn own_name(app: &App) -> String {
    app.engine().local_node().await.unwrap_or_else(|_| crate::cluster_files::own_name(app))
}

/// A superuser context for work that no client waits for.
pub fn background_ctx(app: &Arc<App>) -> Ctx {
    Ctx::new(app.clone(), User::superuser(), Default::default(), Sink::default())
}

/// Edits the latest CIB, and retries if another change came first.
async fn update_cib<T>(ctx: &Ctx, edit: impl Fn(&mut Cib) -> Done<T>) -> Done<T> {
    for attempt in attempts() {
        let old = cib::whole(ctx).await?;
        let mut new = old.clone();
        let result = edit(&mut new)?;
        if apply(ctx, &old, new, attempt).await? {
            return Ok(result);
        }
    }
    Err(Stop)
}

/// The errors that were reported, as one line.
fn error_summary(ctx: &Ctx) -> String {
    let errors = ctx.reports.list().into_iter().filter(Report::is_error);
    errors.map(|report| report.message.message).collect::<Vec<_>>().join("; ")
}

fn comma_list<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    names.into_iter().map(|name| name.as_ref().to_owned()).collect::<Vec<_>>().join(", ")
}

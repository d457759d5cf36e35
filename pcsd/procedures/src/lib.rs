//! Procedures: the changes of a cluster that take several steps.
//!
//! Each passes the [`admission`] check, records its progress, and decides its next step without I/O. It is a future that
//! gets the time, its observations and its effects from a [`Runner`]. pcsd is one runner, and the simulation is another.
//!
//! There are two stores. Procedures on [`files`] must work in a stopped cluster, so each node keeps their record in a
//! file, and only an administrator continues them. Drains, rolling reboots and rehearsals have their [`records`] in node
//! attributes. Each of their steps passes a gate, and the [`Watch`] of any node carries them on.

pub mod admission;
pub mod bans;
mod consent;
pub mod copy;
mod drain;
pub mod failures;
pub mod files;
mod follow;
pub mod gaps;
mod gate;
pub mod joining;
mod preferences;
mod reason;
mod reboot;
pub mod records;
mod rehearsal;
pub mod release;
pub mod replaced;
pub mod restart;
pub mod retry;
mod returning;
mod roles;
pub mod runner;
mod settling;
#[cfg(test)]
mod tests;
mod timers;
mod transient;
mod view;
pub mod volume;
mod watch;

pub use drain::{command as drain_node, preview as preview_drain};
pub use gate::copies::CopyAtRisk;
pub use gate::handover::{Comparison, Handover, between as handovers_between};
pub use gate::stability::default_watch_s;
pub use reason::validate_reason;
pub use reboot::command_ended as end_reboot_command;
pub use reboot::{cancel as cancel_reboot, resume as resume_reboot, start as start_reboot};
pub use rehearsal::clients::{Answer, Listener, TARGETS_MAX};
pub use rehearsal::end as end_rehearsal;
pub use rehearsal::survivors::Sighting;
pub use rehearsal::{list as plan_rehearsal, run as rehearse};
pub use returning::store_consent as store_consent_to_return;
pub use returning::{START_STATE, command as return_node};
pub use rhapsody_ops::{Claim, Stop};
pub use runner::{Ctx, Done, Runner};
pub use settling::{Awaited, Settling, Work};
pub use view::Failure;
pub use view::{Instance, View};
pub use watch::{TICK, Watch};

use rhapsody_cib::Cib;
use rhapsody_reports::messages;
use rhapsody_requests::rolling::{TIMEOUT_S, WATCH_MAX_S};
use std::time::Duration;

/// A longer timeout in a request is reduced to this.
const TIMEOUT_MAX_S: u64 = 24 * 60 * 60;
/// The most attempts at a change of the CIB that other changes overtake.
const ATTEMPTS_MAX: usize = 12;

/// Converts the timeout of a request, in which 0 selects the default.
pub fn timeout(seconds: u64) -> Duration {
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

/// Edits the latest CIB, and retries if another change came first.
pub async fn update_cib<T>(ctx: &Ctx, edit: impl Fn(&mut Cib) -> Done<T>) -> Done<T> {
    for attempt in 1..=ATTEMPTS_MAX {
        let view = ctx.view().await?;
        let mut new = view.cib.clone();
        let result = edit(&mut new)?;
        if ctx.apply(&view.cib, new, attempt < ATTEMPTS_MAX).await? {
            return Ok(result);
        }
    }
    Err(Stop)
}

fn comma_list<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    names.into_iter().map(|name| name.as_ref().to_owned()).collect::<Vec<_>>().join(", ")
}

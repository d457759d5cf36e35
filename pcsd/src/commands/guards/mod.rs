//! Runs the guards that need the running cluster, for a change that a user asks for. Those that need only the
//! configuration have run with its operations. [`rhapsody_ops::guards`] has the table of both.

pub mod addresses;
pub mod checks;

use super::{access, rolling};
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_ops::guards::{self, LiveGuard};

pub async fn review(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool, tries_checks: bool) -> Done {
    for guard in guards::live() {
        match guard {
            LiveGuard::Drains => rolling::drains::check_put(ctx, old, new, forced)?,
            LiveGuard::Addresses => addresses::check(ctx, new, old, forced).await?,
            LiveGuard::Checks if tries_checks => checks::before_change(ctx, old, new, forced).await?,
            LiveGuard::Checks => {}
            // Nothing overrides this one, so it runs with every commit.
            LiveGuard::WatchdogTimeout => {}
            LiveGuard::Containers => super::units::containers::before_change(ctx, old, new, forced).await?,
            LiveGuard::StaleReplicas => Box::pin(rolling::stale::check_change(ctx, old, new, forced)).await?,
            // The same comparison has warned of those.
            LiveGuard::UncomparedReplicas => {}
            LiveGuard::Access => access::warn_of_change(ctx, old, new).await,
        }
    }
    Ok(())
}

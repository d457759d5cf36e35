//! The table of the guards that need the running cluster, in the order in which a command meets them.

pub mod addresses;
pub mod checks;
pub mod disks;

use super::stonith::sbd;
use super::{access, engine, remote_node, rolling};
use crate::auth::changes;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_ops::guards::{self, LiveGuard};
use rhapsody_requests::Declaration;
use serde_json::Value;

/// The guard of every command. Nothing overrides it.
pub async fn before_command(ctx: &Ctx, command: &Declaration, params: &Value) -> Done {
    access::check_limit(ctx, command, params).await
}

/// The guards of a change that a user asks for. Those that need only the configuration have run with its operations.
/// [`rhapsody_ops::guards`] has the policies of both.
pub async fn review(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool, tries_checks: bool) -> Done {
    // This comes first, because the guards run the commands of new health checks.
    changes::require_write(&ctx.app.paths, &ctx.user, old, new).map_err(|denied| ctx.stop(denied))?;
    for guard in guards::live() {
        match guard {
            LiveGuard::Drains => rolling::drains::check_put(ctx, old, new, forced)?,
            LiveGuard::Addresses => addresses::check(ctx, new, old, forced).await?,
            LiveGuard::Interfaces => addresses::check_interfaces(ctx, old, new, forced)?,
            LiveGuard::Checks if tries_checks => checks::before_change(ctx, old, new, forced).await?,
            LiveGuard::Checks => {}
            // Nothing overrides this one, so it runs with every commit.
            LiveGuard::WatchdogTimeout => {}
            LiveGuard::Disks => disks::before_change(ctx, old, new, forced).await?,
            LiveGuard::Containers => super::units::containers::before_change(ctx, old, new, forced).await?,
            LiveGuard::StaleReplicas => Box::pin(rolling::stale::check_change(ctx, old, new, forced)).await?,
            // The same comparison has warned of those.
            LiveGuard::UncomparedReplicas => {}
            LiveGuard::Access => access::warn_of_change(ctx, old, new).await,
        }
    }
    Ok(())
}

/// The guard of every commit that an engine switch does not make itself.
pub fn outside_switch(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    engine::guard::check_change(ctx, old, new, forced)
}

/// The guards of every commit. `forced` overrides only the last one.
pub async fn before_commit(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    changes::authorize(&ctx.app.paths, &ctx.user, old, new).map_err(|denied| ctx.stop(denied))?;
    sbd::timeout_property::check_change(ctx, old, new).await?;
    ctx.reports.versions().check(old).map_err(|mismatch| ctx.stop(mismatch))?;
    Box::pin(remote_node::secrets::before_change(ctx, old, new, forced)).await
}

/// The end of every commit. `heirs` are the primitives to which a replaced agent has left its failures.
pub async fn after_commit(ctx: &Ctx, heirs: Vec<String>) {
    super::resource::replaced::clear_failures(ctx, heirs).await;
}

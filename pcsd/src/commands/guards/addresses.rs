//! Keeps resources away from the addresses of the nodes' links.

use crate::run::{Ctx, Done, Stop};
use rhapsody_cib::Cib;
use rhapsody_engine::link_addresses::ServiceAddresses;
use rhapsody_reports::{Report, messages};

/// Refuses the address resources that are in `cib` but not in `baseline`, if a link uses their address.
pub async fn check(ctx: &Ctx, cib: &Cib, baseline: &Cib, forced: bool) -> Done {
    let (addresses, paths) = (ServiceAddresses::only_in(cib, baseline), ctx.app.paths.clone());
    if addresses.is_empty() {
        return Ok(());
    }
    let conflicts = tokio::task::spawn_blocking(move || addresses.conflicts(&paths)).await;
    let conflicts = conflicts.map_err(|_| ctx.stop(messages::internal_error()))?;
    let outcome = if forced || conflicts.is_empty() { Ok(()) } else { Err(Stop) };
    conflicts.into_iter().for_each(|message| ctx.report(Report::unless_forced(forced, message)));
    outcome
}

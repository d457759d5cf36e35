//! Keeps resources away from the addresses of the nodes' links, and from names of interfaces that their agent misses.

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

/// Refuses a new address whose `nic` is an alternative name on this node. Nodes are mostly alike, so one is asked.
pub fn check_interfaces(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    let mut outcome = Ok(());
    for (id, nic) in rhapsody_ops::guards::Change::new(old, new, 0).added_interfaces() {
        // The kernel takes `eth0:1` for `eth0`, which makes it a label and no alternative name.
        let name =
            rhapsody_host::addresses::interface_name(nic).filter(|name| name != nic && !nic.contains(':'));
        if let Some(name) = name {
            ctx.report(Report::unless_forced(forced, messages::address_on_alternative_name(id, nic, &name)));
            outcome = if forced { Ok(()) } else { Err(Stop) };
        }
    }
    outcome
}

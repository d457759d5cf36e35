//! The check that a stop of nodes does not cause a watchdog reset.

use super::safety::live_cib;
use crate::commands::conf;
use crate::local::daemons::sbd;
use crate::run::{Ctx, Done};
use rhapsody_reports::{Report, messages};
use rhapsody_status::watchdog;

/// Refuses to stop nodes if a watchdog would then reset one of them or its peer. An empty list means this node. Nothing
/// is checked unless the embedded core runs on this node.
pub async fn check(ctx: &Ctx, nodes: &[String]) -> Done {
    if !sbd::is_built_in(&ctx.app) {
        return Ok(());
    }
    let (Some(cib), Ok(local)) = tokio::join!(live_cib(ctx), ctx.app.engine().local_node()) else {
        return Ok(());
    };
    let stopping = if nodes.is_empty() { &[local][..] } else { nodes };

    let diskless_peer =
        watchdog::without_disks(&cib).into_iter().find(|node| !stopping.iter().any(|name| name == node));
    if let Some(peer) = diskless_peer
        && conf::read(ctx)?.settings().quorum.two_node
    {
        return Err(ctx.fail(Report::error(messages::sbd_would_reset_peer(peer)).forceable("FORCE")));
    }

    let at_risk = watchdog::reset_by_shutdown(&cib, rhapsody_host::unix_seconds() as i64);
    if let Some((node, resource)) = at_risk.iter().find(|(node, _)| stopping.contains(node)) {
        return Err(
            ctx.fail(Report::error(messages::sbd_would_reset_node(node, resource)).forceable("FORCE"))
        );
    }
    Ok(())
}

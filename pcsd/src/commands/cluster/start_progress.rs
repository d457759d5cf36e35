//! Finds the units and disks that delay the start of the cluster on a node, and decides when a start is overdue.

use super::lifecycle;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_engine::systemd;
use rhapsody_requests::CLUSTER_START_WAITS_FOR;
use rhapsody_requests::cluster::Where;
use rhapsody_requests::wait::Wait;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A start is overdue this long before systemd's own timeout, so that the error can still name the units.
const SYSTEMD_MARGIN: Duration = Duration::from_secs(5);

/// Returns the systemd units that each node waits for. A node that does not respond is left out.
pub async fn waits_for(ctx: &Ctx, params: Where) -> Done<BTreeMap<String, Vec<String>>> {
    let nodes = lifecycle::selected_nodes(ctx, &params)?;
    if !nodes.is_empty() {
        return Ok(query_nodes(ctx, &nodes).await);
    }
    let units = awaited_here(ctx).await.map_err(|error| ctx.refused(&error))?;
    Ok([(cluster_files::own_name(&ctx.app), units)].into())
}

async fn awaited_here(ctx: &Ctx) -> Result<Vec<String>, rhapsody_engine::EngineError> {
    let disks = rhapsody_host::awaited_disks::read(&ctx.app.paths);
    if disks.is_empty() { systemd::start_waits_for(&ctx.app.paths).await } else { Ok(disks) }
}

/// Runs [`waits_for`] on each of the nodes for itself.
async fn query_nodes(ctx: &Ctx, nodes: &[String]) -> BTreeMap<String, Vec<String>> {
    let itself = Where::default();
    let responses =
        peers::call_all(&ctx.app, nodes, CLUSTER_START_WAITS_FOR, &itself, &ctx.user, peers::STATUS_TIMEOUT)
            .await;
    responses
        .into_iter()
        .filter_map(|(node, by_node)| Some((node, by_node.ok()?.into_values().next()?)))
        .collect()
}

/// Sleeps until the start on `node` (`None` for this one) is overdue, and returns the units that it waits for.
///
/// While systemd reports units that delay the start, it is overdue once `wait` has passed since this call, and at the
/// latest shortly before systemd's own timeout. While systemd reports none or cannot be queried, the start is overdue
/// once that has lasted for `idle_timeout`, and the result is empty.
pub async fn until_overdue(
    ctx: &Ctx,
    node: Option<&String>,
    wait: Wait,
    idle_timeout: Duration,
) -> Vec<String> {
    let began = Instant::now();
    let mut last_progress = began;
    let requested = wait.time(systemd::START_TIME).unwrap_or(systemd::START_TIME);
    let limit = requested.min(systemd::START_TIME - SYSTEMD_MARGIN);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let units = match node {
            Some(node) => query_nodes(ctx, std::slice::from_ref(node)).await.remove(node),
            None => awaited_here(ctx).await.ok(),
        };
        match units.filter(|units| !units.is_empty()) {
            Some(units) if began.elapsed() >= limit => return units,
            Some(_) => last_progress = Instant::now(),
            None if last_progress.elapsed() >= idle_timeout => return Vec::new(),
            None => {}
        }
    }
}

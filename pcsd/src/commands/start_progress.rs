//! Finds the systemd units that delay the start of the cluster on a node, and decides when a start is overdue.

use super::{Ctx, Done, cluster, lifecycle};
use crate::{cluster_files, peers};
use rhapsody_engine::systemd;
use rhapsody_rest::CLUSTER_START_WAITS_FOR;
use rhapsody_rest::cluster::Where;
use rhapsody_rest::wait::Wait;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the systemd units that each node waits for. A node that does not respond is left out.
pub async fn waits_for(ctx: &Ctx, params: Where) -> Done<BTreeMap<String, Vec<String>>> {
    let nodes = lifecycle::selected_nodes(ctx, &params)?;
    if !nodes.is_empty() {
        return Ok(of_nodes(ctx, &nodes).await);
    }
    let units =
        systemd::start_waits_for(&ctx.app.paths).await.map_err(|error| cluster::refused(ctx, &error))?;
    Ok([(cluster_files::own_name(&ctx.app), units)].into())
}

async fn of_nodes(ctx: &Ctx, nodes: &[String]) -> BTreeMap<String, Vec<String>> {
    let local = Where::default();
    let responses =
        peers::call_all(&ctx.app, nodes, CLUSTER_START_WAITS_FOR, &local, &ctx.user, peers::STATUS_TIMEOUT)
            .await;
    responses
        .into_iter()
        .filter_map(|(node, units)| Some((node, units.ok()?.into_values().next()?)))
        .collect()
}

/// Returns when the start on `node` (`None` for this one) is overdue, with the units that it waits for. While there are
/// any, the limit is `wait`; otherwise it is `idle_timeout`.
pub async fn overdue(ctx: &Ctx, node: Option<&String>, wait: Wait, idle_timeout: Duration) -> Vec<String> {
    let (began, mut last_progress) = (Instant::now(), Instant::now());
    // End a few polls before systemd's own timeout, so that the error can name the units.
    let limit = wait
        .time(systemd::START_TIME)
        .unwrap_or(systemd::START_TIME)
        .min(systemd::START_TIME - 5 * POLL_INTERVAL);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let units = match node {
            Some(node) => of_nodes(ctx, std::slice::from_ref(node)).await.remove(node),
            None => systemd::start_waits_for(&ctx.app.paths).await.ok(),
        };
        match units.filter(|units| !units.is_empty()) {
            Some(units) if began.elapsed() >= limit => return units,
            Some(_) => last_progress = Instant::now(),
            None if last_progress.elapsed() >= idle_timeout => return Vec::new(),
            None => {}
        }
    }
}

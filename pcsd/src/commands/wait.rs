//! `--wait`: waits for nodes to be online, for the cluster to be idle, or for some of its resources.

use super::cluster::node;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done};
use rhapsody_engine::EngineError;
use rhapsody_procedures::runner::Cluster;
use rhapsody_procedures::{Awaited, Settling, Work};
use rhapsody_reports::core::CoreError;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::wait::{Idle, Wait};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// The default timeout for nodes to start, as in pcs.
const START_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The default timeout for an idle cluster, as in pcs.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60 * 60);
/// How often a starting node is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The timeout of each poll.
const POLL_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest single wait that is requested from the core.
const SINGLE_WAIT_MAX: Duration = Duration::from_secs(10);
/// How often a busy cluster is asked whose work it is doing.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);

/// The timeout for a step that must wait even without `--wait`.
pub fn at_most(wait: Wait) -> Duration {
    wait.time(IDLE_TIMEOUT).unwrap_or(IDLE_TIMEOUT)
}

/// Whether a node's `/remote/pacemaker_node_status` shows that it has joined.
fn is_started(status: &Value) -> bool {
    status["online"] == Value::Bool(true) && status["pending"] == Value::Bool(false)
}

/// Waits until these nodes are online. Each is polled directly.
pub async fn nodes_online(ctx: &Ctx, nodes: &[String], wait: Wait) -> Done {
    let Some(timeout) = wait.time(START_TIMEOUT) else { return Ok(()) };
    if nodes.is_empty() {
        return Ok(());
    }
    ctx.info(messages::wait_for_node_startup_started(nodes));
    let deadline = Instant::now() + timeout;
    let request = PeerRequest::get("remote/pacemaker_node_status", &ctx.user)
        .with_timeout(ctx.request_timeout(POLL_TIMEOUT));
    let mut pending = nodes.to_vec();
    loop {
        pending = poll_nodes(ctx, &pending, &request).await;
        if pending.is_empty() {
            return Ok(());
        }
        if Instant::now() + POLL_INTERVAL > deadline {
            return Err(ctx.stop(messages::wait_for_node_startup_timed_out(&pending)));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Reports each of the nodes that has started, and returns the others.
async fn poll_nodes(ctx: &Ctx, nodes: &[String], request: &PeerRequest) -> Vec<String> {
    let mut pending = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, nodes, request).await {
        let status = response.ok().and_then(|text| serde_json::from_str::<Value>(&text).ok());
        if status.is_some_and(|status| is_started(&status)) {
            ctx.report(Report::info(messages::cluster_start_success()).on_node(node));
        } else {
            pending.push(node);
        }
    }
    pending
}

/// Waits until this node is online.
pub async fn local_node_online(ctx: &Ctx, wait: Wait) -> Done {
    let Some(timeout) = wait.time(START_TIMEOUT) else { return Ok(()) };
    let deadline = Instant::now() + timeout;
    ctx.info(messages::wait_for_node_startup_started(&[]));
    while Instant::now() < deadline {
        if node::status(&ctx.app).await.is_ok_and(|status| is_started(&status)) {
            ctx.info(messages::cluster_start_success_here());
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(ctx.stop(messages::wait_for_node_startup_timed_out(&[])))
}

/// Waits until the cluster is idle, and reports that it is waiting.
pub async fn idle(ctx: &Ctx, wait: Wait) -> Done {
    announce(ctx, wait);
    idle_quietly(ctx, wait).await
}

/// Reports that the command is waiting for the cluster.
pub fn announce(ctx: &Ctx, wait: Wait) {
    if wait != Wait::No {
        let limit = if let Wait::For(timeout) = wait { Some(timeout.as_secs()) } else { None };
        ctx.info(messages::wait_for_idle_started(limit));
    }
}

/// Like [`idle`] without the report, for a step in the middle of a command.
pub async fn idle_quietly(ctx: &Ctx, wait: Wait) -> Done {
    let Some(timeout) = wait.time(IDLE_TIMEOUT) else { return Ok(()) };
    let deadline = Instant::now() + timeout;
    super::resource::replaced::await_clearings(deadline).await;
    loop {
        // Wait in short requests, so that the core soon drops the wait of a cancelled command.
        let remaining = deadline.saturating_duration_since(Instant::now());
        if becomes_idle(ctx, remaining.min(SINGLE_WAIT_MAX)).await? {
            return Ok(());
        }
        if remaining <= SINGLE_WAIT_MAX {
            return Err(ctx.stop(messages::wait_for_idle_timed_out(timeout.as_secs())));
        }
    }
}

/// Waits until the cluster has nothing left to do for these primitives. Returns those that it has given up, because
/// they keep failing.
pub async fn settled(ctx: &Ctx, primitives: BTreeSet<String>, wait: Wait) -> Done<BTreeSet<String>> {
    let Some(timeout) = wait.time(IDLE_TIMEOUT) else { return Ok(BTreeSet::new()) };
    let deadline = Instant::now() + timeout;
    super::resource::replaced::await_clearings(deadline).await;
    let (mut settling, mut interval) = (Settling::new(Awaited::Only(primitives)), LOOK_INTERVAL);
    while !becomes_idle(ctx, interval.min(deadline.saturating_duration_since(Instant::now()))).await? {
        let began = Instant::now();
        if settling.look(ctx, &ctx.view().await?).await? == Work::OnlyOthers {
            return Ok(settling.looping);
        }
        if Instant::now() >= deadline {
            return Err(ctx.stop(messages::wait_for_idle_timed_out(timeout.as_secs())));
        }
        // A large CIB is examined less often, so that its scheduler leaves the processors to the cluster's.
        interval = (4 * began.elapsed()).clamp(LOOK_INTERVAL, SINGLE_WAIT_MAX);
    }
    Ok(BTreeSet::new())
}

async fn becomes_idle(ctx: &Ctx, timeout: Duration) -> Done<bool> {
    match ctx.app.engine().wait_idle(timeout).await {
        Ok(()) => Ok(true),
        // `EngineError::Timeout` means that the request was lost with a DC.
        Err(EngineError::Core(CoreError::Timeout) | EngineError::Timeout(_)) => Ok(false),
        Err(error) => Err(ctx.stop(messages::wait_for_idle_error(error))),
    }
}

/// The command that only waits for an idle cluster. It waits even if the request has no timeout.
pub async fn command(ctx: &Ctx, params: Idle) -> Done {
    let wait = if params.wait_value == Wait::No { Wait::AsLongAsUsual } else { params.wait_value };
    idle(ctx, wait).await
}

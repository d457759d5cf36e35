//! `--wait`: for nodes to be there, or for the cluster to have nothing left to do.

use super::{Ctx, Done, Stop};
use crate::local_node;
use crate::peers::{self, Ask};
use rhapsody_api::core::CoreError;
use rhapsody_api::{Report, messages};
use rhapsody_engine::EngineError;
use rhapsody_rest::wait::{Idle, Wait};
use serde_json::Value;
use std::time::Duration;
use tokio::time::Instant;

/// Without a number: as long as pcs waits for nodes to start.
const START_TIME: Duration = Duration::from_secs(15 * 60);
/// Without a number: as long as pcs waits for an idle cluster.
const IDLE_TIME: Duration = Duration::from_secs(60 * 60);
/// How often a node that starts is asked.
const POLL: Duration = Duration::from_millis(100);
/// The core is asked to wait for no longer than this.
const AT_ONCE: Duration = Duration::from_secs(10);

/// For a step that cannot do without waiting.
pub fn at_most(wait: Wait) -> Duration {
    wait.time(IDLE_TIME).unwrap_or(IDLE_TIME)
}

fn is_started(status: &Value) -> bool {
    status["online"] == Value::Bool(true) && status["pending"] == Value::Bool(false)
}

/// Until these nodes are online; each is asked on its own.
pub async fn start_wait(ctx: &Ctx, nodes: &[String], wait: Wait) -> Result<(), Stop> {
    let Some(time) = wait.time(START_TIME) else { return Ok(()) };
    if nodes.is_empty() {
        return Ok(());
    }
    ctx.info(messages::wait_for_node_startup_started(nodes));
    let deadline = Instant::now() + time;
    let ask =
        Ask::get("remote/pacemaker_node_status", &ctx.user).within(ctx.request_time(Duration::from_secs(5)));
    let mut left = nodes.to_vec();
    loop {
        let mut waiting = Vec::new();
        for (node, answer) in peers::ask_all(&ctx.app, &left, &ask).await {
            let status = answer.ok().and_then(|text| serde_json::from_str::<Value>(&text).ok());
            if status.is_some_and(|status| is_started(&status)) {
                ctx.report(Report::info(messages::cluster_start_success()).on_node(node));
            } else {
                waiting.push(node);
            }
        }
        left = waiting;
        if left.is_empty() {
            return Ok(());
        }
        if Instant::now() + POLL > deadline {
            break;
        }
        tokio::time::sleep(POLL).await;
    }
    Err(ctx.stop(messages::wait_for_node_startup_timed_out(&left)))
}

pub async fn local_start(ctx: &Ctx, wait: Wait) -> Done {
    let Some(time) = wait.time(START_TIME) else { return Ok(()) };
    let deadline = Instant::now() + time;
    ctx.info(messages::wait_for_node_startup_started(&[]));
    while Instant::now() < deadline {
        if local_node::status(&ctx.app).await.is_ok_and(|status| is_started(&status)) {
            ctx.info(messages::cluster_start_success_here());
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    }
    Err(ctx.stop(messages::wait_for_node_startup_timed_out(&[])))
}

/// Until the cluster has done all it wants to do; tells that it waits.
pub async fn idle(ctx: &Ctx, wait: Wait) -> Result<(), Stop> {
    if wait == Wait::No {
        return Ok(());
    }
    let limit = if let Wait::For(time) = wait { Some(time.as_secs()) } else { None };
    ctx.info(messages::wait_for_idle_started(limit));
    quietly(ctx, wait).await
}

/// The same for a step in the middle of a command.
pub async fn quietly(ctx: &Ctx, wait: Wait) -> Result<(), Stop> {
    let Some(time) = wait.time(IDLE_TIME) else { return Ok(()) };
    let deadline = Instant::now() + time;
    let waited = loop {
        // Asked anew at times: of a wait that nobody waits for any more, the core is rid soon.
        let left = deadline.saturating_duration_since(Instant::now());
        match ctx.app.engine().wait_idle(left.min(AT_ONCE)).await {
            // The second: the question was lost with a coordinator.
            Err(EngineError::Core(CoreError::Timeout) | EngineError::Timeout(_)) if left > AT_ONCE => {}
            waited => break waited,
        }
    };
    match waited {
        Ok(_) => Ok(()),
        Err(EngineError::Core(CoreError::Timeout) | EngineError::Timeout(_)) => {
            Err(ctx.stop(messages::wait_for_idle_timed_out(time.as_secs())))
        }
        Err(error) => Err(ctx.stop(messages::wait_for_idle_error(error))),
    }
}

pub async fn command(ctx: &Ctx, params: Idle) -> Done {
    let wait = if params.wait_value == Wait::No { Wait::AsLongAsUsual } else { params.wait_value };
    idle(ctx, wait).await?;
    Ok(())
}

//! What planned work asks of a node beyond the CIB: the position of a replica, its inhibitors, its clock, the record of
//! a run, and what a client would find.

use super::{clients, now, own_name};
use crate::commands::calls::{CLUSTER_SURVEY_PART, Json, expecting};
use crate::commands::readiness::spares::Port;
use crate::commands::readiness::spares::runs::recorder;
use crate::commands::replicas::{self, Comparison, LAG_MAX, Reading, Role};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, cib, on_nodes};
use crate::peers::PeerError;
use rhapsody_api::messages;
use rhapsody_engine::tool;
use rhapsody_host::system;
use rhapsody_procedures::runner::Inhibitors;
use rhapsody_procedures::{Answer, Listener};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::process::Command;

/// It is longer than a node's own limit for a query.
const NODE_TIMEOUT: Duration = Duration::from_secs(12);
/// The same for reading the files of services.
const RECORD_TIMEOUT: Duration = Duration::from_secs(20);
const CLOCK_TIMEOUT: Duration = Duration::from_secs(3);
const LOGIND_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Position {
        id: String,
        role: Role,
    },
    Inhibitors,
    Clock,
    RecordRuns {
        ids: BTreeSet<String>,
        is_proof: bool,
    },
    RecordFailure {
        ids: BTreeSet<String>,
        reason: String,
    },
    Connect(Vec<SocketAddr>),
    /// A request of a later version.
    #[serde(untagged, skip_serializing)]
    Unknown(serde::de::IgnoredAny),
}

#[derive(Serialize)]
#[serde(untagged)]
pub enum Response {
    Position(Reading),
    Inhibitors(Inhibitors),
    Clock(i64),
    RecordRuns(Option<BTreeMap<String, Vec<Port>>>),
    RecordFailure,
    Connect(Vec<Answer>),
}

/// Compares a replica with its primary. One that is behind is asked once more.
pub async fn compare(ctx: &Ctx, id: &str, from: &str, to: &str) -> Comparison {
    let primary = position(ctx, from, id, Role::Primary).await;
    let first = replicas::compare(&primary, &position(ctx, to, id, Role::Replica).await);
    if !matches!(first, Comparison::Behind(_)) {
        return first;
    }
    tokio::time::sleep(LAG_MAX).await;
    replicas::compare(&primary, &position(ctx, to, id, Role::Replica).await)
}

/// Asks the instance of a primitive on a node.
pub async fn position(ctx: &Ctx, node: &str, id: &str, role: Role) -> Reading {
    match ask(ctx, node, Request::Position { id: id.to_owned(), role }).await {
        Ok(Reading::Failed(reason)) => Reading::Failed(format!("on {node}, {reason}")),
        Ok(reading) => reading,
        Err(error) if is_older(&error) => Reading::Unsupported(format!("rhapsody-pcsd on {node} is older")),
        Err(error) => Reading::Failed(format!("rhapsody-pcsd on {node} gives no answer: {error}")),
    }
}

/// A node that does not answer has none, because a node that is half dead must still be drained. A node reboots only
/// itself, so it always answers before that.
pub async fn inhibitors(ctx: &Ctx, node: &str) -> Inhibitors {
    ask(ctx, node, Request::Inhibitors).await.unwrap_or(Ok(Vec::new()))
}

/// The time on each of the nodes that answer.
pub async fn clocks(ctx: &Ctx, nodes: &[String]) -> Vec<i64> {
    let responses =
        on_nodes::run(ctx, nodes, expecting(CLUSTER_SURVEY_PART), Request::Clock, CLOCK_TIMEOUT).await;
    responses.into_iter().filter_map(|(_, time)| time.ok()).collect()
}

/// Has the node record the present runs of these primitives. Returns the ports of its services, or `None` if it has not.
pub async fn record_runs(
    ctx: &Ctx,
    node: &str,
    ids: &BTreeSet<String>,
    is_proof: bool,
) -> Option<BTreeMap<String, Vec<Listener>>> {
    let ports: Option<BTreeMap<String, Vec<Port>>> =
        ask(ctx, node, Request::RecordRuns { ids: ids.clone(), is_proof }).await.ok()?;
    let listener = |port: Port| Listener::new(port.is_tcp, port.address, port.number);
    Some(ports?.into_iter().map(|(id, ports)| (id, ports.into_iter().map(listener).collect())).collect())
}

/// Has the node record that a rehearsal of these primitives has failed there. Returns whether it has.
pub async fn record_failure(ctx: &Ctx, node: &str, ids: &BTreeSet<String>, reason: &str) -> bool {
    ask::<()>(ctx, node, Request::RecordFailure { ids: ids.clone(), reason: reason.to_owned() }).await.is_ok()
}

/// Has the node connect to each of the targets once.
pub async fn connect(ctx: &Ctx, node: &str, targets: Vec<SocketAddr>) -> Option<Vec<Answer>> {
    ask(ctx, node, Request::Connect(targets)).await.ok()
}

async fn ask<T: DeserializeOwned>(ctx: &Ctx, node: &str, request: Request) -> Result<T, PeerError> {
    let nodes = [node.to_owned()];
    let timeout = if matches!(request, Request::RecordRuns { .. }) { RECORD_TIMEOUT } else { NODE_TIMEOUT };
    let mut responses = on_nodes::run(ctx, &nodes, expecting(CLUSTER_SURVEY_PART), request, timeout).await;
    responses.pop().map_or_else(|| Err(PeerError::Unknown(node.to_owned())), |(_, response)| response)
}

fn is_older(error: &PeerError) -> bool {
    matches!(error, PeerError::Refused(text) if *text == messages::command_unknown(CLUSTER_SURVEY_PART.name).message)
}

/// Answers for this node. Programs and parameters come from the CIB, never from the request.
pub async fn answer(ctx: &Ctx, request: Json<Request>) -> Done<Json<Response>> {
    Ok(Json::from(match request.json {
        Request::Unknown(_) => return Err(ctx.stop(messages::command_unknown(CLUSTER_SURVEY_PART.name))),
        Request::Position { id, role } => Response::Position(own_position(ctx, &id, role).await?),
        Request::Inhibitors => Response::Inhibitors(own_inhibitors(ctx).await),
        Request::Clock => Response::Clock(now()),
        Request::RecordRuns { ids, is_proof } => {
            Response::RecordRuns(recorder::record_now(ctx, ids, is_proof).await?)
        }
        Request::RecordFailure { ids, reason } => {
            recorder::record_failure(ctx, ids, reason).await;
            Response::RecordFailure
        }
        Request::Connect(targets) => Response::Connect(clients::connect(ctx, targets).await?),
    }))
}

async fn own_position(ctx: &Ctx, id: &str, role: Role) -> Done<Reading> {
    let (cib, here) = (cib::whole(ctx).await?, own_name(&ctx.app).await);
    let candidates = simulate(ctx, move || Ok(rhapsody_readiness::discoverable(&cib, &here, now()))).await?;
    Ok(match candidates.iter().find(|candidate| candidate.id == id) {
        Some(instance) => replicas::read(&ctx.app, instance, role).await,
        None => Reading::Failed(format!("{id} is not configured for this node")),
    })
}

/// Before version 257, `systemctl reboot` lets root override these locks.
async fn own_inhibitors(ctx: &Ctx) -> Inhibitors {
    // logind keeps a file for each lock. Without one it is not asked, since it need not run at all.
    let has_locks = std::fs::read_dir(system::INHIBITORS).is_ok_and(|mut entries| entries.next().is_some());
    if !has_locks || !ctx.app.paths.is_system() {
        return Ok(Vec::new());
    }
    let mut command = Command::new("busctl");
    command.args(["--json=short", "call", "org.freedesktop.login1", "/org/freedesktop/login1"]);
    command.args(["org.freedesktop.login1.Manager", "ListInhibitors"]);
    let output = tool::run(&mut command, "", LOGIND_TIMEOUT).await.and_then(tool::Output::success);
    parse_inhibitors(&output.map_err(|error| error.to_string())?)
}

fn parse_inhibitors(reply: &str) -> Inhibitors {
    /// What is inhibited, by whom and why, the mode, the user's id and the process id.
    type Lock = (String, String, String, String, u32, u32);
    #[derive(Deserialize)]
    struct Reply {
        data: (Vec<Lock>,),
    }
    let reply: Reply = serde_json::from_str(reply).map_err(|error| format!("busctl: {error}"))?;
    let blocks_shutdown = |(what, _, _, mode, ..): &Lock| {
        what.split(':').any(|kind| kind == "shutdown") && mode.starts_with("block")
    };
    let describe = |(_, who, why, _, _, pid): Lock| {
        format!("{} (process {pid}: {})", who.escape_debug(), why.escape_debug())
    };
    Ok(reply.data.0.into_iter().filter(blocks_shutdown).map(describe).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lock_that_blocks_a_shutdown_counts() {
        let reply = r#"{"type":"a(ssssuu)","data":[[["shutdown","rhapsody","stop","delay",0,7],
            ["idle","player","film","block",1000,8],["shutdown:sleep","APT","it\ninstalls","block",0,9]]]}"#;
        assert_eq!(parse_inhibitors(reply).unwrap(), [r"APT (process 9: it\ninstalls)"]);
        for length in 0..reply.len() {
            assert!(parse_inhibitors(&reply[..length]).is_err());
        }
    }
}

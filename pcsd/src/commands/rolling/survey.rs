//! What planned work asks of a node beyond the CIB: the position of a replica, its inhibitors, its clock, the record of
//! a run, its processes, and what a client would find. `create-service` asks for the findings about its unit,
//! and a guard for the harms of new units and disks.

use super::{clients, now, own_name};
use crate::commands::calls::{CLUSTER_SURVEY_PART, Json, expecting};
use crate::commands::guards::disks::{self, Disks};
use crate::commands::replicas::{self, Comparison, LAG_MAX, Reading, Role};
use crate::commands::resource::simulate;
use crate::commands::{cib, units};
use crate::detectors::spares::census;
use crate::detectors::spares::recorder;
use crate::peers::PeerError;
use crate::run::{Ctx, Done, on_nodes};
use rhapsody_inspect::containers::harms::Harms;
use rhapsody_inspect::spares::usage::Port;
use rhapsody_procedures::runner::Inhibitors;
use rhapsody_procedures::{Answer, Listener, Sighting};
use rhapsody_reports::conditions::Condition;
use rhapsody_reports::messages;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

/// It is longer than a node's own limit for a query.
const NODE_TIMEOUT: Duration = Duration::from_secs(12);
/// The same for reading the files of services.
const RECORD_TIMEOUT: Duration = Duration::from_secs(20);
const CLOCK_TIMEOUT: Duration = Duration::from_secs(3);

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
    Processes(BTreeSet<String>),
    UnitWarnings(String),
    ContainerHarms(Vec<units::containers::NewUnit>),
    Disks(BTreeSet<String>),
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
    Processes(Vec<Sighting>),
    UnitWarnings(Vec<Condition>),
    ContainerHarms(Harms),
    Disks(Result<Disks, String>),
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

/// The processes of these units on the node, and its containers.
pub async fn processes(ctx: &Ctx, node: &str, ids: &BTreeSet<String>) -> Option<Vec<Sighting>> {
    ask(ctx, node, Request::Processes(ids.clone())).await.ok()
}

async fn ask<T: DeserializeOwned>(ctx: &Ctx, node: &str, request: Request) -> Result<T, PeerError> {
    let nodes = [node.to_owned()];
    let timeout = if matches!(request, Request::RecordRuns { .. } | Request::Processes(_)) {
        RECORD_TIMEOUT
    } else {
        NODE_TIMEOUT
    };
    let mut responses = on_nodes::run(ctx, &nodes, expecting(CLUSTER_SURVEY_PART), request, timeout).await;
    responses.pop().map_or_else(|| Err(PeerError::Unknown(node.to_owned())), |(_, response)| response)
}

/// Answers for this node. Programs and parameters come from the CIB, never from the request.
pub async fn answer(ctx: &Ctx, request: Json<Request>) -> Done<Json<Response>> {
    Ok(Json::from(match request.json {
        Request::Unknown(_) => return Err(ctx.stop(messages::command_unknown(CLUSTER_SURVEY_PART.name))),
        Request::Position { id, role } => Response::Position(own_position(ctx, &id, role).await?),
        Request::Inhibitors => Response::Inhibitors(super::inhibitors::read(&ctx.app.paths).await),
        Request::Clock => Response::Clock(now()),
        Request::RecordRuns { ids, is_proof } => {
            Response::RecordRuns(recorder::record_now(ctx, ids, is_proof).await?)
        }
        Request::RecordFailure { ids, reason } => {
            recorder::record_failure(ctx, ids, reason).await;
            Response::RecordFailure
        }
        Request::Connect(targets) => Response::Connect(clients::connect(ctx, targets).await?),
        Request::Processes(ids) => Response::Processes(census::take(ctx, ids).await?),
        Request::ContainerHarms(added) => {
            Response::ContainerHarms(units::containers::examine_locally(ctx, added).await?)
        }
        Request::Disks(names) => {
            let paths = ctx.app.paths.clone();
            let examined = tokio::task::spawn_blocking(move || disks::examine(&paths, names)).await;
            Response::Disks(examined.unwrap_or_else(|error| Err(error.to_string())))
        }
        Request::UnitWarnings(id) => Response::UnitWarnings(units::warnings::find_locally(ctx, id).await?),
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

//! The tasks of an engine switch, and how they are sent to the nodes. [`super::node`] performs them.

use super::state::{Finished, State};
use crate::commands::access::hosts::unreachable_report;
use crate::commands::calls::{ENGINE_SWITCH_PART, expecting};
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_engine::EngineKind;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;

const TASK_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Returns [`Facts`].
    Describe,
    /// Returns the reasons why this engine could not run this CIB here.
    Check(EngineKind, String),
    /// Stores the state of the switch, and sets the guard for its step.
    Record(Option<State>),
    /// Stops the engine, which leaves the resources running. Returns [`super::last_status::LastStatus`].
    Stop,
    /// Stops the membership layer, once the engine has stopped on all nodes.
    StopMembership,
    /// Returns the stored configurations of both engines, except those from before the switch.
    Stored,
    /// Gives the saved configuration and the systemd units to the new engine.
    Install,
    /// Starts the engine.
    Start,
    /// Makes the engine start at boot.
    Enable,
    /// Records the end of the switch, and removes the guard.
    Finish(Finished),
    /// Completes the switch to this engine on a node that missed its end.
    CatchUp(EngineKind, Finished),
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    pub task: Task,
}

#[derive(Serialize)]
#[serde(untagged)]
pub enum Response {
    Facts(Box<Facts>),
    Obstacles(Vec<String>),
    Stopped(super::last_status::LastStatus),
    Stored(Vec<String>),
    Done,
}

/// A node's description of itself, from which a switch is planned or continued.
#[derive(Serialize, Deserialize)]
pub struct Facts {
    pub engine: EngineKind,
    /// True if the cluster starts at boot.
    pub enabled: bool,
    /// True if the machine has booted since a switch last saved the cluster's state.
    pub has_rebooted: bool,
    pub corosync_conf: String,
    /// The switch that is in progress according to this node.
    pub state: Option<State>,
    pub finished: Finished,
    /// The digest of the configuration that the other engine has stored.
    pub leftover: Option<String>,
}

/// Sends a task to the nodes, and returns each node's result.
pub async fn send<T: DeserializeOwned>(ctx: &Ctx, nodes: &[String], task: Task) -> peers::Responses<T> {
    let default_timeout = if matches!(task, Task::Describe) { peers::REQUEST_TIMEOUT } else { TASK_TIMEOUT };
    let timeout = ctx.request_timeout(default_timeout);
    peers::call_all(&ctx.app, nodes, expecting(ENGINE_SWITCH_PART), &Request { task }, &ctx.user, timeout)
        .await
}

/// Runs a task on all these nodes at once. It fails, naming them, if any of them does.
pub async fn run_on<T: DeserializeOwned>(ctx: &Ctx, nodes: &[String], task: Task) -> Done<Vec<(String, T)>> {
    let mut results = Vec::new();
    let mut outcome = Ok(());
    for (node, response) in send(ctx, nodes, task).await {
        match response {
            Ok(result) => results.push((node, result)),
            Err(error) => outcome = Err(ctx.fail(unreachable_report(&node, ENGINE_SWITCH_PART.name, &error))),
        }
    }
    outcome.map(|()| results)
}

/// The nodes that take part in a switch.
pub fn participants(ctx: &Ctx, state: &State) -> Done<Vec<String>> {
    Ok(ctx.nodes()?.into_iter().filter(|node| !state.left_out.contains(node)).collect())
}

/// Runs a task without a result on all [`participants`].
pub async fn everywhere(ctx: &Ctx, state: &State, task: Task) -> Done {
    run_on::<()>(ctx, &participants(ctx, state)?, task).await.map(drop)
}

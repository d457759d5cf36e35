//! `?async=true` and `/v1/tasks`, on the store that `/api/v2` uses.
//!
//! A task stays in the pcsd that started it. Other nodes reach it through that node's `/api/v2`, which serves only
//! its own tasks.

use super::conditions::Conditions;
use super::dispatch::{Call, HandlerResult};
use super::execute::Outcome;
use super::problem::Problem;
use crate::http;
use crate::local::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::Sink;
use axum::http::header;
use axum::response::IntoResponse;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rhapsody_reports::task::{Command, TaskFinish, TaskResult};
use rhapsody_reports::{Report, messages};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// How long a finished task is retained, for clients that poll rarely.
const RETENTION: Duration = Duration::from_secs(3600);
/// The timeout for other nodes. One that is off delays the response only if no node has the task.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which `?wait` polls another node.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Serialize, JsonSchema)]
pub struct Task {
    id: String,
    command: String,
    state: TaskProgress,
    /// The reports so far.
    reports: Vec<Report>,
    /// The response that the request would have had, if it succeeded.
    outcome: Option<Outcome>,
    /// The response that the request would have had, if it failed.
    problem: Option<Problem>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum TaskProgress {
    Running,
    Succeeded,
    Failed,
    Cancelled,
}

/// The pcsd that has a task.
enum Owner {
    Local,
    /// The pcsd on the node of this name.
    Peer(String),
}

/// Runs `work` as a task, and returns its id.
pub fn start(
    call: &Call,
    command: &str,
    sink: Sink,
    work: impl Future<Output = Result<Outcome, Problem>> + Send + 'static,
) -> Result<String, Problem> {
    let work = Box::pin(async {
        match work.await {
            Ok(outcome) => (TaskFinish::Success, json!(outcome).to_string().into()),
            Err(problem) => (TaskFinish::Fail, json!(problem).to_string().into()),
        }
    });
    let command =
        Command { command_name: command.to_owned(), params: Value::Null, options: Default::default() };
    let id = call.app.tasks.spawn(&call.user, command, sink, RETENTION, work);
    id.ok_or_else(|| Problem::refused(429, "too many tasks are running; try again later"))
}

/// Responds with 202 and the task, which may be on any node.
pub async fn accepted(call: &Call, id: String) -> HandlerResult {
    let location = format!("/v1/tasks/{id}");
    let (_, task) = find(&Call { id, ..call.clone() }).await?;
    Ok(([(header::LOCATION, location)], call.json(202, &Task::from(task))).into_response())
}

impl From<TaskResult> for Task {
    fn from(task: TaskResult) -> Task {
        Task {
            id: task.task_ident,
            command: task.command.command_name,
            state: match task.task_finish_type {
                TaskFinish::Unfinished => TaskProgress::Running,
                TaskFinish::Success => TaskProgress::Succeeded,
                TaskFinish::Fail | TaskFinish::UnhandledException => TaskProgress::Failed,
                TaskFinish::Kill => TaskProgress::Cancelled,
            },
            reports: task.reports,
            outcome: Outcome::deserialize(&task.result).ok(),
            problem: Problem::deserialize(&task.result).ok(),
        }
    }
}

/// Lists the user's tasks without their outcomes, each of which may hold a whole CIB.
pub async fn list(call: Call) -> HandlerResult {
    let tasks = &call.app.tasks;
    let results = tasks.ids_of(&call.user).into_iter().filter_map(|id| tasks.result(&call.user, &id));
    Ok(call.json(200, &results.map(|task| Task { outcome: None, ..task.into() }).collect::<Vec<_>>()))
}

/// Shows a task, after waiting for its end if the query has `wait`.
pub async fn get(call: Call) -> HandlerResult {
    let deadline = Instant::now() + Duration::from_secs(call.query.wait_s().unwrap_or(0));
    let (owner, mut task) = find(&call).await?;
    while task.task_finish_type == TaskFinish::Unfinished && Instant::now() < deadline {
        match owner {
            Owner::Peer(_) => tokio::time::sleep(POLL_INTERVAL).await,
            Owner::Local => {
                let ended = call.app.tasks.ended(&call.user, &call.id);
                let _ = tokio::time::timeout_at(deadline.into(), ended).await;
            }
        }
        task = read(&call, &owner).await?;
    }
    Ok(call.json(200, &Task::from(task)))
}

pub async fn cancel(call: Call) -> HandlerResult {
    let (owner, _) = find(&call).await?;
    Conditions::from_headers(&call.headers).check_untagged_write()?;
    match &owner {
        Owner::Peer(node) => {
            kill_on_peer(&call, node).await.map_err(|error| peer_problem(&call, node, &error))?
        }
        Owner::Local => {
            call.app.tasks.kill(&call.user, &call.id);
        }
    }
    Ok(call.json(200, &Task::from(read(&call, &owner).await?)))
}

/// Finds the task that the path names, on this node or another.
async fn find(call: &Call) -> Result<(Owner, TaskResult), Problem> {
    if let Some(task) = call.app.tasks.result(&call.user, &call.id) {
        return Ok((Owner::Local, task));
    }
    // Only a UUID can be a task's id. Other text must not become a part of a URL.
    if !uuid::Uuid::try_parse(&call.id).is_ok_and(|id| id.to_string() == call.id) {
        return Err(not_found(call));
    }
    find_on_peers(call).await
}

/// Asks all other nodes at once, and returns as soon as one has the task.
async fn find_on_peers(call: &Call) -> Result<(Owner, TaskResult), Problem> {
    let mut responses = FuturesUnordered::new();
    for node in cluster_files::other_names(&call.app) {
        responses.push(async move { (read_from_peer(call, &node).await, node) });
    }
    let mut unreachable = Vec::new();
    while let Some((response, node)) = responses.next().await {
        match response {
            Ok(task) => return Ok((Owner::Peer(node), task)),
            Err(PeerError::UnexpectedStatus(404)) => {}
            Err(_) => unreachable.push(node),
        }
    }
    let mut problem = not_found(call);
    if !unreachable.is_empty() {
        unreachable.sort();
        problem.detail += &format!("; it may be on a node that did not answer: {}", unreachable.join(", "));
    }
    Err(problem)
}

async fn read(call: &Call, owner: &Owner) -> Result<TaskResult, Problem> {
    match owner {
        Owner::Peer(node) => {
            read_from_peer(call, node).await.map_err(|error| peer_problem(call, node, &error))
        }
        Owner::Local => call.app.tasks.result(&call.user, &call.id).ok_or_else(|| not_found(call)),
    }
}

async fn read_from_peer(call: &Call, node: &str) -> Result<TaskResult, PeerError> {
    let request = PeerRequest::get(&format!("api/v2/task/result?task_ident={}", call.id), &call.user);
    let text = send_to(call, node, request).await?;
    serde_json::from_str(&text).map_err(|error| PeerError::Refused(format!("unrecognized response: {error}")))
}

async fn kill_on_peer(call: &Call, node: &str) -> Result<(), PeerError> {
    // A request with a body is sent as a POST.
    let request = PeerRequest {
        form: Some(json!({"task_ident": call.id}).to_string()),
        content_type: http::JSON,
        ..PeerRequest::get("api/v2/task/kill", &call.user)
    };
    send_to(call, node, request).await.map(drop)
}

async fn send_to(call: &Call, node: &str, request: PeerRequest) -> Result<String, PeerError> {
    let mut responses =
        peers::send_all(&call.app, &[node.to_owned()], &request.with_timeout(PEER_TIMEOUT)).await;
    responses.pop().map_or_else(|| Err(PeerError::Unknown(node.to_owned())), |(_, response)| response)
}

fn not_found(call: &Call) -> Problem {
    Problem::new(404, messages::id_not_found_of_kind("task", &call.id))
}

fn peer_problem(call: &Call, node: &str, error: &PeerError) -> Problem {
    if *error == PeerError::UnexpectedStatus(404) {
        return not_found(call);
    }
    let problem = Problem::new(424, error.message("task"));
    Problem { detail: format!("{node}: {}", problem.detail), ..problem }
}

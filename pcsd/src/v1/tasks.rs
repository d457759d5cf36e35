//! `?async=true` and `/v1/tasks`, on the store that `/api/v2` uses.

use super::dispatch::{Answer, Call};
use super::execute::Outcome;
use super::problem::Problem;
use crate::commands::Sink;
use axum::http::header;
use axum::response::IntoResponse;
use rhapsody_api::task::{Command, TaskFinish};
use rhapsody_api::{Report, messages};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// For clients that poll rarely.
const KEPT: Duration = Duration::from_secs(3600);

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

pub fn start(
    call: &Call,
    command: &str,
    sink: Sink,
    work: impl Future<Output = Result<Outcome, Problem>> + Send + 'static,
) -> Answer {
    let work = Box::pin(async {
        match work.await {
            Ok(outcome) => (TaskFinish::Success, json!(outcome).to_string().into()),
            Err(problem) => (TaskFinish::Fail, json!(problem).to_string().into()),
        }
    });
    let command =
        Command { command_name: command.to_owned(), params: Value::Null, options: Default::default() };
    let id = call.app.tasks.spawn(&call.user, command, sink, KEPT, work);
    let id = id.ok_or_else(|| Problem::refused(429, "too many tasks are running; try again later"))?;
    Ok(([(header::LOCATION, format!("/v1/tasks/{id}"))], call.json(202, &find(call, &id)?)).into_response())
}

fn find(call: &Call, id: &str) -> Result<Task, Problem> {
    let task = call.app.tasks.result(&call.user, id);
    let task = task.ok_or_else(|| Problem::new(404, messages::id_not_found_of_kind("task", id)))?;
    Ok(Task {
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
    })
}

/// Without the outcomes, each of which may hold a whole CIB.
pub async fn list(call: Call) -> Answer {
    let tasks = call.app.tasks.of_user(&call.user).into_iter().filter_map(|id| find(&call, &id).ok());
    Ok(call.json(200, &tasks.map(|task| Task { outcome: None, ..task }).collect::<Vec<_>>()))
}

pub async fn get(call: Call) -> Answer {
    if let Some(seconds) = call.query.wait() {
        let _ =
            tokio::time::timeout(Duration::from_secs(seconds), call.app.tasks.ended(&call.user, &call.id))
                .await;
    }
    Ok(call.json(200, &find(&call, &call.id)?))
}

pub async fn cancel(call: Call) -> Answer {
    call.app.tasks.kill(&call.user, &call.id);
    get(call).await
}

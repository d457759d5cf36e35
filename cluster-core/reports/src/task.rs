//! The envelope of `POST /api/v2/task/run`: pcs's names and shapes.

use crate::Report;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A command with its parameters.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Command {
    /// pcs's library command (`resource.create`) or ours (`rhapsody.NOUN.VERB`).
    pub command_name: String,
    /// The command's parameters, as a JSON object.
    pub params: Value,
    pub options: CommandOptions,
}

/// Options that apply to every command.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandOptions {
    /// Seconds to wait for another node.
    #[serde(default)]
    pub request_timeout: Option<u64>,
    /// The user on whose behalf the command runs.
    #[serde(default)]
    pub effective_username: Option<String>,
    /// The groups of that user.
    #[serde(default)]
    pub effective_groups: Option<Vec<String>>,
}

/// The progress of a task. `Executed` means that it is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum TaskState {
    Created,
    Queued,
    Executed,
    Finished,
}

/// How a task has ended. After `Fail`, its reports have the reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum TaskFinish {
    Unfinished,
    UnhandledException,
    Fail,
    Success,
    Kill,
}

/// The state of a task, with the reports and the result of its command.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TaskResult {
    /// The id of the task.
    pub task_ident: String,
    pub command: Command,
    pub reports: Vec<Report>,
    pub state: TaskState,
    pub task_finish_type: TaskFinish,
    /// Why the task was killed, such as `USER` or `COMPLETION_TIMEOUT`.
    pub kill_reason: Option<String>,
    /// The command's return value, or null.
    pub result: Value,
}

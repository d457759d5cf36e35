//! The dry run of a command.

use rhapsody_reports::Report;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Predicts the effect of a command without running it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// The name of a command that has a dry run.
    pub command: String,
    /// The request of that command.
    #[serde(default)]
    pub params: Map<String, Value>,
}

/// The predicted effect of a command.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Preview {
    /// The change of the configuration, as lines that begin with `+`, `-` or a space.
    pub diff: Vec<String>,
    /// The actions that the cluster would take, such as `Move vip ( n1 -> n2 )`.
    pub actions: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
// Each route describes its own outcome, with the type of its result.
#[schemars(rename = "TaskOutcome")]
pub struct Outcome {
    /// Something was changed, or in a dry run would be.
    pub changed: bool,
    /// The version of the configuration afterwards, if the command works on it.
    pub version: Option<String>,
    /// Set in a dry run.
    pub preview: Option<Preview>,
    /// As in the response of the route that started the task.
    pub result: Value,
    pub reports: Vec<Report>,
}

impl Outcome {
    pub fn new(changed: bool, version: Option<String>, preview: Option<Preview>, result: Value) -> Outcome {
        Outcome { changed, version, preview, result, reports: Vec::new() }
    }

    pub fn with_reports(self, reports: Vec<Report>) -> Outcome {
        Outcome { reports, ..self }
    }
}

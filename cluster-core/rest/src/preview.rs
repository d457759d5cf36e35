//! The dry run of a command.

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

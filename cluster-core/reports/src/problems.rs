//! One entry in the list of what is wrong now.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How urgent a problem is. The worst comes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Urgency {
    /// A service is down, data are in danger, or the cluster cannot act.
    Critical,
    #[default]
    Warning,
}

/// One cause, with its consequences and its remedy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
// `Problem` is the schema of the API's errors.
#[schemars(rename = "ClusterProblem")]
pub struct Problem {
    /// A report code, such as `RESOURCE_FAILS`.
    pub code: String,
    pub severity: Urgency,
    pub text: String,
    pub evidence: Vec<String>,
    pub consequences: Vec<String>,
    /// The command that shows more. It changes nothing.
    pub command: String,
    /// The remedies, for a person to judge. Each begins with its condition, and the safest comes first.
    pub advice: Vec<String>,
    /// The nodes of the cause.
    pub nodes: Vec<String>,
    /// The resources of the cause.
    pub resources: Vec<String>,
    /// The primitives that it keeps from running, or from being promoted.
    pub down: Vec<String>,
}

//! Requests for resource commands that need more than one change of the CIB.

use crate::wait::Wait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cleanup {
    #[serde(default)]
    pub resource: Option<String>,
    #[serde(default)]
    pub node: Option<String>,
    #[serde(default)]
    pub operation: Option<String>,
    #[serde(default)]
    pub interval: Option<String>,
    #[serde(default)]
    pub strict: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Refresh {
    #[serde(default)]
    pub resource: Option<String>,
    #[serde(default)]
    pub node: Option<String>,
    #[serde(default)]
    pub strict: bool,
}

/// The result of a cleanup or refresh, as the text of its report.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Cleaned {
    pub text: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Move {
    pub resource_id: String,
    #[serde(default)]
    pub node: Option<String>,
    /// The older name of `promoted`.
    #[serde(default, alias = "promoted")]
    pub master: bool,
    /// In seconds; 0 waits as long as it takes.
    #[serde(default)]
    pub wait_timeout: u64,
    /// Fail if any other resource would be affected.
    #[serde(default)]
    pub strict: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Relocate {
    /// Empty: all.
    #[serde(default)]
    pub resource_ids: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Removed {
    pub ids: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restart {
    pub resource_id: String,
    #[serde(default)]
    pub node: Option<String>,
    /// Seconds, or text with a unit.
    #[serde(default)]
    pub timeout: Option<Value>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Disable {
    pub resource_or_tag_ids: Vec<String>,
    /// Also refuse if another resource would move.
    pub strict: bool,
    #[serde(default)]
    pub wait: Wait,
}

/// The predicted effect of disabling resources.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Simulated {
    pub plaintext_simulated_status: String,
    pub other_affected_resource_list: Vec<String>,
}

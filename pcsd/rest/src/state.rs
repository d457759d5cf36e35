//! Requests for the state of the running cluster.

use rhapsody_api::core::{Quorum, Request};
use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

pub use rhapsody_api::engine::Members;

/// Requests the cluster's status.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatusOf {
    /// Include all details, as `status --full` does.
    #[serde(default)]
    pub full: bool,
    /// Leave out resources that are not running.
    #[serde(default)]
    pub hide_inactive: bool,
}

/// Requests the status as text, with pcs's parameter names.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Plaintext {
    #[serde(default)]
    pub hide_inactive_resources: bool,
    #[serde(default)]
    pub verbose: bool,
}

/// Sets the expected votes of the running cluster.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Votes {
    pub votes: u32,
}

/// The state of quorum, as text and as data.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct QuorumStatus {
    /// The text in the format of corosync-quorumtool.
    pub text: String,
    pub quorum: Quorum,
}

/// The status as text and as data. pcsd writes a `rhapsody_status::Status` as `S`. The default `S` skips parsing it,
/// for callers that need only the text.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(bound = "")]
pub struct Shown<S = IgnoredAny> {
    pub text: String,
    #[schemars(with = "serde_json::Value")]
    pub status: S,
}

/// Requests the CIB as XML.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CibOf {
    /// The section to return, such as `resources`. The default is the whole CIB.
    #[serde(default)]
    pub scope: Option<String>,
}

/// A request for the core socket, relayed for a user other than root.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Asked {
    pub request: Request,
}

impl Default for Asked {
    fn default() -> Self {
        Asked { request: Request::Version }
    }
}

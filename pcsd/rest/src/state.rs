//! Requests for the state of the running cluster.

use rhapsody_api::core::{Quorum, Request};
use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

pub use rhapsody_api::engine::Members;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatusOf {
    #[serde(default)]
    pub full: bool,
    #[serde(default)]
    pub hide_inactive: bool,
}

/// pcs's name and parameters for the text.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Plaintext {
    #[serde(default)]
    pub hide_inactive_resources: bool,
    #[serde(default)]
    pub verbose: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Votes {
    pub votes: u32,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct QuorumStatus {
    /// As corosync-quorumtool writes it.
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

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CibOf {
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

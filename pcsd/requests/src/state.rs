//! The requests and responses of the commands that read the status, the CIB and the quorum of the running cluster, and
//! of the commands that set its expected votes and relay requests to its engine.
//!
//! The OpenAPI document has the names of these types. Each is documented with the command that uses it.

use rhapsody_reports::core::{Quorum, Request};
use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

/// The response of `rhapsody.core.members`.
pub use rhapsody_reports::engine::Members;

/// The request of `rhapsody.status` and `rhapsody.dr.status`: how much of the status to return.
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

/// The response of `rhapsody.status`: the cluster's status as text and as data.
// `S` is the type of the data, which keeps this crate independent of `rhapsody_status`. pcsd serializes a
// `rhapsody_status::Status`. A client chooses `serde_json::Value` to read it, or the default to skip it.
#[derive(Serialize, Deserialize, JsonSchema)]
// The schema is the same for every `S`, so `S` need not implement `JsonSchema`.
#[schemars(bound = "")]
pub struct Shown<S = IgnoredAny> {
    /// The status as the command `status` prints it.
    pub text: String,
    /// The same status as a JSON object.
    #[schemars(with = "serde_json::Value")]
    pub status: S,
}

/// The request of pcs's `status.full_cluster_status_plaintext`, which returns only the text of the status.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Plaintext {
    /// Leave out resources that are not running.
    #[serde(default)]
    pub hide_inactive_resources: bool,
    /// Include all details, as `status --full` does.
    #[serde(default)]
    pub verbose: bool,
}

/// The request of `rhapsody.cluster.cib`, which returns the CIB as XML.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CibOf {
    /// The section to return, such as `resources`. The default is the whole CIB.
    #[serde(default)]
    pub scope: Option<String>,
}

/// The response of `rhapsody.quorum.status`: the state of quorum, as text and as data.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct QuorumStatus {
    /// The text in the format of corosync-quorumtool.
    pub text: String,
    pub quorum: Quorum,
}

/// The request of `rhapsody.quorum.expected_votes`, which sets the expected votes of the running cluster.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Votes {
    /// The new number of expected votes, from which the quorum is computed.
    pub votes: u32,
}

/// The request of `rhapsody.core.request`, with which a low-level tool reaches the engine for a user other than root.
/// pcsd checks the user's permission for `request`, and then relays it.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Asked {
    pub request: Request,
}

// The table of commands needs a default of every request type, to list its fields. `Request` has none, so this uses a
// variant that changes nothing.
impl Default for Asked {
    fn default() -> Self {
        Asked { request: Request::Version }
    }
}

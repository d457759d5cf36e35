//! `cluster check`.

pub use rhapsody_api::readiness::{Evidence, NodeEvidence, Readiness};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Check {
    /// What fails together. Empty: each single failure.
    pub fail: Vec<String>,
    /// Probe the nodes first, if the user may change the cluster. Otherwise the last results are used.
    pub probe: bool,
    /// In a large cluster, an answer from before the latest changes will do.
    pub cached: bool,
}

/// What each failure would do to the services, with the verdict.
#[derive(Serialize, Deserialize, JsonSchema)]
// Generated clients name their class after the schema.
#[schemars(rename = "Readiness")]
#[non_exhaustive]
pub struct ReadinessAnswer {
    #[serde(flatten)]
    pub readiness: Readiness,
    /// `ready`, `not_proven` or `not_ready`. `ready` is true for the first two.
    pub verdict: String,
    /// What keeps the cluster from being proven.
    pub unknown: Vec<String>,
}

impl ReadinessAnswer {
    pub fn new(readiness: &Readiness, verdict: &str, unknown: Vec<&String>) -> ReadinessAnswer {
        let unknown = unknown.into_iter().cloned().collect();
        ReadinessAnswer { readiness: readiness.clone(), verdict: verdict.to_owned(), unknown }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckChange {
    /// The CIB as it would be, with its status.
    pub cib: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Share {
    pub evidence: Evidence,
}

/// What the pcsd of one node tells another about the comparison of spares. Its form is pcsd's own.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Document {
    pub json: serde_json::Value,
}

impl Document {
    pub fn new(json: serde_json::Value) -> Document {
        Document { json }
    }
}

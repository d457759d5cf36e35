//! The requests and responses of `cluster check`.

use rhapsody_ops::Call;
use rhapsody_reports::problems::Problem;
pub use rhapsody_reports::readiness::{Evidence, NodeEvidence, Readiness};
use rhapsody_reports::tested::{Checked, FencingRecord, Tested};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// [`CLUSTER_CHECK`](crate::CLUSTER_CHECK), with the field that its declared result lacks.
pub const CHECK_WITH_FACTS: Call<Check, Checked> = Call::new(crate::CLUSTER_CHECK.name);

/// Predicts whether the cluster's services survive failures.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Check {
    /// The failures to simulate together. If empty, each possible failure is simulated alone.
    pub fail: Vec<String>,
    /// Probe the nodes first, if the user may change the cluster. Otherwise the last results are used.
    pub probe: bool,
    /// In a large cluster, accept a result from before the latest changes.
    pub cached: bool,
}

/// The effect of each failure on the services, with the verdict.
#[derive(Serialize, Deserialize, JsonSchema)]
// Generated clients name their class after the schema.
#[schemars(rename = "Readiness")]
pub struct ReadinessAnswer {
    #[serde(flatten)]
    pub readiness: Readiness,
    /// `ready`, `not_proven` or `not_ready`. The field `ready` is true for the first two.
    pub verdict: String,
    /// The open questions because of which readiness is not proven.
    pub unknown: Vec<String>,
    /// What has really been tested, and when. It is null until the nodes have been probed.
    tested: Option<Tested>,
    /// Whether a resource's failure was predicted without the unrelated resources. Its placement may then differ.
    #[serde(default)]
    simplified: bool,
    /// What is wrong now, the worst first. It is absent if nothing is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    problems: Vec<Problem>,
}

impl ReadinessAnswer {
    /// Copies the result of a check, and adds its open questions and the verdict that `rhapsody_readiness` derives.
    pub fn new(checked: &Checked, verdict: &str) -> ReadinessAnswer {
        ReadinessAnswer {
            readiness: checked.readiness.clone(),
            verdict: verdict.to_owned(),
            unknown: checked.conditions.unknowns().map(|it| it.to_assumption()).collect(),
            tested: checked.tested.clone(),
            simplified: checked.simplified,
            problems: checked.problems.clone(),
        }
    }
}

/// Checks how a proposed configuration would affect the cluster's readiness.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckChange {
    /// The CIB as it would be, with its status.
    pub cib: String,
}

/// One node's record of past fencings.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct NodeFencings {
    pub record: FencingRecord,
    /// It changes with each boot of the node.
    pub boot: Option<String>,
    /// The age of that boot.
    pub uptime_ms: Option<u64>,
}

/// The request or response of an internal command between two nodes, as JSON in a format that is private to pcsd.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Document {
    pub json: serde_json::Value,
}

impl Document {
    pub fn new(json: serde_json::Value) -> Document {
        Document { json }
    }
}

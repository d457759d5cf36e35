//! Requests that show and switch the engine that runs the cluster.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use rhapsody_reports::engine::EngineKind;

/// The engine that runs the cluster.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EngineInfo {
    pub engine: EngineKind,
    /// The target of a switch that has begun and is not finished.
    pub switching_to: Option<EngineKind>,
}

/// Switches the cluster to another engine.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EngineSwitch {
    pub engine: EngineKind,
    /// Only check whether the switch is possible.
    #[serde(default)]
    pub dry_run: bool,
    /// Return after one step. Repeating the request performs the next step.
    #[serde(default)]
    pub one_step: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The state of an engine switch after a request.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SwitchProgress {
    /// Whether all steps are complete.
    pub finished: bool,
}

/// An internal request to one node to perform its share of a step of an engine switch.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchPart {
    /// The work for the node, in a format that is private to pcsd.
    pub task: serde_json::Value,
}

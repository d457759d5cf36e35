//! Requests that show and switch the engine that runs the cluster.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use rhapsody_api::engine::EngineKind;

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EngineInfo {
    pub engine: EngineKind,
    /// The target of a switch that has begun and is not finished.
    pub switching_to: Option<EngineKind>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EngineSwitch {
    pub engine: EngineKind,
    /// Only check whether the switch is possible.
    #[serde(default)]
    pub dry_run: bool,
    /// Return after the next step; the same request takes the one after it.
    #[serde(default)]
    pub one_step: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SwitchProgress {
    pub finished: bool,
}

/// Between nodes: one node's part of a step. Its format is private to pcsd.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchPart {
    pub task: serde_json::Value,
}

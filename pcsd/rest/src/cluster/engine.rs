//! Which engine runs the cluster.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EngineKind {
    /// Rhapsody's own core.
    #[default]
    Embedded,
    /// Corosync and Pacemaker.
    Pacemaker,
}

impl fmt::Display for EngineKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            EngineKind::Embedded => "embedded",
            EngineKind::Pacemaker => "pacemaker",
        })
    }
}

impl FromStr for EngineKind {
    type Err = String;

    fn from_str(name: &str) -> Result<EngineKind, String> {
        match name {
            "embedded" => Ok(EngineKind::Embedded),
            "pacemaker" => Ok(EngineKind::Pacemaker),
            _ => Err(format!("'{name}' is not an engine, use 'embedded' or 'pacemaker'")),
        }
    }
}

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

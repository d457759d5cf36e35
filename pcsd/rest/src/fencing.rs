//! Fencing by hand, its history, and sbd.

use rhapsody_api::core::FenceAction;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Fence {
    pub node: String,
    #[serde(default)]
    pub action: Option<FenceAction>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Confirm {
    pub node: String,
    /// The asking is done where the user is.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CleanHistory {
    #[serde(default)]
    pub node: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForgetHistory {
    /// `None`: all targets.
    #[serde(default)]
    pub node: Option<String>,
    /// Milliseconds since 1970.
    pub until_ms: u64,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DisableSbd {
    #[serde(default)]
    pub ignore_offline_nodes: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// None where the node does not tell.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SbdState {
    pub installed: Option<bool>,
    pub enabled: Option<bool>,
    pub running: Option<bool>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnfenceScsi {
    pub node: String,
    pub original_devices: Vec<String>,
    pub updated_devices: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnfenceMpath {
    pub key: String,
    pub original_devices: Vec<String>,
    pub updated_devices: Vec<String>,
}

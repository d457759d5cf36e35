//! Health checks, the units behind resources, and alerts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct UnitFailuresOf {
    /// A resource, group or clone. Default: all.
    pub resource: Option<String>,
}

impl UnitFailuresOf {
    pub fn new(resource: Option<&str>) -> UnitFailuresOf {
        UnitFailuresOf { resource: resource.map(str::to_owned) }
    }
}

/// A failed operation of a systemd unit or of its check.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct UnitFailure {
    /// The resource whose operation failed.
    pub resource: String,
    pub node: String,
    pub unit: String,
    /// How the unit's process ended, such as `exited with status 1`.
    pub exit: Option<String>,
    pub summary: String,
    /// The unit's last lines before the failure. Empty for a user who may not change the cluster.
    pub log: Vec<String>,
    pub next_commands: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct AlertTest {
    /// Default: all alerts.
    pub alert_id: Option<String>,
}

impl AlertTest {
    pub fn new(alert_id: Option<&str>) -> AlertTest {
        AlertTest { alert_id: alert_id.map(str::to_owned) }
    }
}

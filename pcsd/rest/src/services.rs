//! Requests for the failures of systemd units, and for tests of alerts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The request of `rhapsody.resource.unit_failures`, which returns the failures of the systemd units of resources.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct UnitFailuresOf {
    /// A resource, group or clone. The default is all resources.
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
    /// The name of the systemd unit.
    pub unit: String,
    /// How the unit's process ended, such as `exited with status 1`.
    pub exit: Option<String>,
    /// A description of the failure for the user.
    pub summary: String,
    /// The unit's last log lines before the failure. Empty for a user who may not change the cluster.
    pub log: Vec<String>,
    /// Suggested commands to investigate or repair the failure.
    pub next_commands: Vec<String>,
}

/// Sends a test notification through alerts.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct AlertTest {
    /// The alert to test. The default is all alerts.
    pub alert_id: Option<String>,
}

impl AlertTest {
    pub fn new(alert_id: Option<&str>) -> AlertTest {
        AlertTest { alert_id: alert_id.map(str::to_owned) }
    }
}

//! Requests for manual fencing, fencing tests, the fencing history and sbd.

use rhapsody_api::core::FenceAction;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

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
    /// The client asks the user for confirmation; the server does not.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Test {
    /// `None`: all nodes.
    pub node: Option<String>,
    /// After the checks, reboot `node` by fencing and wait until it has rejoined.
    pub really: bool,
    /// How long to wait for that. Default: 600.
    pub wait_seconds: Option<u64>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TestedNode {
    pub node: String,
    pub can_be_fenced: bool,
    /// In the order in which they are tried.
    pub levels: Vec<TestedLevel>,
    /// With `really`: from the request until the fencing was confirmed.
    pub fenced_after_ms: Option<u64>,
    /// With `really`: from the request until the node had rejoined.
    pub rejoined_after_ms: Option<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct TestedLevel {
    /// All of its devices work.
    pub works: bool,
    pub devices: Vec<TestedDevice>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct TestedDevice {
    /// A stonith resource, or `watchdog`.
    pub device: String,
    pub works: bool,
    /// A human-readable description of the result.
    pub detail: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProbeDevices {
    /// The nodes to ask about, by device.
    pub targets: BTreeMap<String, Vec<String>>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Probed {
    pub probes: Vec<DeviceProbe>,
    /// Changes with each boot of the node.
    pub boot: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct DeviceProbe {
    pub device: String,
    pub target: String,
    /// The node that ran the agent.
    pub from: String,
    pub result: ProbeResult,
    pub elapsed_ms: u64,
    /// For an sbd device: the wait after a message, from the header of its disks.
    pub msgwait_s: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProbeResult {
    On,
    Off,
    /// The device answers, but has no `status` action.
    Reachable,
    /// The target is not among its machines.
    NotListed,
    Failed(String),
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

/// The state of sbd on a node. A field is `None` if the node did not report it.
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

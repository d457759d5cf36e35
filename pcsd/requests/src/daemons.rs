//! Requests for the daemons that run alongside the engine: the quorum device, its server (qnetd), and sbd.
//! Certificates are in base64.

use indexmap::IndexMap;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// An action on a system service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServiceAction {
    #[default]
    Start,
    Stop,
    Enable,
    Disable,
    Kill,
}

impl ServiceAction {
    /// Returns the verb and its past participle, for messages.
    pub fn words(self) -> (&'static str, &'static str) {
        match self {
            ServiceAction::Start => ("start", "started"),
            ServiceAction::Stop => ("stop", "stopped"),
            ServiceAction::Enable => ("enable", "enabled"),
            ServiceAction::Disable => ("disable", "disabled"),
            ServiceAction::Kill => ("kill", "killed"),
        }
    }
}

/// The state of a system service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceState {
    pub installed: bool,
    pub enabled: bool,
    pub running: bool,
}

/// Sets up the quorum device's server on this host, and optionally enables and starts it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SetupServer {
    /// Start the server when the host boots.
    pub enable: bool,
    /// Start the server now.
    pub start: bool,
}

/// Stops the quorum device's server on this host, and deletes its configuration.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DestroyServer {
    pub force_flags: ForceFlags,
}

/// Applies an action to the service of the quorum device's server.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ControlServer {
    pub action: ServiceAction,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Requests the status of the quorum device's server.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ServerStatus {
    pub verbose: bool,
    /// Show only the nodes of this cluster.
    pub cluster: Option<String>,
}

/// Requests the status of the quorum device on this node.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClientStatus {
    pub verbose: bool,
}

/// Asks the quorum device's server to sign a cluster's certificate request.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignRequest {
    /// PKCS#10 in DER.
    pub certificate_request: String,
    pub cluster_name: String,
}

/// Initializes this node's certificate store for the quorum device, with the CA certificate of its server.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetupClient {
    pub ca_certificate: String,
}

/// Imports the cluster's signed certificate and key for the quorum device.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportCertificate {
    /// PKCS#12 with an empty password.
    pub certificate: String,
}

/// Identifies the quorum device's certificate that is to be checked or set up on this node.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClientCertificate {
    /// The host of the quorum device's server.
    pub qnetd_host: String,
    pub cluster_name: String,
}

/// Configures and enables sbd on all nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EnableSbd {
    /// The watchdog device of nodes that `watchdog_dict` does not name. The default is `/dev/watchdog`.
    pub default_watchdog: Option<String>,
    /// The watchdog device, by node.
    pub watchdog_dict: IndexMap<String, String>,
    /// Variables of sbd's configuration file, such as `SBD_WATCHDOG_TIMEOUT`.
    pub sbd_options: IndexMap<String, String>,
    /// The shared disks of nodes that `node_device_dict` does not name.
    pub default_device_list: Option<Vec<String>>,
    /// The shared disks, by node.
    pub node_device_dict: Option<IndexMap<String, Vec<String>>>,
    /// Skip unreachable nodes, like the force flag `SKIP_OFFLINE_NODES`.
    pub ignore_offline_nodes: bool,
    /// Do not check the nodes' watchdog devices.
    pub no_watchdog_validation: bool,
    pub force_flags: ForceFlags,
}

/// Checks whether this node can run sbd with this watchdog and these disks.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CheckSbd {
    /// The path of the watchdog device to check.
    pub watchdog: Option<String>,
    /// The paths of the shared disks to check.
    pub device_list: Option<Vec<String>>,
}

/// The state of sbd's service, watchdog and disks on one node.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SbdCheck {
    pub sbd: ServiceState,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watchdog: Option<WatchdogCheck>,
    #[serde(default)]
    pub device_list: Vec<DiskCheck>,
}

/// The result of checking a watchdog device.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct WatchdogCheck {
    pub path: String,
    /// Whether the path exists.
    pub exist: bool,
    /// Whether the path is a watchdog device.
    #[serde(default)]
    pub is_supported: bool,
}

/// The result of checking a shared disk.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct DiskCheck {
    pub path: String,
    /// Whether the path exists.
    pub exist: bool,
    /// Whether the path is a block device.
    pub block_device: bool,
}

/// Replaces sbd's configuration file on this node.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SbdConfig {
    /// The text of `/etc/default/sbd`.
    pub config: String,
}

/// Parses the variables of sbd's configuration file. The last assignment of a variable counts.
pub fn sbd_settings(text: &str) -> BTreeMap<String, String> {
    rhapsody_watchdog::sysconfig::variables(text)
}

/// Returns the disks that `SBD_DEVICE` lists.
pub fn sbd_devices(settings: &BTreeMap<String, String>) -> Vec<String> {
    let text = settings.get("SBD_DEVICE").map(String::as_str).unwrap_or_default();
    rhapsody_watchdog::sysconfig::disks(text)
}

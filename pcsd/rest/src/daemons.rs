//! The daemons beside the engine: the quorum device and its server, and sbd. Certificates travel as base64.

use indexmap::IndexMap;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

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
    /// The verb and its participle.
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

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceState {
    pub installed: bool,
    pub enabled: bool,
    pub running: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SetupServer {
    pub enable: bool,
    pub start: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DestroyServer {
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ControlServer {
    pub action: ServiceAction,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ServerStatus {
    pub verbose: bool,
    /// Show only the nodes of this cluster.
    pub cluster: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClientStatus {
    pub verbose: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignRequest {
    /// PKCS#10 in DER.
    pub certificate_request: String,
    pub cluster_name: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetupClient {
    pub ca_certificate: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportCertificate {
    /// PKCS#12 with an empty password.
    pub certificate: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClientCertificate {
    pub qnetd_host: String,
    pub cluster_name: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EnableSbd {
    /// For nodes that `watchdog_dict` does not name. Default: `/dev/watchdog`.
    pub default_watchdog: Option<String>,
    pub watchdog_dict: IndexMap<String, String>,
    pub sbd_options: IndexMap<String, String>,
    /// For nodes that `node_device_dict` does not name.
    pub default_device_list: Option<Vec<String>>,
    pub node_device_dict: Option<IndexMap<String, Vec<String>>>,
    pub ignore_offline_nodes: bool,
    pub no_watchdog_validation: bool,
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CheckSbd {
    pub watchdog: Option<String>,
    pub device_list: Option<Vec<String>>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SbdCheck {
    pub sbd: ServiceState,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watchdog: Option<WatchdogCheck>,
    #[serde(default)]
    pub device_list: Vec<DiskCheck>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct WatchdogCheck {
    pub path: String,
    pub exist: bool,
    #[serde(default)]
    pub is_supported: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct DiskCheck {
    pub path: String,
    pub exist: bool,
    pub block_device: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SbdConfig {
    /// The text of `/etc/default/sbd`.
    pub config: String,
}

/// The variables of sbd's configuration file; the last assignment counts.
pub fn sbd_settings(text: &str) -> BTreeMap<String, String> {
    rhapsody_watchdog::sysconfig::variables(text)
}

/// The disks among those variables.
pub fn sbd_devices(settings: &BTreeMap<String, String>) -> Vec<String> {
    let text = settings.get("SBD_DEVICE").map(String::as_str).unwrap_or_default();
    rhapsody_watchdog::sysconfig::disks(text)
}

//! Requests that set up, start and stop the cluster, and add and remove nodes.

pub mod engine;

use crate::wait::Wait;
use rhapsody_ops::cluster::setup;
use rhapsody_ops::options::Options;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// pcs sends `null` for options that are not given.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Setup {
    pub cluster_name: String,
    pub nodes: Vec<setup::Node>,
    #[serde(default)]
    pub transport_type: Option<String>,
    #[serde(default)]
    pub transport_options: Option<Options>,
    #[serde(default)]
    pub link_list: Option<Vec<Options>>,
    #[serde(default)]
    pub compression_options: Option<Options>,
    #[serde(default)]
    pub crypto_options: Option<Options>,
    #[serde(default)]
    pub totem_options: Option<Options>,
    #[serde(default)]
    pub quorum_options: Option<Options>,
    #[serde(default)]
    pub wait: Wait,
    #[serde(default)]
    pub start: bool,
    #[serde(default)]
    pub enable: bool,
    #[serde(default)]
    pub no_keys_sync: bool,
    #[serde(default)]
    pub no_cluster_uuid: bool,
    /// The default is the embedded core.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<engine::EngineKind>,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

impl Setup {
    /// Returns the part of the request that determines corosync.conf.
    pub fn file(&self) -> setup::Request {
        let of = |options: &Option<Options>| options.clone().unwrap_or_default();
        setup::Request {
            cluster_name: self.cluster_name.clone(),
            nodes: self.nodes.clone(),
            transport_type: self.transport_type.clone(),
            transport_options: of(&self.transport_options),
            link_list: self.link_list.clone().unwrap_or_default(),
            compression_options: of(&self.compression_options),
            crypto_options: of(&self.crypto_options),
            totem_options: of(&self.totem_options),
            quorum_options: of(&self.quorum_options),
            no_cluster_uuid: self.no_cluster_uuid,
            force_flags: self.force_flags.clone(),
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Where {
    #[serde(default)]
    pub nodes: Vec<String>,
    #[serde(default)]
    pub all: bool,
    #[serde(default)]
    pub wait: Wait,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewNode {
    pub name: String,
    #[serde(default)]
    pub addrs: Option<Vec<String>>,
    /// For sbd. Default: `/dev/watchdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watchdog: Option<String>,
    /// sbd's disks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub devices: Option<Vec<String>>,
}

impl NewNode {
    /// Returns the node's entry for corosync.conf.
    pub fn member(&self) -> setup::Node {
        setup::Node { name: self.name.clone(), addrs: self.addrs.clone() }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddNodes {
    pub nodes: Vec<NewNode>,
    #[serde(default)]
    pub wait: Wait,
    #[serde(default)]
    pub start: bool,
    #[serde(default)]
    pub enable: bool,
    #[serde(default)]
    pub no_watchdog_validation: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClearNode {
    pub node_name: String,
    #[serde(default)]
    pub allow_clear_cluster_node: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// A command that holds or requests the cluster-wide permit to change shared state.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Holder {
    /// Begins with a timestamp, so that earlier requests sort first.
    pub id: String,
    /// A description of the command, shown to those that wait. `None` releases the permit.
    pub what: Option<String>,
}

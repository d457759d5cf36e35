//! Requests that set up, start and stop the cluster, and add and remove nodes.

pub mod engine;

use crate::wait::Wait;
use rhapsody_ops::cluster::setup;
use rhapsody_ops::options::Options;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Creates a cluster on these nodes. An option that is `null` counts as not given, as pcs sends it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Setup {
    pub cluster_name: String,
    pub nodes: Vec<setup::Node>,
    /// Corosync's transport, such as `knet`.
    #[serde(default)]
    pub transport_type: Option<String>,
    #[serde(default)]
    pub transport_options: Option<Options>,
    /// The options of each link.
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
    /// With `start`, wait until the nodes have started.
    #[serde(default)]
    pub wait: Wait,
    /// Start the cluster after the setup.
    #[serde(default)]
    pub start: bool,
    /// Start the cluster when a node boots.
    #[serde(default)]
    pub enable: bool,
    /// Not supported: a request that sets it is refused.
    #[serde(default)]
    pub no_keys_sync: bool,
    /// Do not write a `cluster_uuid` into corosync.conf.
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
        let or_empty = |options: &Option<Options>| options.clone().unwrap_or_default();
        setup::Request {
            cluster_name: self.cluster_name.clone(),
            nodes: self.nodes.clone(),
            transport_type: self.transport_type.clone(),
            transport_options: or_empty(&self.transport_options),
            link_list: self.link_list.clone().unwrap_or_default(),
            compression_options: or_empty(&self.compression_options),
            crypto_options: or_empty(&self.crypto_options),
            totem_options: or_empty(&self.totem_options),
            quorum_options: or_empty(&self.quorum_options),
            no_cluster_uuid: self.no_cluster_uuid,
            force_flags: self.force_flags.clone(),
        }
    }
}

/// The request of the commands that start, stop, enable, disable or destroy the cluster: the nodes to do it on.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Where {
    /// If this is empty and `all` is false, the command applies to the local node.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Apply the command to all nodes of the cluster.
    #[serde(default)]
    pub all: bool,
    #[serde(default)]
    pub wait: Wait,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// A node to add to the cluster.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewNode {
    pub name: String,
    /// One address for each link.
    #[serde(default)]
    pub addrs: Option<Vec<String>>,
    /// The watchdog device for sbd. The default is `/dev/watchdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watchdog: Option<String>,
    /// The paths of sbd's shared disks on this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub devices: Option<Vec<String>>,
}

impl NewNode {
    /// Returns the node's entry for corosync.conf.
    pub fn member(&self) -> setup::Node {
        setup::Node { name: self.name.clone(), addrs: self.addrs.clone() }
    }
}

/// Adds nodes to the cluster.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddNodes {
    pub nodes: Vec<NewNode>,
    #[serde(default)]
    pub wait: Wait,
    /// Start the cluster on the new nodes.
    #[serde(default)]
    pub start: bool,
    /// Start the cluster when a new node boots.
    #[serde(default)]
    pub enable: bool,
    /// With sbd, do not check the new nodes' watchdog devices.
    #[serde(default)]
    pub no_watchdog_validation: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Removes a node that has left from the cluster's caches.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClearNode {
    pub node_name: String,
    /// Also accept a node that is still in corosync.conf.
    #[serde(default)]
    pub allow_clear_cluster_node: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// A command that holds or requests the cluster-wide lock on shared files, in `rhapsody.cluster.turn`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Holder {
    /// Unique to one run of the command. It begins with a timestamp, so that earlier requests sort first.
    pub id: String,
    /// A description of the command, shown to the commands that wait for it. Null releases the lock.
    pub what: Option<String>,
}

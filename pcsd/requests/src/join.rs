//! Requests that create a cluster and join it without a password. Types with a token do not implement `Debug`, so that
//! no secret reaches a log.

pub mod token;

use crate::cluster::engine::EngineKind;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Creates a cluster whose only node is this host, and starts it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InitCluster {
    pub cluster_name: String,
    /// One address of this host for each link. It may be left out if the host has only one.
    #[serde(default)]
    pub addrs: Vec<String>,
    /// The default is the embedded core.
    #[serde(default)]
    pub engine: Option<EngineKind>,
}

/// Creates the token with which one host joins this node's cluster. It replaces an earlier token for that name.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateJoinToken {
    /// The name of a new node, or of one that was reinstalled.
    pub node: String,
    /// One address for each link. By default a new node chooses them, and prints its choice.
    #[serde(default)]
    pub addrs: Option<Vec<String>>,
    /// The watchdog device for sbd. The default is `/dev/watchdog`.
    #[serde(default)]
    pub watchdog: Option<String>,
    /// The paths of sbd's shared disks on that host.
    #[serde(default)]
    pub devices: Option<Vec<String>>,
    /// Let the host join although another node does not respond.
    #[serde(default)]
    pub skip_offline: bool,
    /// Accept a watchdog that sbd does not support.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_watchdog_validation: bool,
}

/// A join token, without its secret.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct JoinToken {
    pub node: String,
    /// The node is listed in corosync.conf, and the host takes its place.
    pub replaces: bool,
    pub created_by: String,
    /// Seconds since 1970.
    pub expires_at: u64,
}

/// A new join token.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct CreatedJoinToken {
    /// The text for `rhapsody cluster join`. It cannot be shown again.
    pub secret: String,
    #[serde(flatten)]
    pub token: JoinToken,
}

/// Revokes the join token that this node has created for a host.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeJoinToken {
    pub node: String,
}

/// Makes this host a node of the cluster that has issued the token, and starts it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JoinCluster {
    pub token: String,
    /// One address of this host for each link. By default it takes its permanent address in each link's network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addrs: Vec<String>,
    /// With `FORCE`, the token may be for another name than the host's.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

//! Requests for the nodes' files: corosync.conf and its key, booth's configuration, checkpoints and backups.

use crate::wait::Wait;
use rhapsody_ops::booth::DEFAULT_NAME;
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use rhapsody_reports::engine::Checkpoint;

/// The request of `rhapsody.cluster.sync`, which copies this node's corosync.conf to all nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Everywhere {
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Replaces this node's corosync.conf.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetConf {
    pub file_content: String,
}

/// Replaces Corosync's authentication key on all nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Authkey {
    /// The key in base64. A new one is generated if none is given.
    #[serde(default)]
    pub key: Option<String>,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The request of `rhapsody.cluster.corosync`, which returns a node's corosync.conf.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfOf {
    /// The default is the local node.
    #[serde(default)]
    pub node: Option<String>,
}

/// Names a booth instance on another node, whose configuration is to be read or copied.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothOf {
    pub node: String,
    #[serde(default = "default_booth_instance")]
    pub instance_name: String,
}

/// Names a booth ticket.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothTicket {
    pub ticket_name: String,
}

/// Names a booth instance.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothInstance {
    /// The default is `booth`.
    pub instance_name: Option<String>,
}

/// Copies the configuration of a booth instance to all nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothSync {
    #[serde(default = "default_booth_instance")]
    pub instance_name: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

fn default_booth_instance() -> String {
    DEFAULT_NAME.to_owned()
}

/// The earlier configurations that this node has stored.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Checkpoints {
    /// Oldest first.
    pub checkpoints: Vec<Checkpoint>,
    /// The node that has them. Each node has its own numbers.
    #[serde(default)]
    pub node: Option<String>,
}

/// The request of `rhapsody.config.checkpoint`, which returns the CIB of a checkpoint.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckpointOf {
    /// The number under which `rhapsody.config.checkpoints` lists the checkpoint.
    pub number: u64,
}

/// Makes a backup. A node without quorum returns that of the node with the newest configuration.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Backup {
    /// Pack this node's files, even if another node has newer ones.
    #[serde(default)]
    pub local: bool,
    /// `SKIP_OFFLINE_NODES` leaves out the nodes whose configuration cannot be compared.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Restores the configuration files from a backup.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restore {
    /// The archive of `config backup`, in base64.
    pub tarball: String,
    /// Restore only this node.
    #[serde(default)]
    pub local: bool,
    /// `DATA_RESTORED` takes DRBD's bars and the agents' records from the backup; otherwise the present ones stay.
    /// `FORCE` goes on although a node may have newer ones.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// What a [`Restore`] would change. It has no secrets.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RestorePreview {
    /// The change of the CIB, as lines that begin with `+`, `-` or a space.
    pub diff: Vec<String>,
    /// corosync.conf before and after.
    pub corosync_conf: (String, String),
    /// The other files and the secret parameters that would change.
    pub replaced: Vec<String>,
}

/// Replaces the cluster's configuration.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutConfiguration {
    pub configuration: Configuration,
    #[serde(default)]
    pub force_flags: ForceFlags,
    /// Wait, and put the change back if a changed resource fails to start or to pass its health check.
    #[serde(default, skip_serializing_if = "Wait::is_no")]
    pub undo_on_failure: Wait,
}

impl From<Configuration> for PutConfiguration {
    fn from(configuration: Configuration) -> Self {
        PutConfiguration { configuration, ..PutConfiguration::default() }
    }
}

/// Replaces the cluster's configuration with that of a cluster file.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutClusterFile {
    /// TOML, as `config export` prints it.
    pub text: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
    /// Wait, and put the change back if a changed resource fails to start or to pass its health check.
    #[serde(default, skip_serializing_if = "Wait::is_no")]
    pub undo_on_failure: Wait,
}

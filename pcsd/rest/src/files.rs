//! Requests for the nodes' files: corosync.conf and its key, booth's configuration, checkpoints and backups.

use rhapsody_ops::booth::DEFAULT_NAME;
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use rhapsody_api::engine::Checkpoint;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Everywhere {
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetConf {
    pub file_content: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Authkey {
    /// The key in base64. A new one is generated if none is given.
    #[serde(default)]
    pub key: Option<String>,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfOf {
    #[serde(default)]
    pub node: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothOf {
    pub node: String,
    #[serde(default = "default_name")]
    pub instance_name: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothTicket {
    pub ticket_name: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothInstance {
    /// `booth` by default.
    pub instance_name: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoothSync {
    #[serde(default = "default_name")]
    pub instance_name: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

fn default_name() -> String {
    DEFAULT_NAME.to_owned()
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Checkpoints {
    /// Oldest first.
    pub checkpoints: Vec<Checkpoint>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckpointOf {
    pub number: u64,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restore {
    /// In base64.
    pub tarball: String,
    /// On this node alone.
    #[serde(default)]
    pub local: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutConfiguration {
    pub configuration: Configuration,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

impl From<Configuration> for PutConfiguration {
    fn from(configuration: Configuration) -> Self {
        PutConfiguration { configuration, force_flags: ForceFlags::default() }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutClusterFile {
    /// TOML, as `config export` prints it.
    pub text: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

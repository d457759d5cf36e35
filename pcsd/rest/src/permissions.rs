//! Who may do what.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What one user or group may do.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PermissionEntry")]
pub struct Entry {
    #[serde(rename = "type")]
    pub kind: String,
    pub name: String,
    pub allow: Vec<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Listed {
    pub permissions: Vec<Entry>,
    /// Older versions do not say how new theirs is.
    pub data_version: Option<u64>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplacePermissions {
    pub permissions: Vec<Entry>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SyncOptions {
    /// One of `sync_thread_pause` (in seconds), `sync_thread_resume`, `sync_thread_disable`, `sync_thread_enable`.
    pub options: indexmap::IndexMap<String, String>,
}

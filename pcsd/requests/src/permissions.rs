//! Requests for the permissions of users and groups, and for the synchronisation of pcsd's files.

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The permissions of one user or group.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PermissionEntry")]
pub struct Entry {
    /// `user` or `group`.
    #[serde(rename = "type")]
    pub kind: String,
    pub name: String,
    /// The permissions: `read`, `write`, `grant` or `full`.
    pub allow: Vec<String>,
}

/// The response of `rhapsody.permissions.list`: the permissions of all users and groups.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Listed {
    pub permissions: Vec<Entry>,
    /// The version of the permissions.
    pub data_version: Option<u64>,
}

/// Replaces the permissions of all users and groups.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplacePermissions {
    pub permissions: Vec<Entry>,
}

/// Controls the background synchronisation of pcsd's files.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SyncOptions {
    /// One of `sync_thread_pause` (in seconds), `sync_thread_resume`, `sync_thread_disable`, `sync_thread_enable`.
    pub options: IndexMap<String, String>,
}

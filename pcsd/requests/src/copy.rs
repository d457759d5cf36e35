//! The copy of a service's files from one node to the others, and its undo.

use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most bytes that the named paths may hold on any node. In base64, they fit into one request.
pub const BYTES_MAX: u64 = 4 << 20;
/// The most files, links and directories that they may hold.
pub const PATHS_MAX: usize = 1000;

/// Copies files or directories to the same paths on other nodes. It reloads and restarts nothing.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CopyFiles {
    /// Absolute paths.
    pub paths: Vec<String>,
    /// The source. The default is the local node.
    pub from: Option<String>,
    /// The nodes to change. The default is all.
    pub to: Vec<String>,
    /// Absolute paths below `paths` that are left alone on all nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exclude: Vec<String>,
    /// Also delete what the source does not have.
    pub delete: bool,
    /// Bring back the versions that the last copy of these paths has replaced.
    pub undo: bool,
    /// The `plan` of an earlier response. The request is refused if it would now make other changes.
    pub plan: Option<String>,
    pub force_flags: ForceFlags,
}

/// The changes that a copy has made, or would make.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Copied {
    pub changed: bool,
    pub changes: Vec<FileChange>,
    /// The nodes that were skipped, because they did not answer.
    pub away: Vec<String>,
    /// The resources that are known to use a changed path.
    pub services: Vec<String>,
    /// Identifies these changes.
    pub plan: String,
}

/// The change of one path on one node.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FileChange {
    pub node: String,
    pub path: String,
    pub action: FileAction,
    /// `file`, `link`, `directory` or `nothing`.
    pub before: String,
    /// As `before`.
    pub after: String,
    /// The new owner, group and mode, if they change.
    pub access: Option<String>,
    /// The file in which the node keeps the replaced contents, if no other node has them.
    pub kept_as: Option<String>,
}

/// The kind of a change of a path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FileAction {
    Create,
    #[default]
    Replace,
    /// Only the owner, the group, the mode or the attributes change.
    SetAccess,
    Delete,
}

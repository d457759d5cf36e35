//! Whether this node's periodic synchronization of the permissions and known hosts is paused or disabled.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files, format, unix_seconds};
use serde::{Deserialize, Serialize};

pub const FILE: &str = "sync-options";

/// The contents of [`FILE`].
#[derive(Default, Serialize, Deserialize)]
pub struct Stored {
    pub disabled: bool,
    /// Seconds since 1970.
    pub paused_until: u64,
}

/// Reads the options. A damaged file turns synchronization on, so that a revoked permission does not stay valid.
pub fn load(paths: &Paths) -> Stored {
    match StateFile::read_json(&paths.sync_options(), format::CURRENT) {
        StateFile::Intact(stored) => stored,
        _ => Stored::default(),
    }
}

/// Whether the synchronization is neither disabled nor paused.
pub fn is_on(paths: &Paths) -> bool {
    let stored = load(paths);
    !stored.disabled && stored.paused_until <= unix_seconds()
}

pub fn store(paths: &Paths, stored: &Stored) -> std::io::Result<()> {
    files::write_whole(&paths.sync_options(), serde_json::json!(stored).to_string().as_bytes(), 0o600)
}

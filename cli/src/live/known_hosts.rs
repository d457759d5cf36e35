//! The hosts for which this user has tokens. Root's file belongs to pcsd and is only read here. The CLI manages the
//! file of any other user (`~/.rhapsody/known-hosts`).

use super::{LiveError, is_root};
use rhapsody_host::Paths;
pub use rhapsody_host::known_hosts::{Destination, Host, HostsFile};
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

fn file_path() -> Result<PathBuf, LiveError> {
    if is_root() {
        return Ok(Paths::from_env().known_hosts());
    }
    match std::env::var_os("HOME") {
        Some(home) if !home.is_empty() => Ok(PathBuf::from(home).join(".rhapsody/known-hosts")),
        _ => Err(LiveError::KnownHosts {
            text: "cannot find ~/.rhapsody/known-hosts, because HOME is not set".into(),
        }),
    }
}

/// Reads this user's file.
pub fn load() -> Result<HostsFile, LiveError> {
    let path = file_path()?;
    HostsFile::read(&path).map_err(|error| LiveError::KnownHosts {
        text: format!("cannot use {}: {error}; move it away and authenticate again", path.display()),
    })
}

/// Writes the file with the next `data_version`. A missing directory is created with access for the owner only.
pub fn save(mut file: HostsFile) -> Result<(), LiveError> {
    let path = file_path()?;
    let write_error = |error: io::Error| LiveError::KnownHosts {
        text: format!("cannot write {}: {error}", path.display()),
    };
    file.data_version += 1;
    if let Some(directory) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(write_error)?;
    }
    file.write(&path).map_err(write_error)
}

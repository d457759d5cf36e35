//! The hosts for which this user has tokens. The CLI manages the user's own logins (`~/.rhapsody/known-hosts`). Root
//! on a node also has the machine's tokens, whose file belongs to pcsd and is only read here.

use super::{LiveError, is_node, is_root};
pub use rhapsody_host::known_hosts::{Destination, Host, HostsFile};
use rhapsody_host::{Paths, home};
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// `None` for a user without a home directory.
pub(super) fn own_path() -> Option<PathBuf> {
    let paths = Paths::from_env();
    // 0.5.0 kept root's logins in pcsd's file, even where no pcsd has ever run.
    if is_root() && paths.known_hosts().exists() && !paths.pcsd_certificate().exists() && !is_node() {
        return Some(paths.known_hosts());
    }
    let home = std::env::var_os("HOME").filter(|home| !home.is_empty()).map(PathBuf::from);
    let home = if is_root() && (home.is_none() || !paths.is_system()) { paths.at("/root") } else { home? };
    Some(home.join(".rhapsody/known-hosts"))
}

fn read(path: &Path) -> Result<HostsFile, LiveError> {
    HostsFile::read(path).map_err(|error| {
        LiveError::Unusable(format!(
            "cannot use {}: {error}; move it away and authenticate again",
            path.display()
        ))
    })
}

/// Fails if the directory of the user's own files hangs. A process finds that out once.
pub(super) fn check_home() -> Result<(), LiveError> {
    static ERROR: OnceLock<Option<String>> = OnceLock::new();
    let check = || {
        let path = own_path()?;
        let error = home::check_answers(&[&path, &path.with_file_name("contexts")]).err()?;
        Some(format!("cannot read {}: {error}", path.display()))
    };
    ERROR.get_or_init(check).clone().map_or(Ok(()), |text| Err(LiveError::Unusable(text)))
}

/// Reads the user's own logins.
pub fn load() -> Result<HostsFile, LiveError> {
    check_home()?;
    own_path().map_or_else(|| Ok(HostsFile::default()), |path| read(&path))
}

/// The machine's token for a host, if this user may have it.
pub fn of_machine(name: &str) -> Result<Option<Host>, LiveError> {
    Ok(if is_root() { read(&Paths::from_env().known_hosts())?.find(name).cloned() } else { None })
}

/// Finds a host by its name or by the address that it was authenticated with. On a node the machine's token comes
/// first, because pcsd keeps it valid.
pub fn find(name: &str) -> Result<Option<Host>, LiveError> {
    let of_machine = of_machine(name)?;
    if of_machine.is_some() && is_node() {
        return Ok(of_machine);
    }
    Ok(load()?.find(name).cloned().or(of_machine))
}

/// Like [`find`], but the machine's token replaces a login only if it leads to the same place. The node's own cluster
/// may have a node of that name too.
pub fn find_for_context(name: &str) -> Result<Option<Host>, LiveError> {
    let Some(login) = load()?.find(name).cloned() else { return Ok(None) };
    let is_same_place =
        |it: &Host| it.cert_sha256 == login.cert_sha256 && it.destinations(name) == login.destinations(name);
    Ok(find(name)?.filter(is_same_place).or(Some(login)))
}

pub type Find = fn(&str) -> Result<Option<Host>, LiveError>;

/// Writes the user's own logins with the next `data_version`. A missing directory is created for the owner only.
pub fn save(mut file: HostsFile) -> Result<(), LiveError> {
    let path = own_path().ok_or_else(|| {
        LiveError::Unusable("cannot write ~/.rhapsody/known-hosts, because HOME is not set".to_owned())
    })?;
    let write_error =
        |error: io::Error| LiveError::Unusable(format!("cannot write {}: {error}", path.display()));
    file.data_version += 1;
    let write = || {
        if let Some(directory) = path.parent() {
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        }
        file.write(&path)
    };
    home::write_as_owner(&path, write).map_err(write_error)
}

//! Copies of the files with a site's limits on pcsd. The files belong to the package pcs, whose purge deletes them.
//! While a file is missing, its copy takes its place, because a missing rule is no permission.

use crate::local::pam;
use anyhow::Context;
use rhapsody_agents_run::environment_file;
use rhapsody_host::{Paths, files};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

pub const PAM_FILE: &str = "/etc/pam.d/pcsd";
pub const FILES: [&str; 3] = [PAM_FILE, "/etc/sysconfig/pcsd", "/etc/default/pcsd"];

/// The directory of the copies. `cluster destroy` keeps it.
pub fn directory(paths: &Paths) -> PathBuf {
    paths.pcsd("site")
}

/// The place of the copy of one of [`FILES`].
pub fn copy_of(paths: &Paths, file: &str) -> PathBuf {
    directory(paths).join(file.trim_start_matches("/etc/"))
}

/// The copy that takes the place of `file` now. One that cannot be inspected counts, so that its reader fails.
pub fn in_use(paths: &Paths, file: &str) -> Option<PathBuf> {
    let is_missing = |path: &Path| match path.try_exists() {
        Ok(exists) => !exists,
        // Other users can list the settings too, and never see pcsd's directory.
        Err(error) => {
            error.kind() == io::ErrorKind::PermissionDenied && !rustix::process::geteuid().is_root()
        }
    };
    let copy = copy_of(paths, file);
    (FILES.contains(&file) && is_missing(&paths.at(file)) && !is_missing(&copy)).then_some(copy)
}

/// Whether a copy takes the place of a file with variables.
pub fn has_variables_in_use(paths: &Paths) -> bool {
    super::variable_files("pcsd").iter().any(|file| in_use(paths, file).is_some())
}

/// Brings all copies up to date, and returns the first error.
pub fn renew_all(paths: &Paths) -> anyhow::Result<()> {
    FILES.map(|file| renew(paths, file)).into_iter().collect()
}

/// Copies a file that has limits, and drops the copy of one that no longer has any.
pub fn renew(paths: &Paths, file: &str) -> anyhow::Result<()> {
    // Logins and a duty call this, and an older text must not replace a newer one.
    static LOCK: Mutex<()> = Mutex::new(());
    let _guard = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let copy = copy_of(paths, file);
    let update = || -> io::Result<()> {
        let Some(bytes) = files::read_optional(&paths.at(file))? else { return Ok(()) };
        if !has_limits(paths, file, &bytes) {
            // A removal fails on a read-only disk even if there is nothing to remove.
            return if copy.exists() { files::remove(&copy).map(drop) } else { Ok(()) };
        }
        if files::read_optional(&copy).is_ok_and(|old| old.as_ref() == Some(&bytes)) {
            return Ok(());
        }
        // Variables and the arguments of PAM modules may hold passwords.
        files::write_whole(&copy, &bytes, 0o600)
    };
    update().with_context(|| format!("cannot keep a copy of {file} in {}", copy.display()))
}

fn has_limits(paths: &Paths, file: &str, bytes: &[u8]) -> bool {
    if file == PAM_FILE {
        return !pam::is_file_of_pcs(bytes);
    }
    let Ok(text) = super::read(paths, file) else { return true };
    environment_file::parse(&text).iter().any(|(name, value)| {
        ["PCSD_PORT", "PCSD_BIND_ADDR", "PCSD_DISABLE_GUI"].contains(&name.as_str())
            && super::variables::is_changed(name, value)
    })
}

/// Returns the directory from which PAM reads the copy of [`PAM_FILE`] under its own name, on which modules may depend.
/// Some versions of PAM look for included files only there, so it gets a link to each of the host's other files.
pub fn pam_directory(paths: &Paths) -> io::Result<PathBuf> {
    let directory = directory(paths).join("pam.d");
    let mut targets = std::collections::BTreeMap::new();
    for source in ["/usr/lib/pam.d", "/etc/pam.d"].map(|it| paths.at(it)) {
        let names = rhapsody_engine::files::names_in(&source).into_iter().filter(|name| name != "pcsd");
        targets.extend(names.map(|name| (directory.join(&name), source.join(name))));
    }
    for (link, target) in targets {
        match link.read_link() {
            Ok(old) if old == target => continue,
            Ok(_) => drop(files::remove(&link)?),
            Err(_) => {}
        }
        match std::os::unix::fs::symlink(target, link) {
            // Another login may have been faster.
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
    }
    Ok(directory)
}

//! Locates, reads and writes the files that `CIB_file` and `CIB_shadow` name.

use rhapsody_host::{Paths, text_file};
use rustix::fs::{FlockOperation, flock};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Returns the path of the shadow copy `name`.
pub fn shadow_path(name: &str) -> PathBuf {
    let (file, paths) = (format!("shadow.{name}"), Paths::from_env());
    if let Some(directory) = std::env::var_os("CIB_shadow_dir").filter(|directory| !directory.is_empty()) {
        return Path::new(&directory).join(file);
    }
    let in_home =
        std::env::var_os("HOME").map(|home| Path::new(&home).join(".cib")).unwrap_or_default().join(&file);
    // The original crmsh looks for root's copies in Pacemaker's directory.
    if super::install::serves_original(&paths, "crm") && crate::live::is_root() && !in_home.exists() {
        return paths.at("/var/lib/pacemaker/cib").join(file);
    }
    in_home
}

/// Replaces the contents and keeps the inode: pcs reads the result through the descriptor that it created the file with.
pub fn overwrite(path: &Path, text: &str) -> io::Result<()> {
    if !path.is_file() {
        return text_file::replace(path, text);
    }
    let file = File::options().write(true).open(path)?;
    // A file system without locks is no reason to refuse.
    let _ = flock(&file, FlockOperation::LockExclusive);
    let length = file.metadata()?.len();
    // Growing the file by white space first leaves a valid document if the disk is full.
    let padding = vec![b'\n'; text.len().saturating_sub(length as usize)];
    file.write_all_at(&padding, length).inspect_err(|_| drop(file.set_len(length)))?;
    let mut bytes = text.as_bytes().to_vec();
    bytes.resize(bytes.len().max(length as usize), b'\n');
    file.write_all_at(&bytes, 0)?;
    file.set_len(text.len() as u64)
}

/// Reads the file, after waiting for any [`overwrite`] in progress.
pub fn read(path: &Path) -> io::Result<String> {
    let _lock =
        path.is_file().then(|| File::open(path).inspect(|file| _ = flock(file, FlockOperation::LockShared)));
    text_file::read(path)
}

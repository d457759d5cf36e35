//! Locates, reads and writes the files that `CIB_file` and `CIB_shadow` name.

use rhapsody_host::{Paths, text_file};
use rustix::fs::{FlockOperation, flock};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Returns the path of the shadow copy `name`: in `CIB_shadow_dir` if that is set, and otherwise in `~/.cib`, or
/// without `HOME` in the current directory.
pub fn shadow_path(name: &str) -> PathBuf {
    let file_name = format!("shadow.{name}");
    if let Some(directory) = std::env::var_os("CIB_shadow_dir").filter(|directory| !directory.is_empty()) {
        return Path::new(&directory).join(file_name);
    }
    let user_directory =
        std::env::var_os("HOME").map(|home| Path::new(&home).join(".cib")).unwrap_or_default();
    let user_path = user_directory.join(&file_name);
    // The original crmsh looks for root's copies in Pacemaker's directory, so they go there unless one already exists.
    let paths = Paths::from_env();
    if super::install::serves_original(&paths, "crm") && crate::live::is_root() && !user_path.exists() {
        return paths.at("/var/lib/pacemaker/cib").join(file_name);
    }
    user_path
}

/// Replaces the contents and keeps the inode: pcs reads the result through the descriptor that it created the file with.
pub fn overwrite(path: &Path, text: &str) -> io::Result<()> {
    if !path.is_file() {
        return text_file::replace(path, text);
    }
    let file = File::options().write(true).open(path)?;
    // The write goes ahead even if the file system has no locks.
    let _ = flock(&file, FlockOperation::LockExclusive);
    let old_length = file.metadata()?.len();
    // Growing the file by white space first leaves a valid document if the disk is full.
    let padding = vec![b'\n'; text.len().saturating_sub(old_length as usize)];
    if let Err(error) = file.write_all_at(&padding, old_length) {
        let _ = file.set_len(old_length);
        return Err(error);
    }
    // Shorter text is padded, so that nothing of the old document follows it before the file is truncated.
    let mut bytes = text.as_bytes().to_vec();
    bytes.resize(bytes.len().max(old_length as usize), b'\n');
    file.write_all_at(&bytes, 0)?;
    file.set_len(text.len() as u64)
}

/// Reads the file, after waiting for any [`overwrite`] in progress.
pub fn read(path: &Path) -> io::Result<String> {
    let _lock = lock_shared(path);
    text_file::read(path)
}

/// Locks a regular file for reading, if that is possible. The lock lasts until the result is dropped.
fn lock_shared(path: &Path) -> Option<File> {
    if !path.is_file() {
        return None;
    }
    let file = File::open(path).ok()?;
    let _ = flock(&file, FlockOperation::LockShared);
    Some(file)
}

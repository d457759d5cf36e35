//! Writes state files atomically, and reads them with a size limit.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Durability {
    Synced,
    Volatile,
}

/// The size limit for state files, such as keys, tokens, corosync.conf and known hosts.
pub const FILE_BYTES_MAX: u64 = 64 << 20;

/// Writes a temporary file and renames it, so that a reader sees either the old or the new content. After a failure
/// the old file is unchanged, and no temporary file is left. A missing directory is created. The content is on the
/// disk when this returns.
pub fn write_whole(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, Durability::Synced)
}

/// Like [`write_whole`], but without sync, for /run and caches. The file survives a crash of the process, but not a
/// power cut.
pub fn write_volatile(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, Durability::Volatile)
}

fn write(path: &Path, bytes: &[u8], mode: u32, durability: Durability) -> io::Result<()> {
    // Keeps the temporary names of concurrent writes in this process apart.
    static NUMBER: AtomicU64 = AtomicU64::new(0);
    let durable = durability == Durability::Synced;
    let directory =
        path.parent().filter(|directory| !directory.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if !directory.is_dir() {
        if durable { create_directories(directory, 0o777)? } else { fs::create_dir_all(directory)? }
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let temporary = directory.join(format!(".{name}.{}-{number}.new", std::process::id()));
    let write_and_rename = || -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
        // The umask has restricted the mode that `open` was given.
        file.set_permissions(Permissions::from_mode(mode))?;
        file.write_all(bytes)?;
        if durable {
            file.sync_all()?;
        }
        fs::rename(&temporary, path)?;
        if durable {
            File::open(directory)?.sync_all()?;
        }
        Ok(())
    };
    write_and_rename().inspect_err(|_| {
        let _ = fs::remove_file(&temporary);
    })
}

/// Reads a file. `None` if it does not exist.
pub fn read_optional(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut bytes = Vec::new();
    file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "file is too long"));
    }
    Ok(Some(bytes))
}

/// Removes a file and syncs its directory. Returns false if it did not exist.
pub fn remove(path: &Path) -> io::Result<bool> {
    match fs::remove_file(path) {
        Ok(()) => {
            if let Some(directory) = path.parent() {
                File::open(directory)?.sync_all()?;
            }
            Ok(true)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Renames an unusable file to `NAME.bad-TIME`. Returns its new path, or the old one if that fails.
pub fn set_aside(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(format!(".bad-{}", crate::unix_seconds()));
    let aside = path.with_file_name(name);
    if fs::rename(path, &aside).is_ok() { aside } else { path.to_owned() }
}

/// Creates a directory, and any missing parents, without access for other users.
pub fn private_folder(path: &Path) -> io::Result<()> {
    create_directories(path, 0o750)
}

/// Creates a directory and its missing parents, and syncs each new entry. Otherwise a power cut could lose a synced
/// file together with its directory.
fn create_directories(path: &Path, mode: u32) -> io::Result<()> {
    let missing: Vec<&Path> = path.ancestors().take_while(|directory| !directory.exists()).collect();
    DirBuilder::new().recursive(true).mode(mode).create(path)?;
    missing.into_iter().try_for_each(sync_parent)
}

/// Makes the creation or removal of `path` durable.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
}

/// Syncs the files that another program has written below `path`. Links are not followed.
pub fn sync_tree(path: &Path) -> io::Result<()> {
    let sync = || {
        let metadata = path.symlink_metadata()?;
        if metadata.is_dir() {
            fs::read_dir(path)?.try_for_each(|entry| sync_tree(&entry?.path()))?;
        }
        if metadata.is_dir() || metadata.is_file() { File::open(path)?.sync_all() } else { Ok(()) }
    };
    sync().or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_whole_with_its_mode_or_stays() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("private");
        private_folder(&directory).unwrap();
        let path = directory.join("deep/file");
        write_whole(&path, b"one", 0o600).unwrap();
        write_volatile(&path, b"two", 0o400).unwrap();
        assert_eq!(read_optional(&path).unwrap().unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o400);
        let blocked = directory.join("deep/d");
        fs::create_dir_all(blocked.join("x")).unwrap();
        assert!(write_whole(&blocked, b"text", 0o600).is_err());
        assert_eq!(fs::read_dir(directory.join("deep")).unwrap().count(), 2, "no temporary file is left");
        assert!(remove(&path).unwrap());
        assert!(!remove(&path).unwrap());
        assert_eq!(read_optional(&path).unwrap(), None);
    }
}

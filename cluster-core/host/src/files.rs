//! State files: written whole or not at all, read with a bound.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// No file of ours (keys, tokens, corosync.conf, known hosts) is longer.
pub const FILE_BYTES_MAX: u64 = 64 << 20;

/// Writes beside and renames: a reader sees the old text or the new one, never a part. On failure the
/// old file is as it was and nothing is left beside it. A missing folder is made. When this returns, the
/// text is on the disk.
pub fn write_whole(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, true)
}

/// The same for /run and caches: it survives the process, not the power.
pub fn write_volatile(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, false)
}

fn write(path: &Path, bytes: &[u8], mode: u32, durable: bool) -> io::Result<()> {
    static NUMBER: AtomicU64 = AtomicU64::new(0);
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if !folder.is_dir() {
        if durable { create_directories(folder, 0o777)? } else { fs::create_dir_all(folder)? }
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let beside = folder.join(format!(".{name}.{}-{number}.new", std::process::id()));
    let whole = || -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&beside)?;
        file.set_permissions(Permissions::from_mode(mode))?;
        file.write_all(bytes)?;
        if durable {
            file.sync_all()?;
        }
        fs::rename(&beside, path)?;
        if durable {
            File::open(folder)?.sync_all()?;
        }
        Ok(())
    };
    whole().inspect_err(|_| {
        let _ = fs::remove_file(&beside);
    })
}

/// The file's bytes; `None` when it is not there.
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

/// Removes a file and syncs its folder; false when it was not there.
pub fn remove(path: &Path) -> io::Result<bool> {
    match fs::remove_file(path) {
        Ok(()) => {
            if let Some(folder) = path.parent() {
                File::open(folder)?.sync_all()?;
            }
            Ok(true)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Moves an unusable file out of the way, keeping it, and says where it is now.
pub fn set_aside(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(format!(".bad-{}", crate::unix_seconds()));
    let aside = path.with_file_name(name);
    if fs::rename(path, &aside).is_ok() { aside } else { path.to_owned() }
}

/// Makes a folder (and those above it) that only we can read.
pub fn private_folder(path: &Path) -> io::Result<()> {
    create_directories(path, 0o750)
}

/// A synced file is lost with its directory, unless the directory's own entry is synced too.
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

/// Makes durable what another program has written below `path`. Links are not followed.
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
        let folder = std::env::temp_dir().join(format!("rhapsody-files-{}", std::process::id()));
        private_folder(&folder).unwrap();
        let path = folder.join("deep/file");
        write_whole(&path, b"one", 0o600).unwrap();
        write_volatile(&path, b"two", 0o400).unwrap();
        assert_eq!(read_optional(&path).unwrap().unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o400);
        let blocked = folder.join("deep/d");
        fs::create_dir_all(blocked.join("x")).unwrap();
        assert!(write_whole(&blocked, b"text", 0o600).is_err());
        assert_eq!(fs::read_dir(folder.join("deep")).unwrap().count(), 2, "nothing left beside");
        assert!(remove(&path).unwrap());
        assert!(!remove(&path).unwrap());
        assert_eq!(read_optional(&path).unwrap(), None);
        fs::remove_dir_all(folder).unwrap();
    }
}

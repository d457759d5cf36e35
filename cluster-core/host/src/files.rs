//! Handles state files: writes them atomically, reads them with a size limit, and makes their changes durable.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Durability {
    /// The file survives a power cut.
    Synced,
    /// The file survives only a crash of the process.
    Volatile,
}

/// The size limit for state files, such as keys, tokens, corosync.conf and known hosts.
pub const FILE_BYTES_MAX: u64 = 64 << 20;
const PUBLIC_DIRECTORY_MODE: u32 = 0o755;
const PRIVATE_DIRECTORY_MODE: u32 = 0o750;

/// Writes a temporary file and renames it, so that a reader sees either the old or the new content. A missing
/// directory is created. The content is on the disk when this returns. After a failure no temporary file is left, and
/// the old file is unchanged, unless only the final sync of the directory has failed.
pub fn write_whole(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, Durability::Synced)
}

/// Like [`write_whole`], but without sync, for /run and caches. The file survives a crash of the process, but not a
/// power cut.
pub fn write_volatile(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    write(path, bytes, mode, Durability::Volatile)
}

fn write(path: &Path, bytes: &[u8], mode: u32, durability: Durability) -> io::Result<()> {
    let directory = containing_directory(path);
    if !directory.is_dir() {
        create_directories(directory, PUBLIC_DIRECTORY_MODE, durability)?;
    }
    let temporary = temporary_beside(path, mode)?;
    let mut file = temporary.as_file();
    // The umask has restricted the mode that `open` was given.
    file.set_permissions(Permissions::from_mode(mode))?;
    file.write_all(bytes)?;
    if durability == Durability::Synced {
        file.sync_all()?;
    }
    temporary.persist(path)?;
    if durability == Durability::Synced {
        sync_parent(path)?;
    }
    Ok(())
}

/// Creates a hidden file next to `path`, which is removed unless it is persisted.
pub(crate) fn temporary_beside(path: &Path, mode: u32) -> io::Result<NamedTempFile> {
    let prefix = format!(".{}.", path.file_name().unwrap_or_default().display());
    // `tempfile_in` would hide the system's error code, and put the temporary name into the message.
    let create = |name: &Path| OpenOptions::new().write(true).create_new(true).mode(mode).open(name);
    tempfile::Builder::new().prefix(&prefix).suffix(".new").make_in(containing_directory(path), create)
}

/// The parent of `path`, or `.` if the path is only a file name.
pub(crate) fn containing_directory(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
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
        Ok(()) => sync_parent(path).map(|()| true),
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

/// Creates a directory and any missing parents, with access only for their owner and group.
pub fn private_folder(path: &Path) -> io::Result<()> {
    create_directories(path, PRIVATE_DIRECTORY_MODE, Durability::Synced)
}

/// Creates a directory and any missing parents that all users can read, without a sync.
pub fn public_folder(path: &Path) -> io::Result<()> {
    create_directories(path, PUBLIC_DIRECTORY_MODE, Durability::Volatile)
}

/// Gives a daemon the usual umask, so that the modes of its files and sockets do not depend on who has started it.
pub fn reset_umask() {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));
}

/// Creates a directory and its missing parents with this mode, whatever the umask. Unless each new entry is synced, a
/// power cut could lose a synced file together with its directory.
fn create_directories(path: &Path, mode: u32, durability: Durability) -> io::Result<()> {
    let is_missing = |directory: &&Path| !directory.as_os_str().is_empty() && !directory.is_dir();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    for directory in missing.into_iter().rev() {
        match DirBuilder::new().mode(mode).create(directory) {
            Ok(()) => {
                // The parent may belong to another user, who could put a link in the directory's place.
                let flags = libc::O_DIRECTORY | libc::O_NOFOLLOW;
                let created = OpenOptions::new().read(true).custom_flags(flags).open(directory)?;
                let present = created.metadata()?.permissions().mode();
                if present & mode != mode {
                    created.set_permissions(Permissions::from_mode(present | mode))?;
                }
            }
            Err(_) if directory.is_dir() => {}
            Err(error) => return Err(error),
        }
        if durability == Durability::Synced {
            sync_parent(directory)?;
        }
    }
    Ok(())
}

/// Makes the creation or removal of `path` durable.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(containing_directory(path))?.sync_all()
}

/// Syncs the files that another program has written below `path`. Links are not followed, and files that do not exist
/// or that vanish meanwhile are skipped.
pub fn sync_tree(path: &Path) -> io::Result<()> {
    match sync_existing_tree(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

fn sync_existing_tree(path: &Path) -> io::Result<()> {
    let metadata = path.symlink_metadata()?;
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            sync_tree(&entry?.path())?;
        }
    }
    if metadata.is_dir() || metadata.is_file() {
        File::open(path)?.sync_all()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_creates_directories_and_replaces_content_and_mode() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("private");
        private_folder(&directory).unwrap();
        let path = directory.join("deep/file");
        write_whole(&path, b"one", 0o600).unwrap();
        write_volatile(&path, b"two", 0o400).unwrap();
        assert_eq!(read_optional(&path).unwrap().unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o400);
        assert_eq!(fs::read_dir(directory.join("deep")).unwrap().count(), 1);
    }

    #[test]
    fn a_failed_write_leaves_no_temporary_file() {
        let temp = tempfile::tempdir().unwrap();
        // A file cannot be renamed over a directory.
        let path = temp.path().join("directory");
        fs::create_dir_all(path.join("content")).unwrap();
        assert!(write_whole(&path, b"text", 0o600).is_err());
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_missing_file_is_no_error() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("file");
        write_whole(&path, b"text", 0o600).unwrap();
        assert!(remove(&path).unwrap());
        assert!(!remove(&path).unwrap());
        assert_eq!(read_optional(&path).unwrap(), None);
    }

    #[test]
    fn a_file_in_the_working_directory_is_removed_by_its_bare_name() {
        let file = tempfile::NamedTempFile::new_in(".").unwrap();
        assert!(remove(Path::new(file.path().file_name().unwrap())).unwrap());
    }
}

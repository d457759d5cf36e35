//! File system helpers for the logs and state directories of the engines.

use anyhow::Context;
use rhapsody_host::files;
use std::io::{ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// The maximum number of bytes that are read from the end of a log.
const LOG_BYTES_MAX: u64 = 4 << 20;

/// The file's modification time, in seconds since 1970.
pub fn modified(path: &Path) -> Option<u64> {
    let time = path.metadata().ok()?.modified().ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
}

/// The names of a directory's entries. Empty if the directory cannot be read.
pub fn names_in(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
}

/// Reads the last 4 MiB of a file.
pub fn tail(path: &Path) -> std::io::Result<Vec<u8>> {
    last_bytes(path, LOG_BYTES_MAX)
}

/// Reads at most `count` bytes from the end of a file.
pub(crate) fn last_bytes(path: &Path, count: u64) -> std::io::Result<Vec<u8>> {
    let mut file = std::fs::File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(count)))?;
    let mut bytes = Vec::new();
    file.take(count).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// A directory's entries. A missing directory counts as empty; other errors are returned.
pub fn entries_of(directory: &Path) -> anyhow::Result<Vec<std::fs::DirEntry>> {
    let read = || std::fs::read_dir(directory)?.collect::<std::io::Result<Vec<_>>>();
    match read() {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries.with_context(|| format!("cannot read {}", directory.display())),
    }
}

/// Removes a file or directory tree durably. A mount point is emptied but not removed.
pub fn remove_tree(path: &Path) -> anyhow::Result<()> {
    if path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
        return Ok(());
    }
    unlink_tree(path)?;
    let synced = files::sync_tree(path).and_then(|()| files::sync_parent(path));
    synced.with_context(|| format!("cannot sync the removal of {}", path.display()))
}

fn unlink_tree(path: &Path) -> anyhow::Result<()> {
    let removed = if path.symlink_metadata().is_ok_and(|meta| meta.is_dir()) {
        for entry in entries_of(path)? {
            unlink_tree(&entry.path())?;
        }
        std::fs::remove_dir(path)
    } else {
        std::fs::remove_file(path)
    };
    match removed {
        // Removing a mount point fails with `ResourceBusy`.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ResourceBusy) => Ok(()),
        result => result.with_context(|| format!("cannot remove {}", path.display())),
    }
}

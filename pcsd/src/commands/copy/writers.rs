//! Finds the processes that have files open for writing. A lease would tell too, but it would delay or fail their calls.

use rhapsody_text::printable;
use rustix::fs::{AtFlags, CWD, StatxFlags};
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The device and the inode of a file.
pub type FileId = (u64, u64);

/// Names one process for each of the files that has any.
pub fn find(files: &BTreeSet<FileId>) -> Result<BTreeMap<FileId, String>, String> {
    let mut writers = BTreeMap::new();
    if files.is_empty() {
        return Ok(writers);
    }
    let inodes: BTreeSet<u64> = files.iter().map(|(_, inode)| *inode).collect();
    for entry in fs::read_dir("/proc").map_err(|error| format!("cannot read /proc: {error}"))?.flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else {
            continue;
        };
        let process = entry.path();
        let written = descriptors(&process).chain(mappings(&process, &inodes));
        for file in written.filter_map(|path| identify(&path)).filter(|file| files.contains(file)) {
            let name = fs::read_to_string(process.join("comm")).unwrap_or_default();
            writers.insert(file, format!("{} (process {pid})", printable::line(name.trim_end())));
        }
    }
    Ok(writers)
}

/// It asks no file server, which may hang.
fn identify(path: &Path) -> Option<FileId> {
    match rustix::fs::statx(CWD, path, AtFlags::STATX_DONT_SYNC, StatxFlags::INO) {
        Ok(status) => Some((rustix::fs::makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino)),
        // A container may refuse the call, which must not look as if no process had the file open.
        Err(Errno::NOSYS | Errno::PERM) => path.metadata().ok().map(|file| (file.dev(), file.ino())),
        Err(_) => None,
    }
}

/// The mode of a descriptor's link shows how it was opened.
fn descriptors(process: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.metadata().is_ok_and(|link| link.mode() & 0o200 != 0))
        .map(|entry| entry.path())
}

/// A shared mapping outlives its descriptor. Its device is not always that of `stat`, so its path is returned.
fn mappings(process: &Path, inodes: &BTreeSet<u64>) -> Vec<PathBuf> {
    let written = |line: &str| {
        let mut fields = line.splitn(6, ' ');
        fields.nth(1).filter(|access| access.contains('w') && access.ends_with('s'))?;
        fields.nth(2)?.parse::<u64>().ok().filter(|inode| inodes.contains(inode))?;
        Some(process.join("root").join(fields.next()?.trim_start().strip_prefix('/')?))
    };
    String::from_utf8_lossy(&fs::read(process.join("maps")).unwrap_or_default())
        .lines()
        .filter_map(written)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_test_support::old_kernel;

    /// It runs in a process of its own, because `std` remembers whether the call has worked.
    #[test]
    fn a_writer_is_found_without_statx() {
        old_kernel::run_alone(&[old_kernel::SYS_statx], || {
            let open = tempfile::NamedTempFile::new().unwrap();
            let file = open.path().metadata().unwrap();
            assert_eq!(find(&[(file.dev(), file.ino())].into()).unwrap().len(), 1);
        });
    }
}

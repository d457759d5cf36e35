//! Reads files, directories and mounts within limits, because the services' users control many of them.

use crate::auth::accounts;
use crate::commands::readiness::host::free_if_full;
use rustix::fs::{Mode, OFlags, StatVfsMountFlags};
use std::collections::BTreeMap;
use std::fs::Metadata;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// A file of this size or more is not compared.
const COMPARED_BYTES_MAX: u64 = 1 << 20;
/// The limit for other texts, such as the tables in `/proc`.
const TEXT_BYTES_MAX: u64 = 16 << 20;
const ENTRIES_MAX: usize = 200;
const BACKUP_SUFFIXES: [&str; 7] = ["~", ".bak", ".orig", ".old", ".rpmnew", ".rpmsave", ".ucf-dist"];

/// Reads the beginning of a regular file. It checks the type, because a service's user could put a FIFO or a link to a
/// device in its place.
pub fn head(path: impl AsRef<Path>, bytes_max: u64) -> Option<Vec<u8>> {
    std::fs::metadata(&path).ok().filter(|metadata| metadata.is_file())?;
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file = std::fs::File::from(rustix::fs::open(path.as_ref(), flags, Mode::empty()).ok()?);
    file.metadata().ok().filter(|metadata| metadata.is_file())?;
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// Reads a file as text. The result is empty if it cannot be read.
pub fn text(path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&head(path, TEXT_BYTES_MAX).unwrap_or_default()).into_owned()
}

/// Reads a file for a comparison. Returns `None` for large or binary files, and for keys and certificates, which may
/// differ between nodes.
pub fn comparable(path: &str) -> Option<String> {
    let bytes = head(path, COMPARED_BYTES_MAX).filter(|bytes| (bytes.len() as u64) < COMPARED_BYTES_MAX)?;
    String::from_utf8(bytes).ok().filter(|text| !text.contains('\0') && !text.contains("-----BEGIN"))
}

/// Lists a directory without hidden files and backups. Returns `None` if it has too many entries.
pub fn entries(directory: &str) -> Option<Vec<String>> {
    let listing = std::fs::read_dir(directory).ok()?.flatten().take(ENTRIES_MAX + 1);
    let mut names: Vec<String> = listing.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    if names.len() > ENTRIES_MAX {
        return None;
    }
    names.retain(|name| !name.starts_with('.') && !is_backup(name));
    names.sort();
    Some(names)
}

fn is_backup(name: &str) -> bool {
    name.contains(".dpkg-") || BACKUP_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

/// Returns the reason, if no file can be created on the directory's file system.
pub fn unwritable(directory: &str) -> Option<&'static str> {
    let disk = rustix::fs::statvfs(directory).ok()?;
    if disk.f_flag.contains(StatVfsMountFlags::RDONLY) {
        return Some("read-only");
    }
    let lacks_inodes = disk.f_files > 0 && disk.f_favail == 0;
    (lacks_inodes || free_if_full(&disk).is_some()).then_some("full")
}

/// Each mount point with the type of its file system.
pub fn mounts() -> BTreeMap<String, String> {
    // A line begins with the source, the mount point and the type. A space in a path is written as `\040`.
    let entry = |line: &str| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?.to_owned()))
    };
    text("/proc/self/mounts").lines().filter_map(entry).collect()
}

/// The name of a file's owner, or the uid if it has none.
pub fn owner(metadata: &Metadata) -> String {
    accounts::name_of(metadata.uid()).unwrap_or_else(|| metadata.uid().to_string())
}

/// The bits that permit reading, writing and executing.
pub fn permissions(metadata: &Metadata) -> u32 {
    metadata.mode() & 0o777
}

/// Whether any user may execute the file.
pub fn is_executable(metadata: &Metadata) -> bool {
    metadata.mode() & 0o111 != 0
}

/// Whether the path is one of the directories, or inside one.
pub fn is_below(path: &str, directories: &[impl AsRef<Path>]) -> bool {
    directories.iter().any(|directory| Path::new(path).starts_with(directory))
}

/// The path without its last component. It is empty for an entry of the root directory.
pub fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

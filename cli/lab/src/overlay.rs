//! Overlays and copies of the host's directories. A node sees the host's files, and its writes stay on its own disk.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::mount::{MountFlags, mount};

/// The depth to which `copy_skeleton` copies directories. It covers those that programs expect in logs and state.
const SKELETON_DEPTH: u32 = 4;

/// Mounts an overlay of the host's directory `host_dir` on `at`. Writes go to `layer`.
pub fn mount_over(host_dir: &Path, layer: &Path, at: &Path) -> Result<()> {
    let (upper, work) = (layer.join("files"), layer.join("work"));
    make_dir(&upper)?;
    make_dir(&work)?;
    make_dir(at)?;
    copy_owner_and_mode(host_dir, &upper);
    let data =
        format!("lowerdir={},upperdir={},workdir={}", host_dir.display(), upper.display(), work.display());
    mount("overlay", at, "overlay", MountFlags::empty(), Some(&*CString::new(data)?))
        .with_context(|| format!("cannot put an overlay of {} into a node", host_dir.display()))
}

/// Lists the mount points of this process.
pub fn mount_points() -> Result<Vec<PathBuf>> {
    let mounts = fs::read_to_string("/proc/self/mountinfo").context("cannot read the mounts")?;
    Ok(mounts.lines().filter_map(|line| line.split(' ').nth(4)).map(PathBuf::from).collect())
}

/// Recreates `target` with the subdirectories of `host_dir` but none of its files.
pub fn copy_skeleton(host_dir: &Path, target: &Path) -> Result<()> {
    let _ = fs::remove_dir_all(target);
    make_dir(target)?;
    copy_owner_and_mode(host_dir, target);
    copy(host_dir, target, SKELETON_DEPTH, Entries::Directories);
    Ok(())
}

/// The kinds of directory entries to copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Entries {
    Directories,
    /// Directories, regular files and symlinks.
    All,
}

/// Copies the entries under `from` to a depth of `levels`. Those that the user cannot read are skipped.
pub fn copy(from: &Path, to: &Path, levels: u32, entries: Entries) {
    let with_files = entries == Entries::All;
    for entry in fs::read_dir(from).into_iter().flatten().flatten() {
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        let Ok(kind) = entry.file_type() else { continue };
        if kind.is_dir() {
            if fs::create_dir_all(&target).is_ok() {
                copy_owner_and_mode(&source, &target);
                if levels > 1 {
                    copy(&source, &target, levels - 1, entries);
                }
            }
        } else if with_files && kind.is_symlink() {
            if let Ok(link_text) = fs::read_link(&source) {
                let _ = symlink(link_text, &target);
            }
        } else if with_files && kind.is_file() && fs::copy(&source, &target).is_ok() {
            copy_owner_and_mode(&source, &target);
        }
    }
}

pub fn make_dir(path: &Path) -> Result<()> {
    fs::create_dir_all(path).with_context(|| format!("cannot make {}", path.display()))
}

/// Copies the owner and mode of `source` to `target`, as far as permitted.
pub fn copy_owner_and_mode(source: &Path, target: &Path) {
    if let Ok(metadata) = fs::metadata(source) {
        let _ = chown(target, Some(metadata.uid()), Some(metadata.gid()));
        let _ = fs::set_permissions(target, fs::Permissions::from_mode(metadata.mode() & 0o7777));
    }
}

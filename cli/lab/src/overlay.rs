//! Overlays and copies of the host's directories. A node sees the host's files, and its writes stay on its own disk.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::mount::{MountFlags, mount};

/// The depth to which `copy_skeleton` copies directories. It covers those that programs expect in logs and state.
const SKELETON_DEPTH: u32 = 4;

/// Mounts an overlay of the host's directory `machine` on `at`. Writes go to `layer`.
pub fn mount_over(machine: &Path, layer: &Path, at: &Path) -> Result<()> {
    let (upper, work) = (layer.join("files"), layer.join("work"));
    make_dir(&upper)?;
    make_dir(&work)?;
    make_dir(at)?;
    copy_owner_and_mode(machine, &upper);
    let data =
        format!("lowerdir={},upperdir={},workdir={}", machine.display(), upper.display(), work.display());
    mount("overlay", at, "overlay", MountFlags::empty(), Some(&*CString::new(data)?))
        .with_context(|| format!("cannot put an overlay of {} into a node", machine.display()))
}

/// Lists the mount points of this process.
pub fn mount_points() -> Result<Vec<PathBuf>> {
    let mounts = fs::read_to_string("/proc/self/mountinfo").context("cannot read the mounts")?;
    Ok(mounts.lines().filter_map(|line| line.split(' ').nth(4)).map(PathBuf::from).collect())
}

/// Recreates `private` with the subdirectories of `machine` but none of its files.
pub fn copy_skeleton(machine: &Path, private: &Path) -> Result<()> {
    let _ = fs::remove_dir_all(private);
    make_dir(private)?;
    copy_owner_and_mode(machine, private);
    copy(machine, private, SKELETON_DEPTH, false);
    Ok(())
}

/// Copies the directories under `from` to a depth of `levels`, and their files too if `files` is set. Entries that the
/// user cannot read are skipped.
pub fn copy(from: &Path, to: &Path, levels: u32, files: bool) {
    for entry in fs::read_dir(from).into_iter().flatten().flatten() {
        let (source, private) = (entry.path(), to.join(entry.file_name()));
        let Ok(kind) = entry.file_type() else { continue };
        if kind.is_dir() {
            if fs::create_dir_all(&private).is_ok() {
                copy_owner_and_mode(&source, &private);
                if levels > 1 {
                    copy(&source, &private, levels - 1, files);
                }
            }
        } else if files && kind.is_symlink() {
            if let Ok(target) = fs::read_link(&source) {
                let _ = symlink(target, &private);
            }
        } else if files && kind.is_file() && fs::copy(&source, &private).is_ok() {
            copy_owner_and_mode(&source, &private);
        }
    }
}

pub fn make_dir(path: &Path) -> Result<()> {
    fs::create_dir_all(path).with_context(|| format!("cannot make {}", path.display()))
}

/// Copies the owner and mode of `source` to `private`, as far as permitted.
pub fn copy_owner_and_mode(source: &Path, private: &Path) {
    if let Ok(m) = fs::metadata(source) {
        let _ = chown(private, Some(m.uid()), Some(m.gid()));
        let _ = fs::set_permissions(private, fs::Permissions::from_mode(m.mode() & 0o7777));
    }
}

//! Finds the file systems that a service writes to, and whether they are full or read-only.
//!
//! pcsd itself touches none of them. The paths and the mount table come from `/proc`, and the free space from a child.

use super::notes::{Notes, Step, Weight, size};
use super::running::Running;
use super::tools::{Failure, announced_output_of, in_parallel};
use crate::files::{self, is_below};
use crate::processes;
use procfs_core::FromBufRead;
use procfs_core::process::{MountInfo, MountInfos};
use rhapsody_requests::volume::VolumeSpace;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

const MEASURE_TIMEOUT_MS: u64 = 1500;
const FILE_SYSTEMS_MAX: usize = 12;
/// File systems refuse writes a little before their last block or inode.
const FREE_BYTES_MIN: u64 = 1 << 20;
const FREE_INODES_MIN: u64 = 4;
/// No resource mounts these.
const SYSTEM_MOUNTS: [&str; 10] =
    ["/", "/boot", "/etc", "/home", "/run", "/tmp", "/usr", "/var", "/var/lib", "/var/log"];

/// The child that has outlived its kill at a mount point. No second one is sent there while it hangs.
static STUCK: Mutex<BTreeMap<String, u32>> = Mutex::new(BTreeMap::new());

/// A path that a resource uses.
#[derive(Serialize, Deserialize)]
pub struct Use {
    pub id: String,
    pub path: String,
    /// It is open for writing.
    pub is_written: bool,
    /// The cluster has mounted it for writing.
    pub is_mounted: bool,
    /// Only root writes there, and may take the reserved blocks.
    pub is_root: bool,
}

fn mount_table() -> Vec<MountInfo> {
    let table = files::text("/proc/self/mountinfo");
    let mut mounts = MountInfos::from_buf_read(table.as_bytes()).map(|all| all.0).unwrap_or_default();
    for mount in &mut mounts {
        mount.mount_point = mount.mount_point.to_string_lossy().replace("\\040", " ").into();
    }
    mounts
}

fn mount_of<'a>(mounts: &'a [MountInfo], path: &str) -> Option<&'a MountInfo> {
    let above = mounts.iter().filter(|mount| Path::new(path).starts_with(&mount.mount_point));
    above.max_by_key(|mount| mount.mount_point.as_os_str().len())
}

/// Adds other mounts of the same devices to the cluster's. With `has_unknown`, it adds all that an agent may have made.
pub fn avoided(of_cluster: &[String], has_unknown: bool) -> Vec<String> {
    let mounts = mount_table();
    let point = |mount: &MountInfo| mount.mount_point.to_string_lossy().into_owned();
    let is_of_cluster =
        |mount: &&MountInfo| of_cluster.iter().any(|path| Path::new(path) == mount.mount_point);
    let system: Vec<&str> = mounts
        .iter()
        .filter(|it| SYSTEM_MOUNTS.contains(&&*point(it)))
        .map(|it| it.majmin.as_str())
        .collect();
    let devices: Vec<&str> = mounts.iter().filter(is_of_cluster).map(|it| it.majmin.as_str()).collect();
    let may_move =
        |it: &&MountInfo| (has_unknown || devices.contains(&&*it.majmin)) && !system.contains(&&*it.majmin);
    mounts.iter().filter(may_move).map(point).chain(of_cluster.iter().cloned()).collect()
}

/// Whether the paths in the links of a process are those of this host. That holds in a chroot, and not in a container.
pub fn has_our_paths(pid: u32) -> bool {
    processes::link(pid, "root").is_some_and(|root| root != "/" || processes::shares_root(pid))
}

/// The files that the process has open for writing, each with whether it is its standard output or error.
pub fn written_files(pid: u32) -> impl Iterator<Item = (String, bool)> {
    processes::descriptors(pid).filter_map(|(link, target)| {
        // The permissions of such a link are the mode in which the file was opened.
        let is_written = !link.metadata().ok()?.permissions().readonly();
        let is_file = target.starts_with('/') && !target.starts_with("/memfd:") && !is_virtual(&target);
        (is_written && is_file).then(|| (target, link.file_name() == "1" || link.file_name() == "2"))
    })
}

pub fn is_virtual(path: &str) -> bool {
    is_below(path, &["/proc", "/sys", "/dev"]) && !is_below(path, &["/dev/shm"])
}

/// One use for each file system. `directories` are those that the program's settings name.
pub fn uses(running: &Running, directories: &[String]) -> Vec<Use> {
    let pids = || running.pids.iter().copied().filter(|pid| has_our_paths(*pid));
    let written = pids().flat_map(|pid| written_files(pid).map(|(path, _)| (path, true)));
    let working = pids().filter_map(|pid| Some((processes::link(pid, "cwd")?, false)));
    let named = directories.iter().map(|path| (path.clone(), false));
    let is_root = !running.pids.is_empty() && running.pids.iter().all(|pid| processes::uid(*pid) == Some(0));
    let (mounts, mut by_mount) = (mount_table(), BTreeMap::new());
    for (path, is_written) in written.chain(working).chain(named).filter(|(path, ..)| !is_virtual(path)) {
        if let Some(mount) = mount_of(&mounts, &path) {
            let id = running.target.id.clone();
            by_mount.entry(mount.mnt_id).or_insert(Use { id, path, is_written, is_mounted: false, is_root });
        }
    }
    by_mount.into_values().collect()
}

pub fn examine(node: &str, uses: &[Use], may_measure: bool) -> Notes {
    let (mounts, mut notes) = (mount_table(), Notes::default());
    let mut by_mount: Vec<(&MountInfo, Vec<&Use>)> = Vec::new();
    for used in uses {
        // An automount would be triggered.
        let Some(mount) = mount_of(&mounts, &used.path).filter(|mount| mount.fs_type != "autofs") else {
            continue;
        };
        if used.is_mounted && mount.mount_point != Path::new(&used.path) {
            notes.add(
                Step::Room,
                Weight::Skipped,
                format!("{}, which is no mount point on {node}", used.path),
            );
        } else if let Some((_, all)) = by_mount.iter_mut().find(|(other, _)| other.mnt_id == mount.mnt_id) {
            all.push(used);
        } else {
            by_mount.push((mount, vec![used]));
        }
    }
    if by_mount.len() > FILE_SYSTEMS_MAX {
        let further = by_mount.split_off(FILE_SYSTEMS_MAX).len();
        notes.add(Step::Room, Weight::Skipped, format!("{further} further file systems on {node}"));
    }
    let found = in_parallel(&by_mount, |(mount, uses)| examine_mount(node, mount, uses, may_measure));
    found.into_iter().flatten().flatten().for_each(|(weight, text)| notes.add(Step::Room, weight, text));
    notes
}

fn examine_mount(
    node: &str,
    mount: &MountInfo,
    uses: &[&Use],
    may_measure: bool,
) -> Option<(Weight, String)> {
    let used = uses.iter().min_by_key(|it| (!it.is_written, !it.is_mounted))?;
    let point = mount.mount_point.to_string_lossy();
    let subject = format!("the file system {point} on {node}");
    let user = match used {
        Use { is_written: true, id, path, .. } => format!("{id} writes to {path}"),
        Use { is_mounted: true, id, .. } => format!("{id} has mounted it"),
        Use { id, path, .. } => format!("{id} uses {path}"),
    };
    // A recent kernel marks a file system that it has shut after errors with `emergency_ro`.
    let has = |option| mount.mount_options.contains_key(option) || mount.super_options.contains_key(option);
    if has("ro") || has("emergency_ro") || has("shutdown") {
        let weight = if used.is_written || used.is_mounted { Weight::Cause } else { Weight::Hint };
        return Some((
            weight,
            format!("{subject} is read-only, and {user}; see 'journalctl -k' for errors of its disk"),
        ));
    }
    if !may_measure {
        return Some((
            Weight::Skipped,
            format!("the free space of {point} on {node}, because a stop may need it idle"),
        ));
    }
    Some(match measure(&point) {
        Ok(space) => match space.lack(uses.iter().all(|it| it.is_root)) {
            Some(lack) => {
                let weight = if used.is_written || used.is_mounted { Weight::Cause } else { Weight::Guess };
                (weight, format!("{subject} {lack}, and {user}"))
            }
            None => (Weight::Sound, format!("{subject} has {} free", size(space.available))),
        },
        Err(Failure::TimedOut) => {
            (Weight::Guess, format!("{subject} does not answer and may hang, and {user}"))
        }
        Err(Failure::Other(reason)) => {
            (Weight::Skipped, format!("the free space of {point} on {node}: {reason}"))
        }
    })
}

#[derive(Debug, PartialEq)]
struct Space {
    total: u64,
    available: u64,
    /// With the blocks that are reserved for root.
    free: u64,
    inodes: u64,
    free_inodes: u64,
}

impl Space {
    fn parse(text: &str) -> Option<Space> {
        let numbers: Option<Vec<u64>> = text.split_whitespace().map(|word| word.parse().ok()).collect();
        let [unit, total, available, free, inodes, free_inodes] = numbers?[..] else { return None };
        let [total, available, free] = [total, available, free].map(|blocks| blocks.saturating_mul(unit));
        Some(Space { total, available, free, inodes, free_inodes })
    }

    /// Some file systems report no size, or no inodes.
    fn lack(&self, is_root: bool) -> Option<&'static str> {
        let left = if is_root { self.free } else { self.available };
        if left < FREE_BYTES_MIN.min(self.total / 50) {
            Some("is full: no space is left")
        } else {
            (self.free_inodes < FREE_INODES_MIN.min(self.inodes)).then_some("is full: no inodes are left")
        }
    }
}

/// The space of the file system that is mounted exactly there. The caller has made sure that no stop needs it idle.
pub fn space_of_mount(directory: &str) -> Result<VolumeSpace, String> {
    if !mount_table().iter().any(|mount| mount.mount_point == Path::new(directory)) {
        return Err(format!("{directory} is no mount point"));
    }
    let Space { total, available, free, inodes, free_inodes } =
        measure(directory).map_err(|failure| match failure {
            Failure::TimedOut => format!("{directory} does not answer"),
            Failure::Other(reason) => reason,
        })?;
    let mut space = VolumeSpace::default();
    (space.size_bytes, space.used_bytes, space.available_bytes) =
        (total, total.saturating_sub(free), available);
    space.used_inodes_percent = inodes.saturating_sub(free_inodes).saturating_mul(100) / inodes.max(1);
    Ok(space)
}

fn measure(point: &str) -> Result<Space, Failure> {
    let stuck = || STUCK.lock().unwrap_or_else(PoisonError::into_inner);
    stuck().retain(|_, pid| files::text(format!("/proc/{pid}/stat")).contains("(stat) D "));
    if stuck().contains_key(point) {
        return Err(Failure::TimedOut);
    }
    let arguments = ["--file-system", "--format=%S %b %a %f %c %d", "--", point].map(str::to_owned).to_vec();
    let mut child = None;
    let output = announced_output_of("stat", arguments, MEASURE_TIMEOUT_MS, |pid| child = Some(pid));
    if let (Err(Failure::TimedOut), Some(pid)) = (&output, child) {
        stuck().insert(point.to_owned(), pid);
    }
    Space::parse(&output?).ok_or_else(|| Failure::Other("the output of stat is not known".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_system_is_full_without_blocks_or_without_inodes() {
        let lack = |text, is_root| Space::parse(text).unwrap().lack(is_root);
        assert_eq!(lack("4096 100000 0 5000 100 50", false), Some("is full: no space is left"));
        assert_eq!(lack("4096 100000 900 900 100 0", false), Some("is full: no inodes are left"));
        for sound in ["4096 100000 0 5000 100 50", "4096 0 0 0 0 0", "4096 16 15 15 100 99"] {
            assert_eq!(lack(sound, true), None, "{sound}");
        }
        assert_eq!(Space::parse("4096 ? 1"), None);
    }

    #[test]
    fn no_child_looks_at_a_file_system_during_a_stop() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().canonicalize().unwrap().to_string_lossy().into_owned();
        let uses = [Use { id: "db".to_owned(), path, is_written: true, is_mounted: false, is_root: false }];
        let notes = examine("n1", &uses, false).0;
        assert!(
            matches!(&notes[..], [note] if note.weight == Weight::Skipped && note.text.contains("a stop"))
        );
    }
}

//! Recognises a node that was wiped as one wipes Pacemaker, by deleting its [`cib.xml`](crate::cib_copy).
//!
//! A wrong verdict would empty a sound cluster. So the only evidence is the record of a clean stop, any doubt means that
//! there was no wipe, and a reset deletes nothing.

use crate::{Paths, cib_copy, files};
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{ErrorKind, Result};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The state of the disk when the cluster stopped on this node, with the copy synced.
#[derive(Serialize, Deserialize)]
pub struct StopRecord {
    /// Every start changes it, also that of a release which would leave this record in place.
    incarnation: u64,
    /// `None` on a file system without that time.
    directory_created: Option<SystemTime>,
    conf_modified: Option<i64>,
    key_modified: Option<i64>,
}

impl StopRecord {
    fn of_now(paths: &Paths) -> Option<StopRecord> {
        Some(StopRecord {
            incarnation: fs::read_to_string(paths.incarnation()).ok()?.trim().parse().ok()?,
            directory_created: paths
                .pacemaker_cib()
                .metadata()
                .and_then(|directory| directory.created())
                .ok(),
            conf_modified: modified(&paths.corosync_conf()),
            key_modified: modified(&paths.corosync_authkey()),
        })
    }

    /// Syncs the copy, and then records that it is on the disk.
    pub fn write(paths: &Paths) -> Result<()> {
        let copy = cib_copy::path(paths);
        fs::File::open(&copy)?.sync_all()?;
        // The two directories above it may be new too.
        copy.ancestors().take(3).try_for_each(files::sync_parent)?;
        files::sync_tree(&paths.incarnation())?;
        files::sync_parent(&paths.incarnation())?;
        let record = StopRecord::of_now(paths).ok_or(ErrorKind::InvalidData)?;
        files::write_whole(&paths.stop_record(), &serde_json::to_vec(&record)?, 0o600)
    }

    /// `None` unless the last process of the core has left an intact record.
    pub fn read(paths: &Paths) -> Option<StopRecord> {
        let record: StopRecord =
            serde_json::from_slice(&files::read_optional(&paths.stop_record()).ok()??).ok()?;
        (record.incarnation == StopRecord::of_now(paths)?.incarnation).then_some(record)
    }

    /// Whether corosync.conf was deleted or written since the stop.
    pub fn has_other_conf(&self, paths: &Paths) -> bool {
        modified(&paths.corosync_conf()) != self.conf_modified
    }

    fn has_other_key(&self, paths: &Paths) -> bool {
        modified(&paths.corosync_authkey()) != self.key_modified
    }

    /// Whether corosync.conf and the key were deleted while the cluster ran. Its stop has then written the copy again.
    pub fn was_wiped_before_stop(&self) -> bool {
        self.conf_modified.is_none() && self.key_modified.is_none()
    }

    /// The whole directory also goes with a purge of Pacemaker's packages or a missing mount, so that alone is no wipe.
    /// Nor is it one with only a new corosync.conf or only a new key, which a sound cluster gets too.
    fn shows_wipe(&self, paths: &Paths) -> bool {
        let is_gone =
            cib_copy::path(paths).symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let is_same_directory = paths
            .pacemaker_cib()
            .metadata()
            .is_ok_and(|directory| directory.created().ok() == self.directory_created);
        is_gone && (is_same_directory || (self.has_other_conf(paths) && self.has_other_key(paths)))
    }
}

fn modified(path: &Path) -> Option<i64> {
    path.metadata().ok().map(|file| file.mtime())
}

pub fn is_wiped(paths: &Paths) -> bool {
    StopRecord::read(paths).is_some_and(|record| record.shows_wipe(paths))
}

/// Empties the store of a wiped node, and returns whether it did. The next call completes an interrupted one.
pub fn set_aside_if_wiped(paths: &Paths) -> Result<bool> {
    let Some(record) = StopRecord::read(paths).filter(|record| record.shows_wipe(paths)) else {
        return Ok(false);
    };
    let directory = paths.before_reset().join(record.incarnation.to_string());
    files::private_folder(&directory)?;
    let mut moved = entries_by_number(&paths.cib())?;
    if record.has_other_conf(paths) {
        let of_old_conf = [paths.found_nodes(), paths.corosync_conf_version(), paths.corosync_conf_changed()];
        moved.extend(of_old_conf);
    }
    // The files move one by one, because the store may be a mount point or a link.
    for path in moved.iter().filter(|path| path.is_file() && **path != paths.stop_record()) {
        let target = directory.join(path.file_name().unwrap_or_default());
        if fs::rename(path, &target).is_err() {
            files::write_whole(&target, &fs::read(path)?, 0o600)?;
            fs::remove_file(path)?;
        }
    }
    fs::File::open(&directory)?.sync_all()?;
    files::remove(&paths.stop_record())
}

/// The file of the configuration that the last reset has set aside, until an administrator deletes it.
pub fn saved_configuration(paths: &Paths) -> Option<PathBuf> {
    let last =
        |directory: &Path| entries_by_number(directory).ok()?.pop().filter(|path| number(path).is_some());
    last(&last(&paths.before_reset())?)
}

/// Those without a number come first.
fn entries_by_number(directory: &Path) -> Result<Vec<PathBuf>> {
    let mut entries = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    entries.sort_by_key(|path| number(path));
    Ok(entries)
}

pub(crate) fn number(path: &Path) -> Option<u64> {
    path.file_stem()?.to_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(path: PathBuf, text: &str) {
        files::write_volatile(&path, text.as_bytes(), 0o600).unwrap();
    }

    /// Whether a node that has stopped cleanly is reset after `change`.
    fn is_reset_after(change: impl Fn(&Paths)) -> bool {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        put(paths.incarnation(), "7\n");
        put(paths.corosync_conf(), "old");
        fs::File::open(paths.corosync_conf()).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        for name in ["9.xml", "10.xml", "newest"] {
            put(paths.cib().join(name), name);
        }
        cib_copy::write(&paths, "<cib/>").unwrap();
        StopRecord::write(&paths).unwrap();
        change(&paths);
        let is_reset = set_aside_if_wiped(&paths).unwrap();
        let newest = saved_configuration(&paths).unwrap_or(paths.cib().join("10.xml"));
        assert_eq!(fs::read_to_string(newest).unwrap(), "10.xml");
        assert_eq!(fs::read_dir(paths.cib()).unwrap().count() == 0, is_reset);
        assert!(!is_wiped(&paths));
        is_reset
    }

    fn delete_copy(paths: &Paths) {
        fs::remove_file(cib_copy::path(paths)).unwrap();
    }

    #[test]
    fn only_a_deleted_copy_resets() {
        assert!(is_reset_after(delete_copy));
        assert!(!is_reset_after(|paths| put(cib_copy::path(paths), "")));
        assert!(!is_reset_after(|paths| put(paths.corosync_conf(), "renamed")));
    }

    #[test]
    fn a_deleted_directory_needs_a_new_conf_and_a_new_key() {
        let purge = |paths: &Paths| fs::remove_dir_all(paths.pacemaker_cib()).unwrap();
        assert!(!is_reset_after(purge));
        for file in [Paths::corosync_conf, Paths::corosync_authkey] {
            assert!(!is_reset_after(|paths| {
                purge(paths);
                put(file(paths), "new");
            }));
        }
        assert!(is_reset_after(|paths| {
            purge(paths);
            put(paths.corosync_authkey(), "new");
            put(paths.corosync_conf(), "new");
        }));
    }

    #[test]
    fn a_damaged_or_outdated_record_is_no_evidence() {
        for (file, text) in [(Paths::stop_record as fn(&Paths) -> PathBuf, "{"), (Paths::incarnation, "8")] {
            assert!(!is_reset_after(|paths| {
                delete_copy(paths);
                put(file(paths), text);
            }));
        }
    }
}

//! Finds out whether systemd would start a unit from files that have changed since it read them.
//!
//! Its property `NeedDaemonReload` is not enough. That also reacts to our drop-in, and it misses a file that is put in
//! place with an older time, as by a copy, an undo or a package. So the times of the inodes' last changes count too.

use super::client::Systemd;
use super::drop_in;
use crate::systemd::bus::UNIT_INTERFACE;
use crate::systemd::state::Outcome;
use rhapsody_host::system::RUNTIME_UNITS;
use rhapsody_host::{Paths, files};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A file here may override a unit, or belong to one that starts with it.
const LOCAL_UNITS: &str = "/etc/systemd/system";
/// systemd does not notice a new directory of drop-ins here for a unit that it has loaded.
const OTHER_UNITS: [&str; 4] =
    [RUNTIME_UNITS, "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

/// Its time is that of our last reload, because an older systemd notes only that of the boot.
fn reload_marker() -> PathBuf {
    Paths::from_env().units_read()
}

impl Systemd {
    /// Call it before the drop-in is written.
    pub(super) fn has_unread_changes(&mut self, unit: &str) -> Result<bool, Outcome> {
        let drop_ins = self.property(unit, UNIT_INTERFACE, "DropInPaths")?.texts().unwrap_or_default();
        let (ours, mut paths): (Vec<PathBuf>, Vec<PathBuf>) =
            drop_ins.into_iter().map(PathBuf::from).partition(|path| drop_in::is_ours(path));
        if ours.is_empty() && !drop_in::exists(unit) && self.needs_daemon_reload(unit)? {
            return Ok(true);
        }
        paths.extend(self.property(unit, UNIT_INTERFACE, "FragmentPath")?.text().map(PathBuf::from));
        // A generator writes its units during a reload.
        paths.retain(|path| !path.starts_with("/run/systemd") || path.starts_with("/run/systemd/system"));
        paths.extend(with_entries(Path::new(LOCAL_UNITS)).iter().flat_map(|path| with_entries(path)));
        for name in self.property(unit, UNIT_INTERFACE, "Names")?.texts().unwrap_or_default() {
            paths.extend(OTHER_UNITS.iter().flat_map(|units| drop_ins_in(Path::new(units), &name)));
        }
        let read_at = self.reloaded_at()?;
        Ok(paths.iter().any(|path| has_changed_since(path, read_at)))
    }

    pub(super) fn reloaded_at(&mut self) -> Result<SystemTime, Outcome> {
        last_reload(&reload_marker(), |name| self.manager_time(name))
    }

    /// If systemd refuses the reload, the unit is started all the same.
    pub(super) fn read_changes(&mut self) -> Result<(), Outcome> {
        let _ = files::write_volatile(&reload_marker(), b"", 0o600);
        if self.call_manager("Reload", &[])?.is_err() {
            let _ = files::remove(&reload_marker());
        }
        Ok(())
    }
}

/// `property` returns `None` for a time that this systemd does not have.
fn last_reload<E>(
    marker: &Path,
    mut property: impl FnMut(&str) -> Result<Option<SystemTime>, E>,
) -> Result<SystemTime, E> {
    let ours = marker.metadata().and_then(|marker| marker.modified()).ok();
    Ok(ours
        .max(property("UnitsLoadTimestamp")?)
        .max(property("UnitsLoadStartTimestamp")?)
        .unwrap_or(UNIX_EPOCH))
}

/// The unit's drop-ins and their directories. They include those of its type, its template and its prefixes.
fn drop_ins_in(units: &Path, unit: &str) -> Vec<PathBuf> {
    let (stem, kind) = unit.rsplit_once('.').unwrap_or_default();
    let shared = stem.match_indices(['-', '@']).map(|(end, _)| format!("{}.{kind}", &stem[..=end]));
    let names = shared.chain([unit.to_owned(), kind.to_owned()]);
    // Our own drop-in changes the time of its directory too.
    let is_ours = |path: &Path| drop_in::is_ours(path) || path.parent() == Some(Path::new(RUNTIME_UNITS));
    names.flat_map(|name| with_entries(&units.join(name + ".d"))).filter(|path| !is_ours(path)).collect()
}

fn with_entries(path: &Path) -> Vec<PathBuf> {
    path.read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .chain([path.to_owned()])
        .collect()
}

/// A time in the future is from before the clock was set back, and would cost a reload at each start.
fn has_changed_since(path: &Path, time: SystemTime) -> bool {
    path.metadata().is_ok_and(|file| {
        let changed = UNIX_EPOCH + Duration::new(file.ctime().max(0) as u64, file.ctime_nsec() as u32);
        (file.is_file() || file.is_dir()) && time < changed && changed <= SystemTime::now()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_arrives_with_an_old_time_has_changed() {
        let (before, file) =
            (SystemTime::now() - Duration::from_secs(5), tempfile::NamedTempFile::new().unwrap());
        file.as_file().set_modified(UNIX_EPOCH).unwrap();
        assert!(has_changed_since(file.path(), before));
        assert!(!has_changed_since(file.path(), SystemTime::now()));
    }

    #[test]
    fn a_systemd_without_the_time_of_its_reload_is_reloaded_once_for_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let [unit, marker] = ["unit", "marker"].map(|name| directory.path().join(name));
        let boot = SystemTime::now() - Duration::from_secs(60);
        let old_systemd = |name: &str| Ok::<_, ()>((name == "UnitsLoadStartTimestamp").then_some(boot));
        for (written, needs_reload) in [(&unit, true), (&marker, false)] {
            std::fs::write(written, "").unwrap();
            assert_eq!(has_changed_since(&unit, last_reload(&marker, old_systemd).unwrap()), needs_reload);
        }
    }

    #[test]
    fn drop_ins_are_found_under_each_name_that_applies() {
        let units = tempfile::tempdir().unwrap();
        for name in ["my-db@1.service", "my-db@.service", "my-.service", "service", "other.service"] {
            let file = units.path().join(format!("{name}.d/site.conf"));
            files::write_volatile(&file, b"", 0o600).unwrap();
            assert_eq!(drop_ins_in(units.path(), "my-db@1.service").contains(&file), name != "other.service");
        }
    }
}

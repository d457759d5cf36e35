//! sbd on this host: its configuration file, watchdogs and disks.

use crate::app::App;
use rhapsody_host::{Paths, Process, files};
use rhapsody_requests::daemons::{DiskCheck, ServiceState, WatchdogCheck, sbd_settings};
use rhapsody_text::input::{self, Kind};
use rhapsody_watchdog::sysconfig::{self, Settings};
use std::collections::BTreeMap;
use std::fs::Metadata;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

/// The major and minor number of `/dev/watchdog`, which is not in the kernel's class `watchdog`.
const DEV_WATCHDOG: (u32, u32) = (10, 130);

/// Whether the core holds the watchdog itself, in place of the sbd daemon.
pub fn is_built_in(app: &App) -> bool {
    !app.engine().capabilities().external_daemons
}

/// The state of the built-in sbd. `unit` is that of the sbd daemon, which runs alongside the core only if it has a
/// disk.
pub fn built_in_state(paths: &Paths, unit: ServiceState) -> ServiceState {
    let has_disks = Settings::read(paths).is_ok_and(|settings| !settings.disks.is_empty());
    let feeder = std::fs::read_to_string(paths.watchdog("pid")).ok().and_then(|text| text.parse().ok());
    ServiceState {
        installed: true,
        enabled: sysconfig::is_enabled(paths) || (unit.enabled && has_disks),
        running: feeder.is_some_and(Process::is_alive) || unit.running,
    }
}

/// Enables or disables the built-in sbd. This takes effect at the next start of the core.
pub fn enable_built_in(paths: &Paths, enabled: bool) -> anyhow::Result<()> {
    if enabled {
        // Refuse if the configuration is not valid.
        Settings::read(paths).map_err(anyhow::Error::msg)?;
        files::write_whole(&paths.watchdog_enabled(), b"", 0o644)?;
    } else {
        files::remove(&paths.watchdog_enabled())?;
    }
    Ok(())
}

/// Returns the text of the configuration, or `None` if there is none.
pub fn config(paths: &Paths) -> std::io::Result<Option<String>> {
    input::optional_file(sysconfig::path(paths), Kind::Settings)
}

/// The variables in the configuration. There are none without a file.
pub fn settings(paths: &Paths) -> std::io::Result<BTreeMap<String, String>> {
    Ok(sbd_settings(&config(paths)?.unwrap_or_default()))
}

pub fn write_config(paths: &Paths, text: &str) -> std::io::Result<()> {
    // Refuse a text that could not be read back.
    let text = input::stream(text.as_bytes(), Kind::Settings)?;
    files::write_whole(&sysconfig::path(paths), text.as_bytes(), 0o644)?;
    // An outdated copy could make the new file look cut short.
    sysconfig::keep_intact_copy(paths, &text).or_else(|_| files::remove(&paths.sbd_intact()).map(drop))
}

/// Checks that a path exists and is a block device.
pub fn check_disk(path: String) -> DiskCheck {
    let file = std::fs::metadata(&path);
    DiskCheck {
        path,
        exist: file.is_ok(),
        block_device: file.is_ok_and(|file| file.file_type().is_block_device()),
    }
}

/// Checks that an absolute path exists and is a watchdog.
pub fn check_watchdog(path: String) -> WatchdogCheck {
    let file = std::fs::metadata(&path).ok().filter(|_| path.starts_with('/'));
    WatchdogCheck { path, exist: file.is_some(), is_supported: file.as_ref().is_some_and(is_watchdog) }
}

/// Identifies a watchdog by its device number, because opening one arms it.
fn is_watchdog(file: &Metadata) -> bool {
    if !file.file_type().is_char_device() {
        return false;
    }
    let (major, minor) = (rustix::fs::major(file.rdev()), rustix::fs::minor(file.rdev()));
    let class = std::fs::read_link(format!("/sys/dev/char/{major}:{minor}/subsystem"));
    (major, minor) == DEV_WATCHDOG || class.is_ok_and(|class| class.ends_with("watchdog"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_existing_file_is_read_and_written() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        assert_eq!(config(&paths).unwrap(), None);
        let [sysconfig, default] = paths.sbd();
        for (path, text) in [(default, "SBD_OPTS=debian"), (sysconfig, "SBD_OPTS=redhat")] {
            files::write_volatile(&path, text.as_bytes(), 0o644).unwrap();
            assert_eq!(config(&paths).unwrap().as_deref(), Some(text));
            write_config(&paths, "SBD_OPTS=new").unwrap();
            assert_eq!(std::fs::read_to_string(path).unwrap(), "SBD_OPTS=new");
        }
    }

    #[test]
    fn other_devices_are_neither_disks_nor_watchdogs() {
        assert!(!check_disk("/no/such/device".into()).exist);
        assert!(!check_disk("/dev/null".into()).block_device);
        let null = check_watchdog("/dev/null".into());
        assert!(null.exist && !null.is_supported);
    }
}

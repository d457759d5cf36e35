//! sbd on this host: its configuration file, watchdogs and disks.

use rhapsody_host::{Paths, files};
use rhapsody_rest::daemons::{DiskCheck, WatchdogCheck, sbd_settings};
use rhapsody_text::input::{self, Kind};
use std::collections::BTreeMap;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::PathBuf;

/// The file that exists, or else the one that the distribution's unit reads.
fn config_path(paths: &Paths) -> PathBuf {
    let [sysconfig, default] = paths.sbd();
    let is_debian = default.exists() || paths.at("/etc/debian_version").exists();
    if !sysconfig.exists() && is_debian { default } else { sysconfig }
}

/// The text of the configuration; `None` where there is none.
pub fn config(paths: &Paths) -> std::io::Result<Option<String>> {
    input::optional_file(config_path(paths), Kind::Settings)
}

pub fn settings(paths: &Paths) -> std::io::Result<BTreeMap<String, String>> {
    Ok(sbd_settings(&config(paths)?.unwrap_or_default()))
}

pub fn write_config(paths: &Paths, text: &str) -> std::io::Result<()> {
    // What could not be read back is not written.
    let text = input::stream(text.as_bytes(), Kind::Settings)?;
    files::write_whole(&config_path(paths), text.as_bytes(), 0o644)
}

pub fn check_disk(path: String) -> DiskCheck {
    let file = std::fs::metadata(&path);
    DiskCheck {
        path,
        exist: file.is_ok(),
        block_device: file.is_ok_and(|file| file.file_type().is_block_device()),
    }
}

/// Goes by the device number, because opening a watchdog arms it.
pub fn check_watchdog(path: String) -> WatchdogCheck {
    let file = std::fs::metadata(&path).ok().filter(|_| path.starts_with('/'));
    let is_supported = file.as_ref().filter(|file| file.file_type().is_char_device()).is_some_and(|file| {
        let (major, minor) = (rustix::fs::major(file.rdev()), rustix::fs::minor(file.rdev()));
        let class = std::fs::read_link(format!("/sys/dev/char/{major}:{minor}/subsystem"));
        // /dev/watchdog has a fixed number outside of the class.
        (major, minor) == (10, 130) || class.is_ok_and(|class| class.ends_with("watchdog"))
    });
    WatchdogCheck { path, exist: file.is_some(), is_supported }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_existing_file_is_read_and_written() {
        let paths = Paths::below(crate::testing::folder("sbd"));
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

//! The local time zone, which can change while a daemon runs, and the zones that `TZ` can name.

use jiff::tz::TimeZone;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{LazyLock, Mutex, PoisonError};

/// The local time zone, from `TZ` or else from `/etc/localtime`. The file is read again when it has changed.
pub fn local_zone() -> TimeZone {
    static HAS_VARIABLE: LazyLock<bool> = LazyLock::new(|| std::env::var_os("TZ").is_some());
    static FILE: Mutex<ZoneFile> = Mutex::new(ZoneFile(None));
    // `TimeZone::system` first lists all installed zones, which takes a quarter of the run time of the `status`
    // command. So it is only the fallback.
    static FALLBACK: LazyLock<TimeZone> = LazyLock::new(|| {
        let of_variable = || zone_without_rule(&std::env::var("TZ").ok()?);
        TimeZone::try_system().ok().or_else(of_variable).unwrap_or_else(TimeZone::system)
    });
    if *HAS_VARIABLE {
        return FALLBACK.clone();
    }
    let of_file = FILE.lock().unwrap_or_else(PoisonError::into_inner).read(Path::new("/etc/localtime"));
    of_file.unwrap_or_else(|| FALLBACK.clone())
}

/// The zone for a value of `TZ`: a name, the path of a zone's file, or a rule of POSIX. An empty value means UTC.
pub fn named_zone(value: &str) -> Option<TimeZone> {
    const FILE_BYTES_MAX: u64 = 1 << 20;
    let name = value.strip_prefix(':').unwrap_or(value);
    if name.is_empty() {
        return Some(TimeZone::UTC);
    }
    if name.starts_with('/') {
        // The value can come from a CIB, and so name any file.
        Path::new(name)
            .metadata()
            .ok()
            .filter(|file| file.is_file() && (1..FILE_BYTES_MAX).contains(&file.len()))?;
        return TimeZone::tzif(name, &std::fs::read(name).ok()?).ok();
    }
    TimeZone::posix(name).or_else(|_| TimeZone::get(name)).ok().or_else(|| zone_without_rule(name))
}

pub(super) fn zone_without_rule(text: &str) -> Option<TimeZone> {
    TimeZone::posix(&with_default_rule(text)).ok()
}

/// A `TZ` such as `CET-1CEST` does not say when the clocks change. glibc then takes the days of the United States.
fn with_default_rule(text: &str) -> String {
    format!("{text},M3.2.0,M11.1.0")
}

/// The inode, the length and the time of the last change, which identify one version of a file.
type Stamp = (u64, u64, i64, i64);

/// The zone that was last read.
struct ZoneFile(Option<(Stamp, TimeZone)>);

impl ZoneFile {
    /// While the file is missing or half written, the last zone stays. A moment of UTC could stop a resource.
    fn read(&mut self, path: &Path) -> Option<TimeZone> {
        if let Ok(stamp) =
            path.metadata().map(|file| (file.ino(), file.len(), file.ctime(), file.ctime_nsec()))
            && self.0.as_ref().is_none_or(|(known, _)| *known != stamp)
            && let Some(zone) =
                std::fs::read(path).ok().and_then(|bytes| TimeZone::tzif("local", &bytes).ok())
        {
            self.0 = Some((stamp, zone));
        }
        self.0.as_ref().map(|(_, zone)| zone.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A zone with one fixed offset, in version 1 of RFC 8536.
    fn tzif(offset_s: i32, name: &str) -> Vec<u8> {
        let counts = [0, 0, 0, 0, 1, name.len() as u32 + 1].map(u32::to_be_bytes).concat();
        [b"TZif".as_slice(), &[0; 16], &counts, &offset_s.to_be_bytes(), &[0, 0], name.as_bytes(), &[0]]
            .concat()
    }

    #[test]
    fn every_form_of_the_variable_names_a_zone() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, tzif(3600, "CET")).unwrap();
        let offset = |value: &str| named_zone(value).map(|zone| crate::time::offset_s(&zone, 0));
        assert_eq!(offset(&format!(":{}", file.path().display())), Some(3600));
        assert_eq!(["", "UTC", "JST-9", "CET-1CEST"].map(offset), [0, 0, 32400, 3600].map(Some));
        assert_eq!(["Asia/Tokio", "/dev/zero"].map(offset), [None, None]);
    }

    #[test]
    fn a_changed_file_is_followed_and_a_broken_one_is_not() {
        let path = std::env::temp_dir().join(format!("rhapsody-zone-{}", std::process::id()));
        let mut file = ZoneFile(None);
        let mut offset =
            || file.read(&path).map(|zone| zone.to_offset(jiff::Timestamp::UNIX_EPOCH).seconds());
        for (bytes, expected) in
            [(tzif(3600, "CET"), 3600), (b"TZ".to_vec(), 3600), (tzif(7200, "SAST"), 7200)]
        {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(offset(), Some(expected));
        }
        std::fs::remove_file(&path).unwrap();
        assert_eq!(offset(), Some(7200));
    }
}

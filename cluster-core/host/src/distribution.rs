//! What differs by distribution, from the table that the installers use too.

use crate::{Paths, system};
use std::path::PathBuf;
use std::str::SplitWhitespace;

const TABLE: &str = include_str!("../../../packaging/node/distributions");
/// The id of the row for all distributions that have none of their own.
const FALLBACK_ID: &str = "other";
/// The families whose Pacemaker gives a new cluster a stickiness, each with the first such `VERSION_ID`.
const STICKY_SINCE: [(&str, &[u32]); 2] = [("rhel", &[9]), ("suse", &[15, 4])];

/// The first three columns of a line in [`TABLE`].
struct Row {
    /// Values of `ID` or `ID_LIKE`, separated by commas.
    ids: &'static str,
    /// The directory of Corosync's log.
    corosync_logs: &'static str,
    /// The directory in which pcs installs its pcsd.
    pcsd: &'static str,
}

fn rows() -> impl Iterator<Item = Row> {
    TABLE.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut columns = line.split_whitespace();
        Some(Row { ids: columns.next()?, corosync_logs: columns.next()?, pcsd: columns.next()? })
    })
}

/// The row for the distribution that an `os-release` file describes: by `ID`, then by `ID_LIKE`, then `other`.
fn find_row(os_release: &str) -> Option<Row> {
    let mut ids = os_release_words(os_release, "ID")
        .chain(os_release_words(os_release, "ID_LIKE"))
        .chain([FALLBACK_ID]);
    ids.find_map(|id| rows().find(|row| row.ids.split(',').any(|row_id| row_id == id)))
}

/// The words in the value of an os-release(5) variable. The last assignment counts.
fn os_release_words<'a>(os_release: &'a str, variable: &str) -> SplitWhitespace<'a> {
    let value = os_release.lines().rev().find_map(|line| line.strip_prefix(variable)?.strip_prefix('='));
    value.unwrap_or_default().trim().trim_matches(['"', '\'']).split_whitespace()
}

fn is_sticky(os_release: &str) -> bool {
    let version = os_release_words(os_release, "VERSION_ID").next().unwrap_or_default();
    let version: Vec<u32> = version.split('.').map_while(|number| number.parse().ok()).collect();
    let ids = find_row(os_release).map_or("", |row| row.ids);
    STICKY_SINCE
        .iter()
        .any(|(family, since)| ids.split(',').any(|id| id == *family) && version.as_slice() >= *since)
}

impl Paths {
    fn os_release(&self) -> String {
        let read = |path| std::fs::read_to_string(self.at(path)).ok();
        read(system::OS_RELEASE).or_else(|| read("/usr/lib/os-release")).unwrap_or_default()
    }

    /// Whether a new cluster on this distribution begins with a `resource-stickiness`.
    pub fn has_default_stickiness(&self) -> bool {
        is_sticky(&self.os_release())
    }

    /// The directory of Corosync's log on this distribution. It is a value for corosync.conf, so it is not below the
    /// root.
    pub fn corosync_log_directory(&self) -> &'static str {
        find_row(&self.os_release()).map_or("/var/log/corosync", |row| row.corosync_logs)
    }

    /// The `logfile` of a new corosync.conf.
    pub fn corosync_logfile(&self) -> String {
        format!("{}/corosync.log", self.corosync_log_directory())
    }

    /// The paths at which distributions install the main file of pcs's own pcsd.
    pub fn original_pcsd(&self) -> impl Iterator<Item = PathBuf> {
        rows().map(|row| self.at(row.pcsd).join("pcsd.rb"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_is_found_by_id_then_by_id_like() {
        for (os_release, ids) in [
            ("NAME=Debian\nID=debian\n", "debian"),
            ("ID=ubuntu\nID_LIKE=debian\n", "ubuntu"),
            ("VERSION_ID=9\nID=\"rocky\"\r\nID_LIKE=\"rhel centos fedora\"\n", "rhel,fedora"),
            ("ID='sles'\nID_LIKE=\"suse\"", "suse"),
            ("ID=arch", "other"),
            ("ID=", "other"),
            ("", "other"),
        ] {
            assert_eq!(find_row(os_release).unwrap().ids, ids, "{os_release}");
        }
    }

    #[test]
    fn red_hat_has_its_own_paths() {
        assert_eq!(find_row("ID=rhel").unwrap().corosync_logs, "/var/log/cluster");
        assert!(Paths::default().original_pcsd().any(|path| path.ends_with("usr/lib64/pcsd/pcsd.rb")));
    }

    #[test]
    fn stickiness_begins_with_rhel_9_and_sles_15_sp4() {
        let sticky = |(like, version): (&str, &str)| {
            is_sticky(&format!("ID=x\nID_LIKE={like}\nVERSION_ID=\"{version}\""))
        };
        assert!(
            [("rhel", "9"), ("fedora", "10.0"), ("suse", "15.4"), ("suse", "16")].into_iter().all(sticky)
        );
        assert!(
            ![("rhel", "8.10"), ("rhel", ""), ("suse", "15.3"), ("ubuntu", "24.04")].into_iter().any(sticky)
        );
    }
}

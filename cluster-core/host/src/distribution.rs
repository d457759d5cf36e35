//! The paths that differ by distribution, from the table that the installers use too.

use crate::Paths;
use std::path::PathBuf;

const TABLE: &str = include_str!("../../../packaging/distributions");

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
fn row_of(os_release: &str) -> Option<Row> {
    let words = |key: &'static str| {
        let value = os_release.lines().filter_map(|line| line.strip_prefix(key)).next_back();
        value.unwrap_or_default().trim().trim_matches(['"', '\'']).split_whitespace()
    };
    let mut ids = words("ID=").chain(words("ID_LIKE=")).chain(["other"]);
    ids.find_map(|id| rows().find(|row| row.ids.split(',').any(|known| known == id)))
}

impl Paths {
    /// The directory of Corosync's log on this distribution. It is a value for corosync.conf, so it is not below the
    /// root.
    pub fn corosync_log_directory(&self) -> &'static str {
        let read = |path| std::fs::read_to_string(self.at(path)).ok();
        let os_release = read("/etc/os-release").or_else(|| read("/usr/lib/os-release"));
        row_of(&os_release.unwrap_or_default()).map_or("/var/log/corosync", |row| row.corosync_logs)
    }

    /// The `logfile` of a new corosync.conf.
    pub fn corosync_logfile(&self) -> String {
        format!("{}/corosync.log", self.corosync_log_directory())
    }

    /// The main file of pcs's own pcsd, at its path on each distribution.
    pub fn original_pcsd(&self) -> impl Iterator<Item = PathBuf> {
        rows().map(|row| self.at(row.pcsd).join("pcsd.rb"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_derivative_gets_the_row_of_its_parent() {
        for (os_release, ids) in [
            ("NAME=Debian\nID=debian\n", "debian"),
            ("ID=ubuntu\nID_LIKE=debian\n", "ubuntu"),
            ("VERSION_ID=9\nID=\"rocky\"\r\nID_LIKE=\"rhel centos fedora\"\n", "rhel,fedora"),
            ("ID='sles'\nID_LIKE=\"suse\"", "suse"),
            ("ID=arch", "other"),
            ("ID=", "other"),
            ("", "other"),
        ] {
            assert_eq!(row_of(os_release).unwrap().ids, ids, "{os_release}");
        }
    }

    #[test]
    fn red_hats_paths_are_known() {
        assert_eq!(row_of("ID=rhel").unwrap().corosync_logs, "/var/log/cluster");
        assert!(Paths::default().original_pcsd().any(|path| path.ends_with("usr/lib64/pcsd/pcsd.rb")));
    }
}

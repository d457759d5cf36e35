//! Variables that the administrator gives to all agents, such as `https_proxy`: those of the cluster's systemd
//! unit, and those of /etc/default/pacemaker or /etc/sysconfig/pacemaker, which take precedence.

use crate::environment_file;
use rhapsody_cib::rules::Dialect;
use rhapsody_host::Paths;
use std::collections::BTreeMap;

/// The variables of this process that agents do not get. An entry that ends in `_` is a prefix.
const NOT_INHERITED: &[&str] = &[
    // systemd sets these for the daemon itself.
    "HOME",
    "INVOCATION_ID",
    "JOURNAL_STREAM",
    "LISTEN_",
    "LOGNAME",
    "MAINPID",
    "MEMORY_PRESSURE_",
    "NOTIFY_SOCKET",
    "SHELL",
    "SYSTEMD_EXEC_PID",
    "USER",
    "WATCHDOG_",
    // Agents parse the output of programs, which a locale would change.
    "LANG",
    "LANGUAGE",
    "LC_",
    // These would change the parameters of every resource, or the CIB that its agent sees.
    "CIB_",
    "OCF_RESKEY_",
];

/// Collects the administrator's variables. Files that cannot be read are skipped.
pub(crate) fn load(paths: &Paths) -> BTreeMap<String, String> {
    let mut variables = inherited(process_variables());
    variables.extend(of_files(paths));
    variables
}

/// The `TZ` that the files set. Pacemaker's daemons get it too, so it is the time zone of the cluster.
pub fn cluster_zone(paths: &Paths) -> Option<String> {
    match of_files(paths).remove("TZ")?.as_str() {
        // This is the machine's own zone, and only saves the C library from checking the file.
        "/etc/localtime" | ":/etc/localtime" => None,
        "" => Some("UTC".to_owned()),
        zone => Some(zone.to_owned()),
    }
}

/// Makes this process read rules in the [zone of the cluster](cluster_zone) unless a CIB names its own.
pub fn assume_cluster_zone() {
    Dialect::assume(|| Dialect { zone: cluster_zone(&Paths::from_env()), is_strict: false });
}

fn of_files(paths: &Paths) -> BTreeMap<String, String> {
    let contents = paths.agent_environment().into_iter().filter_map(|file| std::fs::read(file).ok());
    contents.flat_map(|bytes| environment_file::parse(&String::from_utf8_lossy(&bytes))).collect()
}

/// The variables of this process that are valid UTF-8.
fn process_variables() -> BTreeMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect()
}

/// The variables to pass on. There are none unless systemd has started this process, because agents must not depend
/// on a user's shell.
fn inherited(mut variables: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let is_systemd_service = variables.contains_key("INVOCATION_ID");
    variables.retain(|name, _| is_systemd_service && !is_withheld(name));
    variables
}

fn is_withheld(name: &str) -> bool {
    NOT_INHERITED
        .iter()
        .any(|&entry| if entry.ends_with('_') { name.starts_with(entry) } else { name == entry })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inherited_names(names: &[&str]) -> Vec<String> {
        let variables = names.iter().map(|name| ((*name).to_owned(), String::new())).collect();
        inherited(variables).into_keys().collect()
    }

    #[test]
    fn a_service_passes_on_only_the_administrators_variables() {
        let names = ["INVOCATION_ID", "NOTIFY_SOCKET", "LC_ALL", "OCF_RESKEY_ip", "USERS", "https_proxy"];
        assert_eq!(inherited_names(&names), ["USERS", "https_proxy"]);
    }

    #[test]
    fn the_last_tz_in_the_file_is_the_zone_of_the_cluster() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let [_, file] = paths.agent_environment();
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        for (text, zone) in [
            ("TZ=UTC\nTZ='Asia/Tokyo'", Some("Asia/Tokyo")),
            ("TZ=", Some("UTC")),
            ("TZ=:/etc/localtime", None),
            ("# TZ=UTC", None),
        ] {
            std::fs::write(&file, text).unwrap();
            assert_eq!(cluster_zone(&paths).as_deref(), zone, "{text}");
        }
    }

    #[test]
    fn a_process_outside_systemd_passes_on_nothing() {
        assert!(inherited_names(&["NOTIFY_SOCKET", "USERS", "https_proxy"]).is_empty());
    }
}

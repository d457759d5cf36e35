//! Paths and switches that tests override through the environment.
//!
//! The conformance tests replay recorded tests of pcs, which replace some of pcs's files and programs. These variables
//! describe the same replacements to this program. `RHAPSODY_SETTING_*`, `RHAPSODY_AGENTS_DIR` and
//! `RHAPSODY_TEST_MOCKS` are read only here. pcsd and the core ignore them.

use rhapsody_host::Paths;
use std::path::{Path, PathBuf};

/// Reads `RHAPSODY_SETTING_<name>`. A test sets an empty value to simulate a missing file or program.
pub fn setting(name: &str) -> Option<String> {
    std::env::var(format!("RHAPSODY_SETTING_{name}")).ok()
}

/// Returns the default path or a test's override of it. An empty override gives `None`.
fn path_setting(name: &str, default: impl Fn(&Paths) -> PathBuf) -> Option<PathBuf> {
    match setting(name) {
        Some(path) if path.is_empty() => None,
        Some(path) => Some(PathBuf::from(path)),
        None => Some(default(&Paths::from_env())),
    }
}

pub fn corosync_conf() -> Option<PathBuf> {
    path_setting("corosync_conf_file", Paths::corosync_conf)
}

/// The directory `uidgid.d`.
pub fn corosync_uidgid() -> Option<PathBuf> {
    path_setting("corosync_uidgid_dir", Paths::corosync_uidgid)
}

/// pcsd's file of authenticated hosts.
pub fn known_hosts() -> Option<PathBuf> {
    path_setting("pcsd_known_hosts_location", Paths::known_hosts)
}

/// Returns whether the replayed test mocks this Pacemaker program. `RHAPSODY_TEST_MOCKS` lists the mocked programs;
/// if it is unset, all programs count as mocked.
pub fn is_mocked(program: &str) -> bool {
    std::env::var("RHAPSODY_TEST_MOCKS").map_or(true, |mocks| mocks.split(',').any(|mock| mock == program))
}

/// Returns whether rules can be evaluated, and warns if not.
///
/// Rhapsody evaluates rules itself, so this is always true outside tests. pcs runs `crm_rule` instead, and a recorded
/// test that points `crm_rule_exec` at a missing file expects pcs's warning.
pub fn can_evaluate_rules_or_warn() -> bool {
    let is_available = setting("crm_rule_exec").is_none_or(|program| Path::new(&program).exists());
    if !is_available {
        eprintln!(
            "Warning: crm_rule is not available, therefore expired parts of configuration may not be \
             detected. Consider upgrading pacemaker."
        );
    }
    is_available
}

/// Returns the directory that replaces the system's agent directories, if one is set.
pub fn agents_dir() -> Option<PathBuf> {
    std::env::var_os("RHAPSODY_AGENTS_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from)
}

//! Variables that the administrator gives to all agents, such as `https_proxy`: those of the cluster's systemd
//! unit, and those of /etc/default/pacemaker or /etc/sysconfig/pacemaker, which take precedence.

use crate::environment_file;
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
    for bytes in paths.agent_environment().iter().filter_map(|file| std::fs::read(file).ok()) {
        variables.extend(environment_file::parse(&String::from_utf8_lossy(&bytes)));
    }
    variables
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
    fn a_process_outside_systemd_passes_on_nothing() {
        assert!(inherited_names(&["NOTIFY_SOCKET", "USERS", "https_proxy"]).is_empty());
    }
}

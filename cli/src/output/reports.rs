//! Reports on stderr, one line each.

use rhapsody_api::report::Level;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_engine::link_addresses::ServiceAddresses;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Prints a command's reports. Debug reports are printed only if `debug` is true.
pub fn print(reports: &[Report], debug: bool) {
    for report in reports {
        if (report.severity.level != Level::Debug || debug)
            && !is_only_for_pcs(report)
            && !is_repeated(report)
        {
            eprintln!("{}", line(report));
        }
    }
}

/// Returns whether to hide a report that applies only under the name `pcs`. In Rhapsody the old role names stay valid,
/// and every command checks meta attributes.
fn is_only_for_pcs(report: &Report) -> bool {
    let message = &report.message;
    let is_old_role = report.severity.level == Level::Deprecation
        && message.payload.get("option_name").is_some_and(|name| name == "role");
    let is_checked_here =
        ["META_ATTRS_NOT_VALIDATED_BY_COMMAND", "META_ATTRS_NOT_VALIDATED_UNSUPPORTED_TYPE"]
            .contains(&&*message.code);
    (is_old_role || is_checked_here) && !crate::version::is_called_pcs()
}

/// Returns whether this warning has already been printed. A command such as `config` makes many reads, and each of them
/// warns. A held change is checked on its copy, and again by pcsd.
fn is_repeated(report: &Report) -> bool {
    static WARNED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let message = &report.message;
    let key = match message.code.as_str() {
        "SETTING_MISREAD" => message.payload.get("reason").map(ToString::to_string).unwrap_or_default(),
        code if code == messages::read_without_quorum().code => code.to_owned(),
        _ => return false,
    };
    !WARNED.lock().unwrap_or_else(PoisonError::into_inner).insert(key)
}

/// Warns of conflicts of newly added service addresses, for a change of this host's cluster that pcsd does not check.
pub fn warn_of_addresses(old: &Cib, new: &Cib) {
    let conflicts = ServiceAddresses::only_in(new, old).conflicts(&rhapsody_host::Paths::from_env());
    print(&Vec::from_iter(conflicts.into_iter().map(Report::warning)), false);
}

/// Warns if a copy of the live CIB was read without quorum.
pub fn warn_if_stale(cib: &Cib) {
    if rhapsody_engine::node_state::lacks_quorum(cib) {
        print(&[Report::warning(messages::read_without_quorum())], false);
    }
}

/// Removes the hint to use `--force` from the no-quorum error, for a user who has already given it. For many commands
/// that option does not override missing quorum.
pub fn drop_force_hint(report: &mut Report) {
    if report.message.code == messages::no_quorum().code {
        report.severity.force_code = None;
    }
}

/// Formats one report.
pub fn line(report: &Report) -> String {
    let prefix = match report.severity.level {
        Level::Error => "Error: ",
        Level::Warning => "Warning: ",
        Level::Deprecation => "Deprecation Warning: ",
        Level::Info => "",
        Level::Debug => "Debug: ",
    };
    let node = report.context.as_ref().map(|context| format!("{}: ", context.node)).unwrap_or_default();
    // Some of pcs's messages already begin with the node's name.
    let node = if report.message.message.starts_with(&node) { String::new() } else { node };
    let hint = match (report.severity.level, report.severity.force_code.as_deref()) {
        (Level::Error, Some("SKIP_OFFLINE_NODES")) => ", use --skip-offline to override",
        (Level::Error, Some(_)) => ", use --force to override",
        _ => "",
    };
    // The hint goes after the first line, before any list that follows it.
    let (sentence, list) = report.message.message.split_once('\n').unwrap_or((&report.message.message, ""));
    let separator = if list.is_empty() { "" } else { "\n" };
    format!("{prefix}{node}{sentence}{hint}{separator}{list}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_force_hint_is_shown_after_force_was_given() {
        let mut report = Report::error(messages::no_quorum()).forceable("FORCE");
        drop_force_hint(&mut report);
        assert!(!line(&report).contains("--force"));
    }

    #[test]
    fn a_line_has_the_severity_the_node_and_the_force_hint() {
        let report = Report::error(messages::id_already_exists("x")).forceable("FORCE").on_node("n1");
        assert_eq!(line(&report), "Error: n1: 'x' already exists, use --force to override");
        let named = messages::cluster_request_failed("n1: it is wrong");
        assert_eq!(line(&Report::info(named).on_node("n1")), "n1: it is wrong");
        let old = messages::deprecated_option("", "a", &["b"]);
        assert!(line(&Report::deprecation(old)).starts_with("Deprecation Warning: option 'a' is deprecated"));
    }
}

//! Reports on stderr, one line each.

use rhapsody_api::report::Level;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_engine::link_addresses::ServiceAddresses;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Prints what a command told; debug reports only when asked for.
pub fn tell(reports: &[Report], debug: bool) {
    for report in reports {
        if (report.severity.level != Level::Debug || debug)
            && !is_only_for_pcs(report)
            && !is_repeated(report)
        {
            eprintln!("{}", line(report));
        }
    }
}

/// The old names of roles stay valid here, and meta attributes are checked by every command.
fn is_only_for_pcs(report: &Report) -> bool {
    let message = &report.message;
    let is_old_role = report.severity.level == Level::Deprecation
        && message.payload.get("option_name").is_some_and(|name| name == "role");
    let is_checked_here =
        ["META_ATTRS_NOT_VALIDATED_BY_COMMAND", "META_ATTRS_NOT_VALIDATED_UNSUPPORTED_TYPE"]
            .contains(&&*message.code);
    (is_old_role || is_checked_here) && !crate::version::is_called_pcs()
}

/// A command such as `config` makes many reads, and each of them warns. A held change is checked on its copy, and
/// again by pcsd.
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

/// For a change of this host's cluster that pcsd does not check.
pub fn warn_of_addresses(old: &Cib, new: &Cib) {
    let conflicts = ServiceAddresses::only_in(new, old).conflicts(&rhapsody_host::Paths::from_env());
    tell(&Vec::from_iter(conflicts.into_iter().map(Report::warning)), false);
}

/// For a copy of the live CIB.
pub fn warn_if_stale(cib: &Cib) {
    if rhapsody_engine::node_state::lacks_quorum(cib) {
        tell(&[Report::warning(messages::read_without_quorum())], false);
    }
}

/// With many commands `--force` means other things than to do without quorum: who has given it is not told to.
pub fn was_forced(report: &mut Report) {
    if report.message.code == messages::no_quorum().code {
        report.severity.force_code = None;
    }
}

/// One report as it is printed.
pub fn line(report: &Report) -> String {
    let word = match report.severity.level {
        Level::Error => "Error: ",
        Level::Warning => "Warning: ",
        Level::Deprecation => "Deprecation Warning: ",
        Level::Info => "",
        Level::Debug => "Debug: ",
    };
    let node = report.context.as_ref().map(|context| format!("{}: ", context.node)).unwrap_or_default();
    // Some sentences of pcs name their node themselves.
    let node = if report.message.message.starts_with(&node) { String::new() } else { node };
    let hint = match (report.severity.level, report.severity.force_code.as_deref()) {
        (Level::Error, Some("SKIP_OFFLINE_NODES")) => ", use --skip-offline to override",
        (Level::Error, Some(_)) => ", use --force to override",
        _ => "",
    };
    // The hint belongs to the sentence, not to the list that may follow it.
    let (sentence, list) = report.message.message.split_once('\n').unwrap_or((&report.message.message, ""));
    let break_ = if list.is_empty() { "" } else { "\n" };
    format!("{word}{node}{sentence}{hint}{break_}{list}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_has_forced_in_vain_is_not_told_to() {
        let mut report = Report::error(messages::no_quorum()).forceable("FORCE");
        was_forced(&mut report);
        assert!(!line(&report).contains("--force"));
    }

    #[test]
    fn a_line_says_how_bad_it_is_where_and_what_overrides_it() {
        let report = Report::error(messages::id_already_exists("x")).forceable("FORCE").on_node("n1");
        assert_eq!(line(&report), "Error: n1: 'x' already exists, use --force to override");
        let named = messages::cluster_request_failed("n1: it is wrong");
        assert_eq!(line(&Report::info(named).on_node("n1")), "n1: it is wrong");
        let old = messages::deprecated_option("", "a", &["b"]);
        assert!(line(&Report::deprecation(old)).starts_with("Deprecation Warning: option 'a' is deprecated"));
    }
}

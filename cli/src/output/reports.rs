//! Reports on stderr, one line each.

use rhapsody_api::report::Level;
use rhapsody_api::{Report, messages};
use std::sync::atomic::{AtomicBool, Ordering};

/// Prints what a command told; debug reports only when asked for.
pub fn tell(reports: &[Report], debug: bool) {
    for report in reports {
        if (report.severity.level != Level::Debug || debug) && !is_repeated(report) {
            eprintln!("{}", line(report));
        }
    }
}

/// A command such as `config` makes many reads, and each of them warns.
fn is_repeated(report: &Report) -> bool {
    static WARNED: AtomicBool = AtomicBool::new(false);
    report.message.code == messages::read_without_quorum().code && WARNED.swap(true, Ordering::Relaxed)
}

/// For a copy of the live CIB.
pub fn warn_if_stale(cib: &rhapsody_cib::Cib) {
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

//! `cluster verify`: validates the configuration, and reports the scheduler's errors and warnings.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_scheduler::Options;
use rhapsody_status::{NodeKind, Status};
use std::fmt::Write;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let text = super::cib::text(context, None)?;
    let cib = Cib::parse(&text).map_err(|error| Failure::Message(format!("invalid cib: {error}")))?;
    warn_of_misread(&cib);
    let issues = problems(&cib);
    let upgrade_losses = upgrade_warnings(&cib);
    if issues.is_empty() && upgrade_losses.is_empty() {
        return Ok(());
    }
    let mut message = String::from("invalid cib:");
    for text in upgrade_losses {
        let _ = write!(message, "\n{text}");
    }
    if context.options.has("--full") {
        for (severity, text) in issues {
            let _ = write!(message, "\n{severity}: {text}");
        }
    } else {
        let errors = issues.iter().filter(|(severity, _)| *severity == "error").count();
        let warnings = issues.len() - errors;
        let _ = write!(message, "\n{errors} errors, {warnings} warnings\nUse --full for more details.");
    }
    Err(Failure::Message(message))
}

/// Warns of settings that the cluster would misread. They do not change the exit code, because Pacemaker accepts such a
/// CIB.
pub fn warn_of_misread(cib: &Cib) {
    rhapsody_cib::misread::all(cib).iter().for_each(|setting| eprintln!("Warning: {setting}"));
}

/// Returns warnings for settings that the upgrade to the newest schema drops. Pacemaker's tools print these first.
pub fn upgrade_warnings(cib: &Cib) -> Vec<String> {
    cib.upgrade_warnings().into_iter().map(|text| format!("WARNING: {text}")).collect()
}

/// Returns the severity and the text of every error and warning.
pub fn problems(cib: &Cib) -> Vec<(&'static str, String)> {
    let now = super::super::status::now();
    let options = Options { now, ..Options::default() };
    let outcome = rhapsody_scheduler::schedule(&cib.upgraded(), &options);
    let mut findings: Vec<(&str, String)> =
        cib.errors().into_iter().map(|problem| ("error", problem.to_string())).collect();
    let options = &outcome.model.config.settings;
    for issue in outcome.issues.iter().filter(|issue| !is_on_unknown_node(cib, issue.id.as_deref())) {
        findings.push((if issue.is_error { "error" } else { "warning" }, issue.text.clone()));
    }
    if cib.descendants(cib.root()).any(|e| cib.name(e) == "rsc_order" && cib.attr(e, "score").is_some()) {
        let text = "'score' in rsc_order is deprecated; use 'kind'";
        findings.push(("warning", text.to_owned()));
    }
    let status = Status::new(cib, now);
    if !options.fencing || !status.summary.quorate {
        for node in status.nodes.iter().filter(|node| node.unclean && node.kind == NodeKind::Member) {
            findings.push(("warning", format!("Node {} is unclean but cannot be fenced", node.name)));
        }
    }
    if findings.iter().any(|(severity, _)| *severity == "error") {
        // Pacemaker ends with this line after any error, and callers search for its exact text.
        findings.push(("error", "CIB did not pass schema validation".to_owned()));
    }
    findings
}

/// Returns whether `id` is a location constraint on an unknown node. That is not an error, because the node may be
/// added later.
fn is_on_unknown_node(cib: &Cib, id: Option<&str>) -> bool {
    let Some(id) = id else { return false };
    let nodes: Vec<&str> = cib
        .descendants(cib.root())
        .filter(|e| cib.name(*e) == "node")
        .filter_map(|e| cib.attr(e, "uname"))
        .collect();
    let location = cib
        .descendants(cib.root())
        .find(|e| cib.name(*e) == "rsc_location" && cib.attr(*e, "id") == Some(id));
    location
        .and_then(|location| cib.attr(location, "node"))
        .is_some_and(|node| !nodes.iter().any(|name| name.eq_ignore_ascii_case(node)))
}
